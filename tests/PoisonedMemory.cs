using System.Runtime.CompilerServices;

namespace MiniMilvus.Tests;

/// <summary>Makes any access to freed native memory crash, in the tests and in the servers that they start.</summary>
internal static class PoisonedMemory
{
    [ModuleInitializer]
    public static void Apply() => Environment.SetEnvironmentVariable("MINIMILVUS_POISON", "1");
}
