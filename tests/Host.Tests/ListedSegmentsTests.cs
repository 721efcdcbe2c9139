using MiniMilvus.Core;
using MiniMilvus.LiveView.Events;

namespace MiniMilvus.Host.Tests;

public sealed class ListedSegmentsTests
{
    [Fact]
    public void Largest_growing_segment_and_those_of_a_selected_collection_are_listed_however_old()
    {
        var segments = Enumerable.Range(1, 200).Select(id => new SegmentView(
            new SegmentId(id), $"dml_0_{id}v0", "growing", new(id == 3 ? 31_000 : 1, 0, 0), default, default, [], default));

        var listed = ListedSegments.Of([.. segments], [new CollectionId(7)]).Select(segment => segment.Id.Value).ToList();

        Assert.Equal([3, 7, 154], listed.Take(3));
        Assert.Equal(Bounds.SegmentsOfLog + 1, listed.Count);
    }
}
