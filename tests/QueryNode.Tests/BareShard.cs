using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.QueryNode.Channels;
using MiniMilvus.QueryNode.Dispatch;
using MiniMilvus.QueryNode.Growing;
using MiniMilvus.QueryNode.Loading;
using MiniMilvus.QueryNode.Sealed;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>A shard that nothing runs: the test applies messages, moves its tSafe and publishes segments itself.</summary>
internal static class BareShard
{
    public static LoadedShard Of(VChannel channel, ShardParts? parts = null) =>
        new(channel, () => World.Schema, _ => new GrowingSearch(MetricType.L2, new()), parts ?? PartsOf(new QueryNodeOptions()));

    /// <summary>The components of a node, without their background loops.</summary>
    public static ShardParts PartsOf(QueryNodeOptions options, World? world = null, IObjectStore? objects = null, TestPool? pool = null) =>
        new(world?.Catalog!, objects ?? world?.Objects ?? new MemoryObjectStore(), world?.Coordinator!, pool ?? new TestPool(),
            new TestPool(), MemoryBudget.Unbounded, TimeProvider.System, NoStations.Instance, new QueryNodeMetrics(), NullLogger.Instance,
            options);

    /// <summary>Runs the world's shards outside a node. The caller must stop them.</summary>
    public static ShardRunners RunShards(this ShardParts parts, World world, long node)
    {
        var positions = new ReaderPositions(world.Coordinator, world.Catalog, parts.Options, world.Time, world.Journal) { Node = node };
        var log = new LogDispatcher(world.Channels[0].PChannel, world.Log, parts.Options.QueuedBytesMax, _ => { });
        var shards = new ShardRunners(
            (channel, reason) => new(channel, reason, log, world.Catalog, parts, positions, world.Time, world.Journal),
            world.Catalog, parts, positions);
        shards.Reconcile(world.Catalog.Current, [(World.Collection, world.Channels)]);
        return shards;
    }

    public static Task<SealedSegment> LoadAsync(this ShardParts parts, SegmentRecord record) =>
        parts.Loader.LoadAsync(StoredOf(record), [], isPrewarm: false, default);

    /// <summary>A resident segment 1 that has no files.</summary>
    public static SealedSegment Resident(this ShardParts parts, RowBatch rows, long[] ticks)
    {
        var record = new SegmentRecord
        {
            Id = new SegmentId(1), Collection = World.Collection, Partition = World.Partition, Channel = default,
            State = SegmentState.Flushed, Start = default,
        };
        return new SealedSegment(record.Id, record.Partition, rows, ticks,
            reservation: new Residency(parts.Sealed, StoredOf(record), [], false));
    }

    public static void Publish(this LoadedShard shard, SealedSegment segment, ReadOnlyMemory<LoggedDelete> applied = default)
    {
        Assert.True(shard.TryPublish(segment, segment.Residency!.Stored.Files, applied));
        segment.Release();
    }

    private static StoredSegment StoredOf(SegmentRecord record) =>
        new(new StoredFiles(record, [], LogPosition.Max), new HashSet<SegmentId>(), new());
}
