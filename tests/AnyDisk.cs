using System.Runtime.CompilerServices;

namespace MiniMilvus.Tests;

/// <summary>By default the log rejects writes on a nearly full disk. The machine's disk must not decide a test.</summary>
internal static class AnyDisk
{
    public static KeyValuePair<string, string?>[] Settings =>
        [new("Woodpecker:DiskFreeBytesMin", "0"), new("Woodpecker:DiskUsedFractionMax", "1"), new("Woodpecker:DiskSlowBytes", "0")];

    [ModuleInitializer]
    public static void ApplyToChildProcesses()
    {
        foreach (var (key, value) in Settings)
        {
            Environment.SetEnvironmentVariable($"MINIMILVUS__{key.Replace(":", "__", StringComparison.Ordinal)}", value);
        }
    }
}
