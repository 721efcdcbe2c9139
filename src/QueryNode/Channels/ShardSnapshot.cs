using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Time;
using MiniMilvus.QueryNode.Growing;
using MiniMilvus.QueryNode.Loading;
using MiniMilvus.QueryNode.Sealed;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Channels;

/// <summary>
/// What a search of a shard sees: each segment once, as growing, sealed or cold (Q2). Immutable; a search that holds it keeps its
/// segments alive, whatever is handed off or released meanwhile (Q4).
/// </summary>
internal sealed record ShardSnapshot(ImmutableArray<GrowingSegment> Growing, ImmutableArray<SealedSegment> Sealed)
{
    public static readonly ShardSnapshot Empty = new([], []);

    /// <summary>Flushed segments that are not in memory.</summary>
    public ImmutableArray<StoredSegment> Cold { get; init; } = [];

    /// <summary>The flushed segments, cold or resident.</summary>
    public IEnumerable<StoredSegment> Stored => Cold.Concat(Sealed.Select(s => s.Residency!.Stored));

    /// <summary>Rows deleted at or below this may be gone from the segments for good: no read below it may use them (Q7).</summary>
    public Timestamp Horizon { get; init; }

    /// <summary>Partitions that the log has dropped: their segments are gone here, and may be there in other shards still.</summary>
    public ImmutableHashSet<PartitionId> Dropped { get; init; } = [];

    /// <summary>What a segment is, or was, while the log filled it, as long as its graphs answer.</summary>
    public GrowingSegment? GrowingFormOf(SegmentId id) =>
        Growing.FirstOrDefault(g => g.Id == id) ?? Sealed.FirstOrDefault(s => s.Id == id)?.Interim?.Growing;

    public IEnumerable<Segment> Segments => Sealed.CastArray<Segment>().Concat(Growing);

    public ShardSnapshot Without(Func<SegmentId, PartitionId, bool> isRemoved) => this with
    {
        Growing = Growing.RemoveAll(s => isRemoved(s.Id, s.Partition)),
        Sealed = Sealed.RemoveAll(s => isRemoved(s.Id, s.Partition)),
        Cold = Cold.RemoveAll(s => isRemoved(s.Id, s.Partition)),
    };
}
