using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.QueryNode.Channels;

namespace MiniMilvus.QueryNode.Search;

/// <summary>
/// The partitions that a read excludes in every shard. Shards learn of a drop at different times, but a drop or truncation must appear
/// atomic. A partition is therefore excluded as soon as the catalog or any shard has dropped it.
/// </summary>
/// <param name="known">The partitions in the catalog.</param>
internal sealed class GonePartitions(ImmutableArray<PartitionRecord> known)
{
    // A collection may have thousands of partitions, so they are indexed once per catalog record and not per read.
    private static readonly ConditionalWeakTable<PartitionRecord[], KnownPartitions> s_indexed = [];

    // The shards' sets are referenced rather than copied, because they include every past drop.
    private readonly List<ImmutableHashSet<PartitionId>> _dropped = [];
    private readonly KnownPartitions _known = s_indexed.GetValue(ImmutableCollectionsMarshal.AsArray(known) ?? [], all => new(all));

    public void Add(ShardSnapshot shard)
    {
        if (!shard.Dropped.IsEmpty)
        {
            _dropped.Add(shard.Dropped);
        }
    }

    // A partition missing from the catalog view counts as dropped, unless it is newer than the view.
    public bool Has(PartitionId partition) => IsDropped(partition)
        || (_known.ById.TryGetValue(partition, out var record) ? record.State == DdlState.Dropping : PredatesCatalogView(partition));

    /// <summary>
    /// Whether a shard has dropped a partition that is still live in the catalog view. The view is then stale, because a drop is recorded
    /// in the catalog before it reaches any log.
    /// </summary>
    public bool IsCatalogStale => _dropped.Count > 0 && _known.ById.Values.Any(p => p.State == DdlState.Created && IsDropped(p.Id));

    /// <summary>
    /// Whether the partition was created before the catalog view was taken. Ids reveal this, because they are allocated in increasing
    /// order, both for partitions and for the sub-partitions (parts) that imports create.
    /// </summary>
    private bool PredatesCatalogView(PartitionId partition) => partition.IsPart && _known.ById.TryGetValue(partition.Whole, out var whole)
        ? partition.Value <= whole.Id.Part(whole.Parts).Value
        : partition.Whole.Value < _known.NewestId;

    private bool IsDropped(PartitionId partition) => _dropped.Count > 0 && _dropped.Exists(d => d.Contains(partition));

    private sealed class KnownPartitions(PartitionRecord[] all)
    {
        public Dictionary<PartitionId, PartitionRecord> ById { get; } = all.ToDictionary(p => p.Id);
        public long NewestId { get; } = all.Length == 0 ? 0 : all.Max(p => p.Id.Whole.Value);
    }
}
