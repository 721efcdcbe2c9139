using MiniMilvus.Simulation.Faults;

namespace MiniMilvus.Simulation;

/// <summary>
/// The fixed story with a fault at every step of the disk, one run a step. With MINIMILVUS_LONG=1 every kind of fault at
/// every step, else at every 9th to 39th.
/// </summary>
[Collection(nameof(Simulation))]
[Trait("Speed", "Slow")]
public sealed class SystematicTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData(FaultKinds.Cut, 15)]
    [InlineData(FaultKinds.CutAfter, 39)]
    [InlineData(FaultKinds.Torn, 9)]
    [InlineData(FaultKinds.Kill, 39)]
    [InlineData(FaultKinds.FailBefore, 39)]
    [InlineData(FaultKinds.FailAfter, 39)]
    [InlineData(FaultKinds.NoSpace, 39)]
    [InlineData(FaultKinds.Slow, 39)]
    [Trait("Slices", "All")]
    public void Fault_at_any_step_loses_no_acked_entry(string kind, int stride) =>
        WorldProcess.Run(output, ["steps", kind, .. WorldProcess.Steps(1, stride)]);

    [Fact]
    public void Every_fault_strikes_every_station_where_it_applies() => WorldProcess.Run(output, "stations");

    [Fact]
    public void Log_without_flushes_is_detected() => WorldProcess.Run(output, "mutant");
}
