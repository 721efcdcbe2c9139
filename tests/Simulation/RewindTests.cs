namespace MiniMilvus.Simulation;

/// <summary>Stores that go back in time (D1, D2). With MINIMILVUS_LONG=1, a hundred seeds.</summary>
[Collection(nameof(Simulation))]
[Trait("Speed", "Slow")]
[Trait("Slices", "All")]
public sealed class RewindTests(ITestOutputHelper output)
{
    [Fact]
    public void Old_metadata_is_rejected_or_serves_every_row() =>
        WorldProcess.Run(output, ["rewind", .. WorldProcess.Seeds(2, whenLong: 100)]);

    [Fact]
    public void Stores_from_different_moments_are_rejected_or_keep_every_write() =>
        WorldProcess.Run(output, ["restores", .. WorldProcess.Seeds(2, whenLong: 100)]);
}
