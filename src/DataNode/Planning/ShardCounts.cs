using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;

namespace MiniMilvus.DataNode.Planning;

/// <summary>The input of <see cref="JobPlanner"/>.</summary>
internal sealed record ShardCounts(ImmutableArray<SegmentCounts> Segments, Timestamp Now)
{
    public bool IsAutomatic { get; init; } = true;
    public bool IsLoaded { get; init; }
    public TimeSpan Retention { get; init; }
    /// <summary>The latest delete, including those that are still buffered.</summary>
    public Timestamp LastDeleteAt { get; init; }
    /// <summary>Maps an imported part to the partition that it may join.</summary>
    public Func<PartitionId, PartitionId> HomeOf { get; init; } = partition => partition;
    /// <summary>Whether an index holds the postings of sparse vectors or text.</summary>
    public Func<IndexRecord, bool> IsInverted { get; init; } = _ => false;
}

/// <summary>The rows of a flushed segment: Rows = Live + Retained + Purgeable.</summary>
internal sealed record SegmentCounts(SegmentRecord Record)
{
    public long Rows => Record.Rows;
    public long Live => Rows - Dead;
    public long Dead => Retained + Purgeable;
    /// <summary>Rows deleted within the retention period. A compaction must copy them (Q7).</summary>
    public long Retained { get; init; }
    public long Purgeable { get; init; }
    /// <summary>When the dead rows reached the configured share.</summary>
    public Timestamp WornAt { get; init; }
    public double ExpiredShare { get; init; }
    /// <summary>Whether a purgeable row was already deleted or expired when a manual compaction was requested.</summary>
    public bool MustErase { get; init; }
    /// <summary>Whether the first count is due. Until it completes, all rows appear to be live.</summary>
    public bool AwaitsCount { get; init; }
    /// <summary>False while the segment is damaged, is being imported, or has just failed to compact.</summary>
    public bool IsCompactable { get; init; } = true;
    public ImmutableArray<IndexRecord> MissingIndexes { get; init; } = [];

    public long BytesOf(long rows) => Record.Bytes * rows / Math.Max(1, Rows);
}
