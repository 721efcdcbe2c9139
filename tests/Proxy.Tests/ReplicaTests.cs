using System.Collections.Immutable;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Reading;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using ShardReplica = MiniMilvus.Core.Catalog.ShardReplica;
using static MiniMilvus.Proxy.Tests.Wire;

namespace MiniMilvus.Proxy.Tests;

/// <summary>Reads where several query nodes have a collection, together or each.</summary>
public sealed class ReplicaTests
{
    internal sealed class Nodes : IAsyncDisposable
    {
        private readonly Dictionary<string, FakeQueryNode> _nodes = [];

        private Nodes() => World = new Harness(router: w => new ReplicaRouter(w.Catalog, a => _nodes[a], w.Time));

        public Harness World { get; }

        public FakeQueryNode this[int node] => _nodes[$"host:{node}"];

        public ImmutableArray<VChannel> Channels { get; private set; }

        /// <summary>Query nodes 1 to <paramref name="nodes"/>, and a loaded collection c with rows 0 to 9 that nobody has.</summary>
        public static async Task<Nodes> StartAsync(int nodes, int shards = 1)
        {
            var started = new Nodes();
            for (var node = 1; node <= nodes; node++)
            {
                started._nodes[$"host:{node}"] = new FakeQueryNode(
                    started.World.Log, id => started.World.Catalog.Current.FindCollection(id)!)
                {
                    SafeTime = new Timestamp((ulong)(100 - node)),
                };
                await started.PutAsync(
                    CatalogKeys.Session(node), CatalogCodec.Encode(new NodeSession(node, NodeSession.QueryNode, $"host:{node}")));
            }

            await started.World.LoadedAsync(Create("c", shards: shards));
            Ok((await started.World.Service.Insert(Rows("c", 0, 10), started.World.Call())).Status);
            started.Channels = (await started.World.Catalog.RefreshAsync(default)).FindCollection("default", "c")!.Channels;
            return started;
        }

        public async Task AssignAsync(VChannel channel, params (long Node, ReplicaState State)[] replicas)
        {
            await PutAsync(CatalogKeys.Replicas(channel), CatalogCodec.Encode(
                new ShardReplicas(channel, [.. replicas.Select(r => new ShardReplica(r.Node, r.State))])));
            await World.Catalog.RefreshAsync(default);
        }

        public async Task<List<long>> SearchAsync(ConsistencyLevel level = ConsistencyLevel.Bounded)
        {
            var request = SearchOf("c", [3, 1], 3);
            request.ConsistencyLevel = level;
            var found = await World.Service.Search(request, World.Call());
            Ok(found.Status);
            return [.. found.Results.Ids.IntId.Data];
        }

        public ValueTask DisposeAsync() => World.DisposeAsync();

        public async Task EndAsync(int node) =>
            await World.Meta.TransactAsync([], [new MetaOperation.Delete(CatalogKeys.Session(node))], default);

        public async Task PutAsync(string key, ReadOnlyMemory<byte> value) =>
            await World.Meta.TransactAsync([], [new MetaOperation.Put(key, value)], default);
    }

    [Fact]
    public async Task Reads_are_spread_over_the_replicas_that_are_ready()
    {
        await using var nodes = await Nodes.StartAsync(4);
        await nodes.AssignAsync(
            nodes.Channels[0], (1, ReplicaState.Ready), (2, ReplicaState.Leaving), (3, ReplicaState.Loading), (4, ReplicaState.Full));
        for (var i = 0; i < 6; i++)
        {
            Assert.Equal([3L, 2, 4], await nodes.SearchAsync());
        }

        Assert.Equal([3, 3, 0, 0], Enumerable.Range(1, 4).Select(n => nodes[n].Searches.Count));
        await nodes.AssignAsync(nodes.Channels[0], (3, ReplicaState.Loading), (4, ReplicaState.Full));
        await nodes.SearchAsync();
        Assert.Equal([1, 0], new[] { 3, 4 }.Select(n => nodes[n].Searches.Count));
    }

    [Fact]
    public async Task Shards_on_several_nodes_are_read_at_one_timestamp()
    {
        await using var nodes = await Nodes.StartAsync(2, shards: 2);
        await nodes.AssignAsync(nodes.Channels[0], (1, ReplicaState.Ready));
        await nodes.AssignAsync(nodes.Channels[1], (2, ReplicaState.Ready));
        Assert.Equal([3L, 2, 4], await nodes.SearchAsync(ConsistencyLevel.Eventually));
        var (first, second) = (Assert.Single(nodes[1].Searches), Assert.Single(nodes[2].Searches));
        Assert.Equal((nodes.Channels[0], nodes.Channels[1]), (Assert.Single(first.Channels), Assert.Single(second.Channels)));
        Assert.Equal((new Timestamp(98), true), (first.Point.Timestamp, first.Point.IsExact));
        Assert.Equal((new Timestamp(98), true), (second.Point.Timestamp, second.Point.IsExact));
    }

    [Fact]
    public async Task Another_replica_answers_if_one_fails()
    {
        await using var nodes = await Nodes.StartAsync(2);
        await nodes.AssignAsync(nodes.Channels[0], (1, ReplicaState.Ready), (2, ReplicaState.Ready));
        nodes[1].BeforeAnswer = _ => throw MiniMilvusException.Unavailable("connection refused");
        for (var i = 0; i < 4; i++)
        {
            Assert.Equal([3L, 2, 4], await nodes.SearchAsync());
        }

        Assert.Equal(4, nodes[2].Searches.Count);
        nodes[2].BeforeAnswer = _ => throw MiniMilvusException.Corrupted(ErrorReason.SegmentLoadFailed, "segment 5 is damaged");
        nodes[1].BeforeAnswer = nodes[2].BeforeAnswer;
        var found = await nodes.World.Service.Search(SearchOf("c", [3, 1], 3), nodes.World.Call());
        Assert.Contains("segment 5 is damaged", found.Status.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Another_replica_answers_if_one_hangs_and_the_next_reads_pass_it_by()
    {
        await using var nodes = await Nodes.StartAsync(2);
        await nodes.AssignAsync(nodes.Channels[0], (1, ReplicaState.Ready), (2, ReplicaState.Ready));
        nodes[1].BeforeAnswer = nodes[1].BeforeStatus = HangAsync;
        var first = nodes.SearchAsync();
        await AdvanceUntilAsync(nodes, first);
        Assert.Equal([3L, 2, 4], await first);
        await nodes.SearchAsync();
        await nodes.SearchAsync();
        Assert.Equal((1, 3), (nodes[1].Searches.Count, nodes[2].Searches.Count));
    }

    [Fact]
    public async Task Suspected_node_that_was_only_busy_still_answers_the_read()
    {
        await using var nodes = await Nodes.StartAsync(2);
        await nodes.AssignAsync(nodes.Channels[0], (1, ReplicaState.Ready), (2, ReplicaState.Ready));
        var (answer, hedged) = (new TaskCompletionSource(), new TaskCompletionSource());
        (nodes[1].BeforeAnswer, nodes[1].BeforeStatus) = (answer.Task.WaitAsync, HangAsync);
        nodes[2].BeforeAnswer = ct =>
        {
            hedged.SetResult();
            return HangAsync(ct);
        };
        var search = nodes.SearchAsync();
        await AdvanceUntilAsync(nodes, hedged.Task);

        answer.SetResult();

        Assert.Equal([3L, 2, 4], await search.WaitAsync(TimeSpan.FromSeconds(30)));
    }

    [Fact]
    public async Task Read_on_a_node_that_has_lost_the_shard_goes_to_its_successor()
    {
        await using var nodes = await Nodes.StartAsync(2);
        await nodes.AssignAsync(nodes.Channels[0], (1, ReplicaState.Ready));
        nodes[1].BeforeAnswer = HangAsync;
        var search = nodes.SearchAsync();
        nodes.World.Time.Advance(TimeSpan.FromMilliseconds(250));

        await nodes.AssignAsync(nodes.Channels[0], (2, ReplicaState.Ready));

        Assert.Equal([3L, 2, 4], await search.WaitAsync(TimeSpan.FromSeconds(30)));
    }

    [Fact]
    public async Task Slow_read_survives_the_move_of_one_of_its_shards()
    {
        await using var nodes = await Nodes.StartAsync(2, shards: 2);
        await nodes.AssignAsync(nodes.Channels[0], (1, ReplicaState.Ready));
        await nodes.AssignAsync(nodes.Channels[1], (1, ReplicaState.Ready));
        nodes[1].BeforeAnswer = async ct =>
        {
            nodes[1].BeforeAnswer = _ => Task.CompletedTask;
            nodes.World.Time.Advance(TimeSpan.FromSeconds(6));
            await nodes.AssignAsync(nodes.Channels[1], (2, ReplicaState.Ready));
            await HangAsync(ct);
        };

        var search = nodes.SearchAsync();
        await AdvanceUntilAsync(nodes, search);

        Assert.Equal([3L, 2, 4], await search);
    }

    [Fact]
    public async Task Proxy_that_has_missed_a_move_refreshes_its_catalog_before_it_fails_a_read()
    {
        await using var nodes = await Nodes.StartAsync(2);
        await nodes.AssignAsync(nodes.Channels[0], (1, ReplicaState.Ready));
        nodes[1].BeforeAnswer = async _ =>
        {
            nodes.World.News.Delay();
            await nodes.PutAsync(CatalogKeys.Replicas(nodes.Channels[0]),
                CatalogCodec.Encode(new ShardReplicas(nodes.Channels[0], [new ShardReplica(2, ReplicaState.Ready)])));
            nodes.World.Time.Advance(TimeSpan.FromSeconds(6));
            throw MiniMilvusException.Unavailable("released");
        };

        Assert.Equal([3L, 2, 4], await nodes.SearchAsync());
    }

    [Fact]
    public async Task Slow_replica_is_preferred_to_one_that_is_still_loading()
    {
        await using var nodes = await Nodes.StartAsync(3);
        await nodes.AssignAsync(nodes.Channels[0], (1, ReplicaState.Ready), (2, ReplicaState.Ready));
        nodes[1].BeforeAnswer = nodes[1].BeforeStatus = HangAsync;
        await AdvanceUntilAsync(nodes, nodes.SearchAsync());
        nodes[1].BeforeAnswer = _ => Task.CompletedTask;
        await nodes.AssignAsync(nodes.Channels[0], (1, ReplicaState.Leaving), (3, ReplicaState.Loading));

        await nodes.SearchAsync();

        Assert.Empty(nodes[3].Searches);
    }

    private static Task HangAsync(CancellationToken ct) => Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, ct);

    private static async Task AdvanceUntilAsync(Nodes nodes, Task done)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        while (!done.IsCompleted)
        {
            nodes.World.Time.Advance(TimeSpan.FromMilliseconds(25));
            await Task.Delay(5, limit.Token);
        }
    }

    [Fact]
    public async Task Read_that_takes_long_is_waited_for_while_its_node_gives_a_sign()
    {
        await using var nodes = await Nodes.StartAsync(2);
        await nodes.AssignAsync(nodes.Channels[0], (1, ReplicaState.Ready), (2, ReplicaState.Ready));
        var answer = new TaskCompletionSource();
        nodes[1].BeforeAnswer = _ => answer.Task;
        var first = nodes.SearchAsync();
        for (var second = 0; second < 10; second++)
        {
            nodes.World.Time.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.False(first.IsCompleted);
        answer.SetResult();
        Assert.Equal([3L, 2, 4], await first);
        Assert.Empty(nodes[2].Searches);
    }

    [Fact]
    public async Task Read_waits_for_the_node_that_takes_the_place_of_one_that_has_ended()
    {
        await using var nodes = await Nodes.StartAsync(2);
        await nodes.AssignAsync(nodes.Channels[0], (1, ReplicaState.Ready));
        nodes[1].BeforeAnswer = _ => throw MiniMilvusException.Unavailable("connection refused");
        var search = nodes.SearchAsync();
        Assert.False(search.IsCompleted);
        await nodes.AssignAsync(nodes.Channels[0], (2, ReplicaState.Loading));
        nodes.World.Time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal([3L, 2, 4], await search);

        nodes[2].BeforeAnswer = nodes[1].BeforeAnswer;
        var late = nodes.World.Service.Search(SearchOf("c", [3, 1], 3), nodes.World.Call());
        nodes.World.Time.Advance(TimeSpan.FromSeconds(6));
        Assert.Contains("connection refused", (await late).Status.Reason, StringComparison.Ordinal);
    }

    /// <summary>Its machine is cut off, say: nothing comes back, and nothing breaks.</summary>
    [Fact]
    public async Task Read_on_the_only_replica_goes_to_the_next_node_once_the_session_has_ended()
    {
        await using var nodes = await Nodes.StartAsync(2);
        await nodes.AssignAsync(nodes.Channels[0], (1, ReplicaState.Ready));
        nodes[1].BeforeAnswer = ct => Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, ct);
        var search = nodes.SearchAsync();
        nodes.World.Time.Advance(TimeSpan.FromSeconds(9));
        await nodes.EndAsync(1);
        await nodes.World.Catalog.RefreshAsync(default);
        Assert.False(search.IsCompleted);
        await nodes.AssignAsync(nodes.Channels[0], (2, ReplicaState.Loading));
        Assert.Equal([3L, 2, 4], await search.WaitAsync(TimeSpan.FromSeconds(30)));
    }

    [Fact]
    public async Task Routing_refresh_gives_up_if_the_catalog_does_not_catch_up()
    {
        await using var nodes = await Nodes.StartAsync(1);
        var stalled = new CatalogView(nodes.World.Meta, nodes.World.Time);
        var router = new ReplicaRouter(stalled, _ => nodes[1], nodes.World.Time);

        var refresh = router.RefreshAsync(nodes.World.Catalog.Current.FindCollection("default", "c")!, default).AsTask();
        Assert.False(refresh.IsCompleted);
        nodes.World.Time.Advance(TimeSpan.FromSeconds(2));

        Assert.False(await refresh.WaitAsync(TimeSpan.FromSeconds(30)));
    }

    [Fact]
    public async Task Progress_comes_from_another_replica_if_one_hangs_and_is_none_if_all_do()
    {
        await using var nodes = await Nodes.StartAsync(2);
        await nodes.AssignAsync(nodes.Channels[0], (1, ReplicaState.Ready), (2, ReplicaState.Ready));
        Assert.Equal(100, await AskAsync(hanging: 1));
        Assert.Equal(0, await AskAsync(hanging: 2));

        async Task<long> AskAsync(int hanging)
        {
            for (var node = 1; node <= hanging; node++)
            {
                nodes[node].BeforeStatus = ct => Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, ct);
            }

            var asked = nodes.World.Service.GetLoadingProgress(new GetLoadingProgressRequest { CollectionName = "c" }, nodes.World.Call());
            while (!asked.IsCompleted)
            {
                nodes.World.Time.Advance(TimeSpan.FromSeconds(2));
                await Task.Yield();
            }

            return (await asked).Progress;
        }
    }

    [Fact]
    public async Task Replicas_and_progress_tell_where_a_collection_is_and_whether_it_can_be_read()
    {
        await using var nodes = await Nodes.StartAsync(3, shards: 2);
        var load = new LoadCollectionRequest { CollectionName = "c", ReplicaNumber = 2 };
        Ok(await nodes.World.Service.LoadCollection(load, nodes.World.Call()));
        await nodes.AssignAsync(nodes.Channels[0], (1, ReplicaState.Ready), (2, ReplicaState.Ready));
        await nodes.AssignAsync(nodes.Channels[1], (3, ReplicaState.Loading));
        Assert.Equal(99, await ProgressAsync());
        await nodes.AssignAsync(nodes.Channels[1], (1, ReplicaState.Loading), (3, ReplicaState.Ready));
        Assert.Equal(100, await ProgressAsync());
        var answer = await nodes.World.Service.GetReplicas(new GetReplicasRequest { CollectionName = "c" }, nodes.World.Call());
        var replicas = answer.Replicas;
        Assert.Equal(2, replicas.Select(r => r.ReplicaID).Distinct().Count());
        Assert.Equal([1L, 3L], replicas[0].NodeIds);
        Assert.Equal([(1L, nodes.Channels[0].Name), (3L, nodes.Channels[1].Name)], Leaders(replicas[0]));
        Assert.Equal([(2L, nodes.Channels[0].Name)], Leaders(replicas[1]));

        static IEnumerable<(long, string)> Leaders(ReplicaInfo replica) => replica.ShardReplicas.Select(s => (s.LeaderID, s.DmChannelName));

        async Task<long> ProgressAsync() => (await nodes.World.Service.GetLoadingProgress(
            new GetLoadingProgressRequest { CollectionName = "c" }, nodes.World.Call())).Progress;
    }
}
