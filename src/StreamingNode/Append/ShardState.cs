using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.StreamingNode.Append;

/// <summary>The row count and size of a growing segment, which the channel's owner tracks to decide when to seal it.</summary>
internal sealed record GrowingAssignment(SegmentId Id)
{
    public long Rows { get; init; }
    public long Bytes { get; init; }

    /// <summary>
    /// A mutable sample shared by all copies of this record. Rolling back an append does not restore it, which is acceptable because it
    /// only provides an estimate.
    /// </summary>
    public KeySample Keys { get; init; } = new(0, 0, []);

    public GrowingAssignment With(RowBatch rows)
    {
        Keys.Insert(rows.PrimaryKeyColumn);
        return this with { Rows = Rows + rows.Count, Bytes = Bytes + rows.Bytes };
    }
}

/// <summary>
/// The state of one shard (vchannel), used to validate appends (S11) and assign rows to segments (S1). It is immutable, so an append can be
/// rolled back by restoring a reference to the previous state.
/// </summary>
internal sealed record ShardState(CollectionId Collection, int SchemaVersion)
{
    public ImmutableHashSet<PartitionId> DroppedPartitions { get; init; } = [];
    public ImmutableSortedDictionary<PartitionId, GrowingAssignment> Growing { get; init; } =
        ImmutableSortedDictionary<PartitionId, GrowingAssignment>.Empty;

    public ShardState Drop(PartitionId partition) =>
        this with { DroppedPartitions = DroppedPartitions.Add(partition), Growing = Growing.Remove(partition) };

    /// <summary>Returns a snapshot with its own copies of the mutable key samples, so that later appends do not affect it.</summary>
    public ShardState Copy() => Growing.IsEmpty
        ? this
        : this with { Growing = Growing.ToImmutableSortedDictionary(g => g.Key, g => g.Value with { Keys = g.Value.Keys.Copy() }) };

    /// <summary>Records deletes in the key samples of the affected growing segments.</summary>
    public void Delete(PartitionId partition, Column keys)
    {
        if (partition != PartitionId.All)
        {
            Growing.GetValueOrDefault(partition)?.Keys.Delete(KeySample.SampleHashes(keys));
            return;
        }

        List<uint>? sampled = null;
        foreach (var growing in Growing.Values)
        {
            growing.Keys.Delete(sampled ??= KeySample.SampleHashes(keys));
        }
    }

    /// <summary>The messages that bring this state up to the collection's record.</summary>
    public IEnumerable<MessageBody> FindLostDdl(CollectionRecord record, CatalogSnapshot catalog)
    {
        foreach (var (partition, growing) in Growing)
        {
            if (record.Partitions.All(p => p.Id != partition))
            {
                yield return new DropPartitionBody(Collection, partition);
            }
            else if (catalog.FindSegment(Collection, growing.Id)?.SchemaVersion < record.Schema.Version)
            {
                yield return new FlushBody(Collection, growing.Id);
            }
        }

        if (SchemaVersion < record.Schema.Version)
        {
            yield return new SchemaChangeBody(Collection, record.Schema);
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
