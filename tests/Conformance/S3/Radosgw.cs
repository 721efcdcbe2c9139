using System.Diagnostics;
using MiniMilvus.Launcher;
using MiniMilvus.Storage.S3;

namespace MiniMilvus.Conformance.S3;

/// <summary>
/// Ceph's S3 gateway on loopback, from radosgw.sh beside these tests; it also stops when this process ends without saying so.
/// </summary>
internal sealed class Radosgw : IAsyncDisposable
{
    private const int StartsMax = 2;
    private readonly TemporaryFolder _folder = new(isUnderTest: false);
    private readonly int _port = ReservedPorts.Take(51); // see radosgw.sh

    private string Home => Path.Combine(_folder.Path, "radosgw");

    public S3Options Options => new()
    {
        Profile = S3Profile.Generic, Endpoint = new Uri($"http://127.0.0.1:{_port}"), Bucket = "minimilvus", CreatesBucket = true,
        Credentials = new S3Credentials("test-access", "test-secret"), RequestTimeout = TimeSpan.FromSeconds(60),
    };

    public static async Task<Radosgw> StartAsync()
    {
        for (var start = 1; ; start++)
        {
            var server = new Radosgw();
            var (code, output) = await server.RunAsync("start", server.Home, $"{server._port}", $"{Environment.ProcessId}");
            if (code == 0)
            {
                return server;
            }

            await server.DisposeAsync();
            if (start == StartsMax)
            {
                throw new InvalidOperationException($"radosgw did not start ({StartsMax} attempts):\n{output}");
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        await RunAsync("stop", Home);
        _folder.Delete();
    }

    private async Task<(int Code, string Output)> RunAsync(params string[] arguments)
    {
        var start = new ProcessStartInfo(
            "bash", [Path.Combine(AppContext.BaseDirectory, "Support", "radosgw.sh"),
                .. arguments]) { RedirectStandardError = true, RedirectStandardOutput = true };
        using var process = Process.Start(start)!;
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(4));
        try
        {
            // Daemons inherit the pipes and keep them open, so the script's end is what counts.
            var error = process.StandardError.ReadToEndAsync(limit.Token);
            await process.WaitForExitAsync(limit.Token);
            return (process.ExitCode, process.ExitCode == 0 ? "" : await error.WaitAsync(TimeSpan.FromSeconds(5)));
        }
        catch (Exception e) when (e is OperationCanceledException or TimeoutException)
        {
            process.Kill(entireProcessTree: false);
            return (-1, e.Message);
        }
    }
}
