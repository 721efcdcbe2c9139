using MiniMilvus.Core.Catalog;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Coordinator.Tests;

/// <summary>The assignments in the catalog, as query nodes in processes of their own come, load, are full and go.</summary>
public sealed class ReplicaBalancerTests
{
    [Fact]
    public async Task Server_in_one_process_reads_from_its_own_query_node_and_has_no_assignments()
    {
        using var balanced = await Balanced.StartAsync();
        var beside = await balanced.JoinAsync("");
        await balanced.JoinAsync("host:1");
        var shard = await balanced.LoadAsync("a");
        await balanced.LoadAsync("b"); // by then the balancer has seen the first
        var view = await balanced.Catalog.RefreshAsync(default);
        Assert.Empty(view.Replicas);
        Assert.Equal([new ShardReplica(beside, ReplicaState.Ready)], view.ReplicasOf(shard).ToList());
    }

    [Fact]
    public async Task Shard_is_ready_when_its_node_says_so_and_goes_to_another_when_the_node_ends()
    {
        using var balanced = await Balanced.StartAsync();
        using var connection = new CancellationTokenSource();
        var first = await balanced.JoinAsync("host:1", connection.Token);
        var shard = await balanced.LoadAsync("a");
        await balanced.UntilAsync(shard, new ShardReplica(first, ReplicaState.Loading));
        await balanced.ReportAsync(shard, first, ReplicaState.Ready);
        await balanced.UntilAsync(shard, new ShardReplica(first, ReplicaState.Ready));
        var second = await balanced.JoinAsync("host:2");
        connection.Cancel();
        await balanced.UntilAsync(shard, new ShardReplica(second, ReplicaState.Loading));
        await balanced.ReportAsync(shard, first, ReplicaState.Ready); // late: it has lost the shard
        Assert.Equal([new ShardReplica(second, ReplicaState.Loading)], await balanced.ReplicasAsync(shard));
    }

    /// <summary>Q9.</summary>
    [Fact]
    public async Task Node_that_resumes_its_session_before_it_is_replaced_keeps_its_shard()
    {
        using var balanced = await Balanced.StartAsync();
        var (meta, first) = (balanced.World.Meta, await balanced.JoinAsync("host:1"));
        var shard = await balanced.LoadAsync("a");
        await balanced.UntilAsync(shard, new ShardReplica(first, ReplicaState.Loading));
        await balanced.ReportAsync(shard, first, ReplicaState.Ready);
        await balanced.JoinAsync("host:2");
        var session = (await meta.GetAsync(CatalogKeys.Session(first), default))!;
        var resumed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        meta.Before = async operations =>
        {
            if (operations.Any(o => o.Key == CatalogKeys.Replicas(shard)) && !resumed.Task.IsCompleted)
            {
                await meta.TransactAsync([], [new MetaOperation.Put(session.Key, session.Value)], default);
                resumed.SetResult();
            }
        };

        await meta.TransactAsync([], [new MetaOperation.Delete(session.Key)], default);

        await resumed.Task.WaitAsync(TimeSpan.FromMinutes(1));
        var later = await balanced.LoadAsync("b");
        await balanced.UntilAsync(view => view.Replicas.ContainsKey(later));
        Assert.Contains(await balanced.ReplicasAsync(shard), replica => replica.NodeId == first && replica.Answers);
    }

    [Fact]
    public async Task Stopping_node_serves_its_shard_until_another_has_loaded_it()
    {
        using var balanced = await Balanced.StartAsync();
        var first = await balanced.JoinAsync("host:1");
        var shard = await balanced.LoadAsync("a");
        await balanced.UntilAsync(shard, new ShardReplica(first, ReplicaState.Loading));
        await balanced.ReportAsync(shard, first, ReplicaState.Ready);
        var second = await balanced.JoinAsync("host:2");

        await balanced.Role.LeaveAsync(first, default);

        await balanced.UntilAsync(shard, new ShardReplica(first, ReplicaState.Leaving), new ShardReplica(second, ReplicaState.Loading));
        await balanced.Role.ReportReaderPositionAsync(first, shard.PChannel, default, default); // It still reads the log.
        await balanced.ReportAsync(shard, second, ReplicaState.Ready);
        await balanced.UntilAsync(shard, new ShardReplica(second, ReplicaState.Ready));
    }

    [Theory]
    [InlineData(ReplicaState.Full)]
    [InlineData(ReplicaState.Crowded)]
    public async Task Full_node_keeps_a_shard_that_nobody_else_could_take_and_gives_it_to_one_that_joins(ReplicaState reported)
    {
        using var balanced = await Balanced.StartAsync();
        var first = await balanced.JoinAsync("host:1");
        var shard = await balanced.LoadAsync("a");
        await balanced.UntilAsync(shard, new ShardReplica(first, ReplicaState.Loading));
        await balanced.ReportAsync(shard, first, reported);
        Assert.Equal([new ShardReplica(first, ReplicaState.Loading)], await balanced.ReplicasAsync(shard));
        var second = await balanced.JoinAsync("host:2");
        await balanced.ReportAsync(shard, first, reported);
        await balanced.UntilAsync(shard, new ShardReplica(first, ReplicaState.Full), new ShardReplica(second, ReplicaState.Loading));
    }

    [Fact]
    public async Task Node_that_is_crowded_later_gives_a_shard_away_only_where_another_could_take_it()
    {
        using var balanced = await Balanced.StartAsync();
        var first = await balanced.JoinAsync("host:1");
        var shard = await balanced.LoadAsync("a");
        await balanced.UntilAsync(shard, new ShardReplica(first, ReplicaState.Loading));
        await balanced.ReportAsync(shard, first, ReplicaState.Ready);
        await balanced.ReportAsync(shard, first, ReplicaState.Crowded);
        Assert.Equal([new ShardReplica(first, ReplicaState.Ready)], await balanced.ReplicasAsync(shard));
        var second = await balanced.JoinAsync("host:2");
        await balanced.ReportAsync(shard, first, ReplicaState.Crowded);
        await balanced.UntilAsync(shard, new ShardReplica(first, ReplicaState.Crowded), new ShardReplica(second, ReplicaState.Loading));
        await balanced.ReportAsync(shard, second, ReplicaState.Ready);
        await balanced.UntilAsync(shard, new ShardReplica(first, ReplicaState.Full), new ShardReplica(second, ReplicaState.Ready));
    }

    [Fact]
    public async Task Collection_is_on_as_many_nodes_as_it_was_loaded_for_and_on_none_once_released()
    {
        using var balanced = await Balanced.StartAsync();
        await balanced.JoinAsync("host:1");
        await balanced.JoinAsync("host:2");
        var shard = await balanced.LoadAsync("a", replicas: 2);
        await balanced.UntilAsync(v => v.Replicas.GetValueOrDefault(shard)?.Replicas.Length == 2);
        await balanced.Role.ExecuteAsync(new LoadCollection("default", "a"), default);
        Assert.Equal(2, (await balanced.Catalog.RefreshAsync(default)).FindCollection("default", "a")!.Replicas);
        await balanced.Role.ExecuteAsync(new LoadCollection("default", "a") { Replicas = 1 }, default);
        Assert.Equal(1, (await balanced.Catalog.RefreshAsync(default)).FindCollection("default", "a")!.Replicas);
        await balanced.Role.ExecuteAsync(new ReleaseCollection("default", "a"), default);
        Assert.Equal(0, (await balanced.UntilAsync(v => v.Replicas.IsEmpty)).FindCollection("default", "a")!.Replicas);
    }
}
