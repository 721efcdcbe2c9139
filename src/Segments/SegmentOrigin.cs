using MiniMilvus.Core;

namespace MiniMilvus.Segments;

/// <summary>Whose rows they are and where they come from.</summary>
/// <param name="Attempt">A number that no other attempt at this segment has (an allocated id): it is part of every name.</param>
public sealed record SegmentOrigin(
    SegmentId Segment, CollectionId Collection, PartitionId Partition, VChannel Channel, int SchemaVersion, Term Term, long Attempt,
    LogPosition Start, LogPosition End)
{
    /// <summary>Of a compaction's output.</summary>
    public CompactionTrace? Compaction { get; init; }

    /// <summary>Whether the columns are stored in the manifest's object if they are small enough.</summary>
    public bool MayBeSmall { get; init; }
}
