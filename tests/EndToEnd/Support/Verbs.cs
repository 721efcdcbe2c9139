using System.Security.Cryptography;

namespace MiniMilvus.EndToEnd;

/// <summary>The verbs that only look, and what they must leave as it is.</summary>
internal static class Verbs
{
    /// <summary>What the doctor says of a channel whose node runs in the coordinator's process.</summary>
    public const string HealthyChannel = @"ok +channel \S+ +node \d+ at \(the coordinator's own process\) holds term 1, "
        + "its session is alive; its log is at epoch 1";

    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(60);

    public static async Task<(int Code, string Output)> RunAsync(params string[] arguments)
    {
        var run = HostedRun.IsEnabled ? new HostedRun(arguments) : null;
        return run is null ? await RunProcessAsync(arguments) : (await run.Exited.WaitAsync(s_timeout), run.Output);
    }

    public static Task<(int Code, string Output)> RunProcessAsync(params string[] arguments) =>
        Tools.RunAsync(s_timeout, ServerProcess.Runner, [ServerProcess.Executable, .. arguments]);

    public static SortedDictionary<string, string> Hashes(string folder) => new(
        Directory.GetFiles(folder, "*", SearchOption.AllDirectories).ToDictionary(
            f => f, f => Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(f)))), StringComparer.Ordinal);

    public static void Flip(string file, int at)
    {
        var bytes = File.ReadAllBytes(file);
        bytes[at] ^= 1;
        File.WriteAllBytes(file, bytes);
    }
}
