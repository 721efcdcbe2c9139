namespace MiniMilvus.Simulation;

/// <summary>Forks at past times (F5). With MINIMILVUS_LONG=1, a hundred seeds.</summary>
[Collection(nameof(Simulation))]
[Trait("Speed", "Slow")]
[Trait("Slices", "All")]
public sealed class UndoTests(ITestOutputHelper output)
{
    [Fact]
    public void Fork_at_every_moment_of_the_retention_period_matches_the_model() =>
        WorldProcess.Run(output, ["undo", .. WorldProcess.Seeds(2, whenLong: 100)]);
}
