using Xunit.Abstractions;

namespace MiniMilvus.Simulation;

/// <summary>Metadata that goes back in time (D1, D2). With MINIMILVUS_LONG=1, a hundred seeds.</summary>
[Collection(nameof(Simulation))]
[Trait("Speed", "Slow")]
[Trait("Slices", "All")]
public sealed class RewindTests(ITestOutputHelper output)
{
    [Fact]
    public void Old_metadata_is_rejected_or_serves_every_row() =>
        WorldProcess.Run(output, ["rewind", .. WorldProcess.Seeds(2, whenLong: 100)]);
}
