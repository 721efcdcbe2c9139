using System.Diagnostics;
using MiniMilvus.Launcher;

namespace MiniMilvus.Benchmarks.Peers;

/// <summary>The server of a system that is measured for comparison. Disposal attempts a clean shutdown first.</summary>
internal sealed class PeerProcess(BackgroundProcess server, string stopSignal) : IAsyncDisposable
{
    public int Id => server.Id;

    /// <summary>Returns when <paramref name="isReady"/> completes without an error.</summary>
    public static async Task<PeerProcess> StartAsync(string folder, string stopSignal, IEnumerable<string> command, Func<Task> isReady)
    {
        var all = command.ToList();
        var server = new BackgroundProcess(all[0], new ProcessStartInfo(all[0], all.Skip(1)) { WorkingDirectory = folder }, linesMax: 30);
        var peer = new PeerProcess(server, stopSignal);
        try
        {
            await BackgroundProcess.WaitAsync([server], CheckAsync, limitSeconds: 30, intervalMilliseconds: 100);
            return peer;
        }
        catch (Exception e) when (e is InvalidOperationException or TimeoutException)
        {
            await peer.DisposeAsync();
            throw new InvalidOperationException($"{all[0]} did not start. {e.Message}", e);
        }

        async Task<(int Code, string Output)> CheckAsync()
        {
            try
            {
                await isReady();
                return (0, "");
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                return (1, e.Message);
            }
        }
    }

    /// <summary>Runs a tool to completion and returns its output.</summary>
    public static async Task<string> RunAsync(TimeSpan limit, params IEnumerable<string> command)
    {
        var all = command.ToList();
        using var process = Process.Start(
            new ProcessStartInfo(all[0], all.Skip(1)) { RedirectStandardOutput = true, RedirectStandardError = true })!;
        var (output, error) = (process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        using var end = new CancellationTokenSource(limit);
        try
        {
            await process.WaitForExitAsync(end.Token);
        }
        catch (OperationCanceledException)
        {
            process.Kill();
            throw new TimeoutException($"{all[0]} did not end within {limit}");
        }

        return process.ExitCode == 0
            ? await output
            : throw new InvalidOperationException($"{string.Join(' ', all)} ended with {process.ExitCode}: {await error}{await output}");
    }

    public async ValueTask DisposeAsync()
    {
        server.Signal(stopSignal);
        await server.KillAsync(gracePeriod: TimeSpan.FromSeconds(10));
        await server.DisposeAsync();
    }
}
