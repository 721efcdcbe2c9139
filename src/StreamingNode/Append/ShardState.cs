using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Rows;

namespace MiniMilvus.StreamingNode.Append;

/// <summary>The owner's size accounting for a growing segment.</summary>
internal sealed record GrowingAssignment(SegmentId Id)
{
    public long Rows { get; init; }
    public long Bytes { get; init; }

    /// <summary>Shared by all versions of this record, which is acceptable for an estimate.</summary>
    public KeySample Keys { get; init; } = new(0, 0, []);

    public GrowingAssignment With(RowBatch rows)
    {
        Keys.Insert(rows.PrimaryKeyColumn);
        return this with { Rows = Rows + rows.Count, Bytes = Bytes + rows.Bytes };
    }
}

/// <summary>
/// The owner's state for one vchannel, used to validate appends (S11) and assign rows to segments (S1). It is immutable, so each append can
/// save it for rollback at a cost independent of the partition count.
/// </summary>
internal sealed record ShardState(CollectionId Collection, int SchemaVersion)
{
    public ImmutableHashSet<PartitionId> DroppedPartitions { get; init; } = [];
    public ImmutableSortedDictionary<PartitionId, GrowingAssignment> Growing { get; init; } =
        ImmutableSortedDictionary<PartitionId, GrowingAssignment>.Empty;

    public ShardState Drop(PartitionId partition) =>
        this with { DroppedPartitions = DroppedPartitions.Add(partition), Growing = Growing.Remove(partition) };

    /// <summary>A copy that later appends do not change.</summary>
    public ShardState Copy() =>
        this with { Growing = Growing.ToImmutableSortedDictionary(g => g.Key, g => g.Value with { Keys = g.Value.Keys.Copy() }) };

    /// <summary>Records deletes in the key samples of the affected growing segments.</summary>
    public void Delete(PartitionId partition, Column keys)
    {
        if (partition != PartitionId.All)
        {
            Growing.GetValueOrDefault(partition)?.Keys.Delete(KeySample.Of(keys));
            return;
        }

        List<uint>? sampled = null;
        foreach (var growing in Growing.Values)
        {
            growing.Keys.Delete(sampled ??= KeySample.Of(keys));
        }
    }

    public static Dictionary<VChannel, ShardState> FromCatalog(PChannel channel, IEnumerable<CollectionRecord> collections)
    {
        var shards = new Dictionary<VChannel, ShardState>();
        foreach (var collection in collections)
        {
            if (collection.State == DdlState.Dropping)
            {
                continue;
            }

            foreach (var vchannel in collection.Channels)
            {
                if (vchannel.PChannel == channel)
                {
                    shards[vchannel] = new ShardState(collection.Id, collection.Schema.Version);
                }
            }
        }

        return shards;
    }
}
