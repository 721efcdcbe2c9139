namespace MiniMilvus.Simulation;

[Collection(nameof(Simulation))]
[Trait("Speed", "Slow")]
[Trait("Slices", "All")]
public sealed class ConsistencyTests(ITestOutputHelper output)
{
    [Fact]
    public void Histories_of_all_levels_keep_their_guarantees() =>
        WorldProcess.Run(output, ["consistency", .. WorldProcess.Seeds(4, whenLong: 200)]);

    /// <summary>Q20.</summary>
    [Fact]
    public void Iterators_return_every_unchanged_row_once() =>
        WorldProcess.Run(output, ["iterators", .. WorldProcess.Seeds(8, whenLong: 400)]);
}
