using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.QueryNode.Channels;
using MiniMilvus.QueryNode.Loading;
using MiniMilvus.QueryNode.Tests.Cold;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>A query node in a process of its own has the shards that the coordinator assigns to it.</summary>
public sealed class AssignmentTests
{
    private const int CaughtUp = 6001;
    private const int Left = 6009;
    private const int Failed = 6002;
    private const int LoadFailed = 6005;
    private const long Self = 7;
    private static readonly QueryNodeOptions s_apart = new() { Address = "host:7" };

    private static Task AssignAsync(World world, int shard, params ShardReplica[] replicas)
    {
        var channel = world.Channels[shard];
        return world.PutAsync(CatalogKeys.Replicas(channel), CatalogCodec.Encode(new ShardReplicas(channel, [.. replicas])));
    }

    private static async Task<World> StartAsync(int shards, QueryNodeOptions? options = null)
    {
        var world = await World.StartAsync(shards, options ?? s_apart, run: false);
        foreach (var node in new[] { Self, 8 })
        {
            var session = new NodeSession(node, NodeSession.QueryNode, $"host:{node}");
            await world.PutAsync(CatalogKeys.Session(node), CatalogCodec.Encode(session));
        }

        return world;
    }

    [Fact]
    public async Task Read_of_a_collection_whose_load_the_node_has_not_heard_of_is_retriable()
    {
        await using var world = await World.StartAsync(load: false);
        await world.PutUnseenAsync(world.Record with { IsLoaded = true });
        var e = await Assert.ThrowsAsync<MiniMilvusException>(() => world.KeysAsync(1));
        Assert.Equal((true, ErrorReason.CollectionNotFullyLoaded), (e.IsRetriable, e.Reason));
    }

    [Fact]
    public async Task Server_in_one_process_loads_every_shard_while_nodes_of_before_still_count_as_alive()
    {
        await using var world = await StartAsync(1, new QueryNodeOptions());
        await AssignAsync(world, 0, new ShardReplica(8, ReplicaState.Ready));
        world.Run();
        world.Tick(1);
        await world.Journal.WaitAsync(CaughtUp);
        Assert.Equal(100, (await world.Node.GetLoadStatusAsync(World.Collection, default)).ProgressPercent);
    }

    [Fact]
    public async Task Node_says_that_it_is_full_if_a_segment_has_found_no_room_for_ten_seconds()
    {
        await using var world = await StartAsync(1, s_apart with { SealedBytesMax = 1 });
        world.Insert(1, [1, 2, 3]);
        await world.FlushAsync(1);
        await AssignAsync(world, 0, new ShardReplica(Self, ReplicaState.Loading));
        world.Run();
        await world.Journal.WaitAsync(Failed);
        await world.Time.ArmedAsync(s_apart.ReplicaReportInterval);
        Assert.Empty(world.Coordinator.Commits);
        world.Time.Advance(TimeSpan.FromSeconds(10));
        await world.Time.ArmedAsync(s_apart.ReplicaReportInterval);
        Assert.Equal(new ReportReplica(world.Channels[0], Term.None, Self, ReplicaState.Full), world.Coordinator.Commits.First());
    }

    [Fact]
    public async Task Node_whose_session_has_ended_keeps_its_shards_until_others_have_them()
    {
        await using var world = await StartAsync(2);
        await AssignAsync(world, 0, new ShardReplica(Self, ReplicaState.Ready));
        world.Run();
        world.Tick(1);
        await world.Journal.WaitAsync(CaughtUp);
        await world.DeleteKeyAsync(CatalogKeys.Session(Self));
        await AssignAsync(world, 1, new ShardReplica(Self, ReplicaState.Loading));
        await world.Journal.WaitAsync(CaughtUp, 2); // by now it has seen both
        Assert.Equal(0, world.Journal.Count(Left));
        await AssignAsync(world, 0, new ShardReplica(8, ReplicaState.Loading));
        await world.Journal.WaitAsync(Left);
    }

    [Fact]
    public async Task Node_loads_the_shards_that_are_assigned_to_it_says_when_they_are_ready_and_lets_go()
    {
        await using var world = await StartAsync(3);
        await AssignAsync(world, 0, new ShardReplica(8, ReplicaState.Leaving), new ShardReplica(Self, ReplicaState.Loading));
        await AssignAsync(world, 1, new ShardReplica(8, ReplicaState.Ready));
        Assert.False(world.Node.IsSettled(World.Collection));
        world.Run();
        world.Tick(1);
        await world.Journal.WaitAsync(CaughtUp);
        await world.Time.ArmedAsync(s_apart.ReplicaReportInterval);
        Assert.False(world.Node.IsSettled(World.Collection)); // nobody is assigned to the third shard yet
        await AssignAsync(world, 2, new ShardReplica(8, ReplicaState.Loading));
        Assert.True(world.Node.IsSettled(World.Collection));
        world.Time.Advance(s_apart.ReplicaReportInterval);
        await world.Time.ArmedAsync(s_apart.ReplicaReportInterval);
        Assert.Contains(new ReportReplica(world.Channels[0], Term.None, Self, ReplicaState.Ready), world.Coordinator.Commits);
        Assert.All(world.Coordinator.Commits, c => Assert.Equal(world.Channels[0], c.Channel));
        Assert.Equal(100, (await world.Node.GetLoadStatusAsync(World.Collection, default)).ProgressPercent);
        Assert.Equal(new Timestamp(world.Base + 1), await ReachAsync(0));
        foreach (var other in new[] { 1, 2 })
        {
            Assert.True((await Assert.ThrowsAsync<MiniMilvusException>(() => ReachAsync(other))).IsRetriable);
        }

        await AssignAsync(world, 0, new ShardReplica(8, ReplicaState.Ready));
        for (var i = 0; i < 3; i++)
        {
            await world.Time.ArmedAsync(ShardDrain.Interval);
            await ReachAsync(0); // A proxy that has not seen the move yet.
            world.Time.Advance(ShardDrain.Interval);
        }

        await world.Time.ArmedAsync(ShardDrain.Interval);
        world.Time.Advance(ShardDrain.Interval);
        await world.Journal.WaitAsync(Left);
        Assert.Equal(0, (await world.Node.GetLoadStatusAsync(World.Collection, default)).ProgressPercent);

        async Task<Timestamp> ReachAsync(int shard) =>
            await world.Node.ReachAsync(World.Collection, [world.Channels[shard]], Timestamp.Eventually, default);
    }

    [Theory, InlineData("catches up"), InlineData("old node dies"), InlineData("time limit")]
    public async Task Shard_that_lags_behind_the_old_node_is_not_reported_ready(string until)
    {
        const ulong SecondLater = 1000UL << Timestamp.LogicalBits;
        await using var world = await MovingAsync();
        world.Peer.SafeTime = new Timestamp(world.Base + SecondLater);
        world.Run();
        world.Tick(1);
        await world.Journal.WaitAsync(CaughtUp);
        Assert.False(await IsReportedAsync(world));

        switch (until)
        {
            case "catches up":
                world.Tick(SecondLater);
                await world.KeysAsync(SecondLater);
                break;
            case "old node dies":
                await world.DeleteKeyAsync(CatalogKeys.Session(8));
                break;
            default:
                world.Time.Advance(MoveReadiness.WaitMax);
                break;
        }

        Assert.True(await IsReportedAsync(world));
    }

    [Fact]
    public async Task Moving_shard_is_reported_ready_only_when_its_rows_are_indexed()
    {
        await using var world = await MovingAsync(s_apart with { GraphStepRows = 8 });
        world.Building.Gate = new();
        world.Insert(1, [.. Enumerable.Range(0, 32).Select(k => (long)k)]);
        world.Run();
        world.Tick(2);
        await world.Journal.WaitAsync(CaughtUp);
        var isEarly = await IsReportedAsync(world);

        world.Building.Gate.SetResult();
        await world.GraphsBuiltAsync(2);

        Assert.Equal((false, true), (isEarly, await IsReportedAsync(world)));
    }

    [Fact]
    public async Task Moving_shard_first_loads_the_segments_that_the_old_node_has_in_memory()
    {
        await using var world = await MovingAsync();
        foreach (var id in new long[] { 1, 2 })
        {
            world.Insert((ulong)id, [id], segment: id);
            await world.FlushAsync(id);
            world.Peer.Segments = world.Peer.Segments.Add(new(new(id), World.Partition, false, Rows: 1, Bytes: id - 1, false));
        }

        world.Tick(3);
        await using var node = await LazyNode.StartAsync(world, s_apart);
        Assert.False(await IsReportedAsync(world) && node.Resident.Length == 0);
        await node.Journal.WaitAsync(LazyNode.Promoted);

        Assert.True(await IsReportedAsync(world));
        Assert.Equal([2L], node.Resident);
    }

    [Theory, InlineData("bucket recovers"), InlineData("old node dies")]
    public async Task Moving_shard_with_an_unreadable_segment_is_not_reported_ready(string until) // Q9
    {
        await using var world = await MovingAsync();
        await using var node = await StartWithColdSegmentAsync(world, s_apart, _ => throw MiniMilvusException.Unavailable("denied"));
        Assert.False(await IsReportedAsync(world));
        await node.Journal.WaitAsync(LoadFailed);
        Assert.False(await IsReportedAsync(world));
        world.Time.Advance(MoveReadiness.WaitMax);
        Assert.False(await IsReportedAsync(world));

        world.Peer.Segments = []; // The old node evicts it, but can still read it on demand.
        world.Time.Advance(EvictionPolicy.Hysteresis);
        Assert.False(await IsReportedAsync(world));

        switch (until)
        {
            case "bucket recovers":
                node.Bucket.BeforeRead = _ => Task.CompletedTask;
                break;
            default:
                await world.DeleteKeyAsync(CatalogKeys.Session(8));
                break;
        }

        await UntilReportedAsync(world, EvictionPolicy.Hysteresis);
        Assert.Equal(until == "bucket recovers" ? [1L] : [], node.Resident);
    }

    [Fact]
    public async Task Moving_shard_does_not_wait_for_a_segment_that_does_not_fit()
    {
        await using var world = await MovingAsync();
        await using var node = await StartWithColdSegmentAsync(world, s_apart with { SealedBytesMax = 1 }, _ => Task.CompletedTask);
        await UntilReportedAsync(world, TimeSpan.Zero);
        Assert.Empty(node.Resident);
    }

    /// <summary>Starts a node that will find at its next check that the old node has a segment in memory.</summary>
    private static async Task<LazyNode> StartWithColdSegmentAsync(World world, QueryNodeOptions options, Func<string, Task> beforeRead)
    {
        world.Insert(1, [1]);
        await world.FlushAsync(1);
        world.Tick(2);
        world.Peer.SafeTime = Timestamp.Max;
        var node = await LazyNode.StartAsync(world, options);
        Assert.False(await IsReportedAsync(world));
        node.Bucket.BeforeRead = beforeRead;
        world.Peer.SafeTime = Timestamp.Zero;
        world.Peer.Segments = [new(new(1), World.Partition, false, Rows: 1, Bytes: 1, false)];
        return node;
    }

    private static async Task UntilReportedAsync(World world, TimeSpan step)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        while (!await IsReportedAsync(world))
        {
            world.Time.Advance(step);
            await Task.Delay(20, timeout.Token); // Segments load in the background.
        }
    }

    private static async Task<World> MovingAsync(QueryNodeOptions? options = null)
    {
        var world = await StartAsync(1, options);
        await AssignAsync(world, 0, new ShardReplica(8, ReplicaState.Leaving), new ShardReplica(Self, ReplicaState.Loading));
        return world;
    }

    /// <summary>Lets the node check its shards once more.</summary>
    private static async Task<bool> IsReportedAsync(World world)
    {
        await world.Time.ArmedAsync(s_apart.ReplicaReportInterval);
        world.Time.Advance(s_apart.ReplicaReportInterval);
        await world.Time.ArmedAsync(s_apart.ReplicaReportInterval);
        return world.Coordinator.Commits.Contains(new ReportReplica(world.Channels[0], Term.None, Self, ReplicaState.Ready));
    }
}
