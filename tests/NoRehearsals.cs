using System.Runtime.CompilerServices;

namespace MiniMilvus.Tests;

/// <summary>Most nodes that tests start live for seconds, so a rehearsal would double their cost. Long runs keep it.</summary>
internal static class NoRehearsals
{
    [ModuleInitializer]
    public static void Apply() =>
        Environment.SetEnvironmentVariable("MINIMILVUS_REHEARSE", Environment.GetEnvironmentVariable("MINIMILVUS_LONG") == "1" ? "1" : "0");
}
