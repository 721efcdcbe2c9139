using MiniMilvus.Contracts.Internal.Cluster;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Figures;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using static MiniMilvus.Proxy.Tests.Wire;
using IndexState = MiniMilvus.Contracts.Wire.Common.IndexState;

namespace MiniMilvus.Proxy.Tests;

public sealed class CollectionFiguresTests
{
    [Fact]
    public async Task Closed_shard_is_counted_from_the_catalog_and_is_an_estimate_once_a_delete_may_concern_it()
    {
        await using var world = new Harness();
        var segment = await PrepareAsync(world, SegmentState.Flushed);
        var exact = await ReadAsync(world);
        Assert.Equal(("loaded", 5000, false), (exact.State, exact.Rows ?? -1, exact.RowsEstimated));
        Assert.Equal((0, 5000, 1000), (exact.UnflushedRows ?? -1, exact.UnindexedRows ?? -1, exact.LastWriteMs ?? -1));

        var file = new DeleteFileRecord(
            1, segment.Channel, segment.Collection, "x", 1, default, new(0, 9), Timestamp.FromUnixMilliseconds(2000));
        await PutAsync(world, CatalogKeys.DeleteFile(file.Collection, file.Channel, file.Id), CatalogCodec.Encode(file));

        var estimate = await ReadAsync(world);
        Assert.Equal((true, 2000), (estimate.RowsEstimated, estimate.LastWriteMs ?? -1));
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task Figures_are_unknown_if_the_query_node_is_silent_or_old(bool isOld)
    {
        await using var world = new Harness();
        await PrepareAsync(world, SegmentState.Growing);
        world.AskOpenShards = (_, _) => throw (isOld
            ? MiniMilvusException.NotFound(ErrorReason.Unspecified, "unimplemented")
            : MiniMilvusException.Unavailable("no answer"));

        Assert.True(await ReadAsync(world) is { State: null, Rows: null, UnflushedRows: null, UnindexedRows: null, LastWriteMs: null });
    }

    [Fact]
    public async Task Index_is_in_progress_while_its_graph_has_a_backlog_except_for_a_client_that_waits_for_its_creation()
    {
        await using var world = new Harness();
        var segment = await PrepareAsync(world, SegmentState.Growing);
        var field = (await world.Coordinator.FindAsync("default", "c")).Indexes[0].Field;
        var shard = new OpenShard { Name = segment.Channel.Name, IsReady = true, GraphBacklog = { [field.Value] = 31_785 } };
        world.AskOpenShards = (_, _) => Task.FromResult(new OpenShardsResponse { Shards = { shard } });

        Assert.Equal(31_785, (await ReadAsync(world)).UnindexedRows);
        Assert.Equal((IndexState.InProgress, 31_785), await DescribeAsync(timestamp: 0));
        Assert.Equal((IndexState.Finished, 0), await DescribeAsync(timestamp: 1));

        async Task<(IndexState, long)> DescribeAsync(ulong timestamp)
        {
            var request = new DescribeIndexRequest { CollectionName = "c", Timestamp = timestamp };
            var index = (await world.Service.DescribeIndex(request, world.Call())).IndexDescriptions.Single();
            return (index.State, index.PendingIndexRows);
        }
    }

    /// <summary>A query node, and a loaded collection with one segment.</summary>
    private static async Task<SegmentRecord> PrepareAsync(Harness world, SegmentState state)
    {
        await world.LoadedAsync(Create("c"));
        await PutAsync(world, CatalogKeys.Session(1), CatalogCodec.Encode(new NodeSession(1, NodeSession.QueryNode, "")));
        var collection = await world.Coordinator.FindAsync("default", "c");
        var segment = new SegmentRecord
        {
            Id = new SegmentId(9),
            Collection = collection.Id,
            Partition = collection.Partitions[0].Id,
            Channel = collection.Channels[0],
            State = state,
            Rows = state == SegmentState.Flushed ? 5000 : 0,
            MaxTick = Timestamp.FromUnixMilliseconds(1000),
        };
        await world.Coordinator.PutSegmentAsync(segment);
        return segment;
    }

    private static async Task PutAsync(Harness world, string key, ReadOnlyMemory<byte> value) =>
        await world.Meta.TransactAsync([], [new MetaOperation.Put(key, value)], default);

    private static async Task<CollectionFigures> ReadAsync(Harness world)
    {
        var request = new ShowCollectionsRequest { Base = new() { Properties = { [CollectionFigures.Key] = "true" } } };
        var list = await world.Service.ShowCollections(request, world.Call());
        return CollectionFigures.Parse(list.Status.ExtraInfo[CollectionFigures.Key]).Single();
    }
}
