using System.Collections.Immutable;
using MiniMilvus.Core;

namespace MiniMilvus.LiveView.Events;

/// <summary>Chooses the segments of a log that viewers see one by one. The others are only counted.</summary>
internal static class ListedSegments
{
    /// <param name="segments">Oldest first.</param>
    /// <param name="selected">All segments of these collections are listed.</param>
    public static IEnumerable<SegmentView> Of(ImmutableArray<SegmentView> segments, IReadOnlyList<CollectionId> selected)
    {
        var newest = Enumerable.Range(0, segments.Length).Reverse();
        var largest = newest.Where(i => segments[i].State == "growing").OrderByDescending(i => segments[i].Size?.Rows);
        var listed = largest.Take(Bounds.LargestSegmentsOfLog).Union(newest).Take(Bounds.SegmentsOfLog).ToHashSet();
        return segments.Where((segment, i) => listed.Contains(i) || selected.Any(id => id == new VChannel(segment.Shard).Collection));
    }
}
