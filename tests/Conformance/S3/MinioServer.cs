using System.Collections.Concurrent;
using System.Diagnostics;
using MiniMilvus.Conformance.Support;
using MiniMilvus.Storage.S3;

namespace MiniMilvus.Conformance.S3;

/// <summary>One MinIO with one folder on loopback.</summary>
internal sealed class MinioServer : IAsyncDisposable
{
    public const string User = "test-access", Secret = "test-secret";
    private static readonly TimeSpan s_startTime = TimeSpan.FromSeconds(90);
    private readonly TemporaryFolder _folder = new(isUnderTest: false);
    private readonly ConcurrentQueue<string> _log = new();
    private readonly TaskCompletionSource<bool> _serves = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly int _port = ReservedPorts.Take();
    private readonly Process _process;

    private MinioServer()
    {
        var (data, certificates) = (Path.Combine(_folder.Path, "data"), Path.Combine(_folder.Path, "certs"));
        var start = new ProcessStartInfo("minio", ["server", data, "--address", $"127.0.0.1:{_port}", "--certs-dir", certificates])
        {
            RedirectStandardError = true,
            RedirectStandardOutput = true,
            Environment =
            {
                ["MINIO_ROOT_USER"] = User, ["MINIO_ROOT_PASSWORD"] = Secret, ["MINIO_BROWSER"] = "off", ["MINIO_UPDATE"] = "off",
            },
        };
        _process = Process.Start(start)!;
        _process.OutputDataReceived += Read;
        _process.ErrorDataReceived += Read;
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    public S3Options Options => new()
    {
        Profile = S3Profile.Minio, Endpoint = new Uri($"http://127.0.0.1:{_port}"), Bucket = "minimilvus", CreatesBucket = true,
        Credentials = new S3Credentials(User, Secret), RequestTimeout = TimeSpan.FromSeconds(60),
    };

    public static async Task<MinioServer> StartAsync()
    {
        var server = new MinioServer();
        if (await Task.WhenAny(server._serves.Task, Task.Delay(s_startTime)) is Task<bool> { Result: true })
        {
            return server;
        }

        await server.DisposeAsync();
        throw new InvalidOperationException($"minio did not start:\n{string.Join('\n', server._log)}");
    }

    public async ValueTask DisposeAsync()
    {
        _process.Kill();
        await _process.WaitForExitAsync();
        _process.Dispose();
        _folder.Delete();
    }

    private void Read(object sender, DataReceivedEventArgs line)
    {
        _log.Enqueue(line.Data ?? "");
        if (line.Data is null || line.Data.StartsWith("API: http", StringComparison.Ordinal))
        {
            _serves.TrySetResult(line.Data is not null);
        }
    }
}
