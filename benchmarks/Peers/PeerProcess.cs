using System.Diagnostics;

namespace MiniMilvus.Benchmarks.Peers;

internal static class PeerProcess
{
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
}
