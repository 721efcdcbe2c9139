using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.DataNode.Compaction;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.DataNode.Planning;

/// <summary>A shard at one revision of the catalog and one time. A job runs on the view from which it was planned.</summary>
/// <param name="Horizon">Rows deleted or expired by this timestamp may be purged.</param>
internal sealed record ShardView(CatalogSnapshot Catalog, CollectionRecord Collection, VChannel Channel, Timestamp Now, Timestamp Horizon)
{
    /// <summary>The delete files in log order, up to the first damaged one.</summary>
    public List<DeleteFileRecord> Files { get; } = [.. CompactionPlanner.Retained(Catalog.DeleteFilesOf(Channel).Values, Timestamp.Max)];

    public List<DeleteFileRecord> PurgeableFiles => field ??= [.. CompactionPlanner.Retained(Files, Horizon)];

    public Expiry Expiry { get; } = Expiry.Of(Catalog, Collection.Id, Channel, Horizon);

    /// <summary>All rows and deletes up to this tick are in files.</summary>
    public Timestamp FlushedUntil => Catalog.CheckpointOf(Channel)?.Tick ?? Timestamp.Zero;

    public DdlState StateOf(PartitionId partition) => Partitions.GetValueOrDefault(partition, DdlState.Dropping);

    /// <summary>The inputs that have been neither compacted nor dropped since the plan was made.</summary>
    public ImmutableArray<SegmentRecord> InputsOf(CompactionPlan plan) =>
    [
        .. plan.Inputs.Select(id => Catalog.FindSegment(Collection.Id, id)).OfType<SegmentRecord>()
            .Where(s => s.State == SegmentState.Flushed && StateOf(s.Partition) == DdlState.Created),
    ];

    private Dictionary<PartitionId, DdlState> Partitions => field ??= Collection.Partitions.ToDictionary(p => p.Id, p => p.State);
}
