using MiniMilvus.Core;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Maintenance.History;

/// <summary>In the order in which the writes of one transaction take effect (S6).</summary>
internal enum KeyWriteKind
{
    Delete,
    Insert,
    DropPartition,
}

/// <summary>A committed write that concerns the key. The log and a file may both have it, and each adds what it knows.</summary>
/// <param name="Partition">Never the part of an import, because a compaction moves rows out of those.</param>
internal sealed record KeyWrite(KeyWriteKind Kind, Timestamp Tick, PartitionId Partition)
{
    /// <summary>Null if the log no longer has the write.</summary>
    public LogPosition? Position { get; set; }

    /// <summary>A delete removes the rows that were inserted before this. For a delete by filter, it is below the tick.</summary>
    public Timestamp Before { get; set; }

    /// <summary>Set if an import wrote the row (S12).</summary>
    public PartitionId? Part { get; set; }

    /// <summary>Whether the row was found in the partition itself, as opposed to a part.</summary>
    public bool IsOutsidePart { get; set; }

    /// <summary>The segments that store the inserted row, even if it is deleted. Only duplicates of old releases have several.</summary>
    public List<RowPlace> Places { get; } = [];
}

internal readonly record struct RowPlace(SegmentId Segment, bool IsGrowing);
