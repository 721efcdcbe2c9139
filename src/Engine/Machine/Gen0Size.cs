using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Engine.Machine;

/// <summary>
/// Enlarges generation 0 of the garbage collector. .NET sizes it by the processor's cache, which many virtual machines misreport; it then
/// collects after every 2 MB and delays searches. The size can be set only before the runtime starts.
/// </summary>
internal static class Gen0Size
{
    private const string Setting = "DOTNET_GCgen0size";
    private const long Bytes = 16L << 20;

    /// <summary>Below this, the larger generation would take too much of the memory.</summary>
    private const long MemoryMin = 64 * Bytes;

    private static bool IsSmall =>
        GC.GetConfigurationVariables().GetValueOrDefault("GCGen0MaxBudget") is long most && most < Bytes
        && ProcessMemory.AvailableBytes >= MemoryMin;

    /// <summary>Re-executes the process with a larger generation 0 if necessary. Linux only.</summary>
    public static void Enlarge()
    {
        if (IsSmall && Environment.GetEnvironmentVariable(Setting) is null)
        {
            OwnProcess.TryRestart(Setting, FormattableString.Invariant($"{Bytes:x}"));
        }
    }
}
