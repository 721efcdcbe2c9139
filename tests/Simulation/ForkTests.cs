using MiniMilvus.Simulation.Faults;
using Xunit.Abstractions;

namespace MiniMilvus.Simulation;

/// <summary>Snapshots and forks (F1, F3, F4, F5). With MINIMILVUS_LONG=1, a thousand seeds and every fault at every step.</summary>
[Collection(nameof(Simulation))]
public sealed class ForkTests(ITestOutputHelper output)
{
    public static TheoryData<int, int> Seeds => WorldProcess.Slices(50, 1);

    /// <summary>In a short run, each kind of fault starts at another step, so that together they strike about every 22nd.</summary>
    public static IEnumerable<object[]> Faults =>
        FaultKinds.All.Select((kind, i) => WorldProcess.IsLong ? [kind, 1, 1] : new object[] { kind, 1 + (22 * i), 179 });

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Forks_match_their_models_under_faults(int first, int count) => WorldProcess.Run(output, "forks", $"{first}", $"{count}");

    [Theory]
    [MemberData(nameof(Faults))]
    public void Fault_during_a_snapshot_fork_or_drop_loses_and_leaks_nothing(string kind, int first, int stride) =>
        WorldProcess.Run(output, "fork-steps", kind, $"{first}", $"{stride}");
}
