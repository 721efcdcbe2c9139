using MiniMilvus.Simulation.Faults;

namespace MiniMilvus.Simulation;

/// <summary>Snapshots and forks (F1, F3, F4, F5). With MINIMILVUS_LONG=1, a thousand seeds and every fault at every step.</summary>
[Collection(nameof(Simulation))]
[Trait("Speed", "Slow")]
[Trait("Slices", "All")]
public sealed class ForkTests(ITestOutputHelper output)
{
    /// <summary>In a short run, each kind of fault starts at another step, so that together they strike about every 22nd.</summary>
    public static IEnumerable<object[]> Faults => FaultKinds.All.Select((kind, i) => new object[] { kind, 1 + (22 * i) });

    [Fact]
    public void Forks_match_their_models_under_faults() => WorldProcess.Run(output, ["forks", .. WorldProcess.Seeds(1)]);

    [Theory]
    [MemberData(nameof(Faults))]
    public void Fault_during_a_snapshot_fork_or_drop_loses_and_leaks_nothing(string kind, int first) =>
        WorldProcess.Run(output, ["fork-steps", kind, .. WorldProcess.Steps(first, 179)]);
}
