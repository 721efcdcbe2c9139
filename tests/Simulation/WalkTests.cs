using MiniMilvus.Simulation.Exploration;

namespace MiniMilvus.Simulation;

/// <summary>
/// The log alone, on objects that fence, on objects under a lock and on a disk: writers, readers, truncation, kills and faults at turns
/// that a seed chooses. MINIMILVUS_LONG=1 walks a thousand seeds each, in slices.
/// </summary>
[Collection(nameof(Simulation))]
[Trait("Speed", "Slow")]
public sealed class WalkTests(ITestOutputHelper output)
{
    [Fact]
    [Trait("Slices", "All")]
    public void Logs_on_objects_keep_every_invariant_under_faults() => Walk(Place.Objects);

    [Fact]
    [Trait("Slices", "All")]
    public void Logs_under_a_lock_keep_every_invariant_under_faults() => Walk(Place.LockedObjects);

    [Fact]
    [Trait("Slices", "All")]
    public void Logs_on_a_disk_keep_every_invariant_under_faults() => Walk(Place.Local);

    [Fact]
    [Trait("Slices", "All")]
    public void Replicated_logs_keep_every_invariant_under_faults() =>
        WorldProcess.Run(output, ["quorum", .. WorldProcess.Seeds(20)]);

    [Theory]
    [InlineData(nameof(Place.Objects))]
    [InlineData(nameof(Place.LockedObjects))]
    [InlineData(nameof(Place.Local))]
    public void One_seed_of_a_log_gives_one_trace(string place)
    {
        var first = WorldProcess.Run(output, "walk", place, "7", "1");
        var second = WorldProcess.RunInAnother(output, "walk", place, "7", "1");
        Assert.Contains("trace", first, StringComparison.Ordinal);
        Assert.Equal(first, second);
    }

    private void Walk(Place place) =>
        WorldProcess.Run(output, ["walk", $"{place}", .. WorldProcess.Seeds(20)]);
}
