using System.Runtime.CompilerServices;

namespace MiniMilvus.Tests;

/// <summary>By default the log rejects writes on a nearly full disk. The machine's disk must not decide a test.</summary>
internal static class AnyDisk
{
    public static KeyValuePair<string, string?>[] Settings =>
        [new("Woodpecker:DiskFreeBytesMin", "0"), new("Woodpecker:DiskUsedFractionMax", "1"), new("Woodpecker:DiskSlowBytes", "0")];

    public static List<(string Name, string? Value)> Variables =>
        [.. Settings.Select(s => ($"MINIMILVUS__{s.Key.Replace(":", "__", StringComparison.Ordinal)}", s.Value))];

    [ModuleInitializer]
    public static void ApplyToChildProcesses() => Variables.ForEach(v => Environment.SetEnvironmentVariable(v.Name, v.Value));
}
