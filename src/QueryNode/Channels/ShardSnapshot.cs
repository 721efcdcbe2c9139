using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Time;
using MiniMilvus.QueryNode.Growing;
using MiniMilvus.QueryNode.Loading;
using MiniMilvus.QueryNode.Sealed;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Channels;

/// <summary>
/// An immutable view of a shard in which each segment appears once: growing, sealed or cold (Q2). A search keeps the segments of its
/// snapshot alive across handoffs and releases (Q4).
/// </summary>
internal sealed record ShardSnapshot(ImmutableArray<GrowingSegment> Growing, ImmutableArray<SealedSegment> Sealed)
{
    public static readonly ShardSnapshot Empty = new([], []);

    /// <summary>Flushed segments that are not in memory.</summary>
    public ImmutableArray<StoredSegment> Cold { get; init; } = [];

    /// <summary>The flushed segments, cold or resident.</summary>
    public IEnumerable<StoredSegment> Stored => Cold.Concat(Sealed.Select(s => s.Residency!.Stored));

    /// <summary>Rows deleted at or below this timestamp may have been purged, so no earlier read may use this snapshot (Q7).</summary>
    public Timestamp Horizon { get; init; }

    /// <summary>The partitions whose drop message this shard has applied. Other shards may not have applied it yet.</summary>
    public ImmutableHashSet<PartitionId> Dropped { get; init; } = [];

    /// <summary>A segment's growing form, including one that now serves as an interim index.</summary>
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
