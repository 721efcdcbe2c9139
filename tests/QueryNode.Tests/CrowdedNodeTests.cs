using System.Collections.Concurrent;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.QueryNode.Channels;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>A query node at its memory limit requests seals, and then the reassignment of its shards (Q8, Q9).</summary>
public sealed class CrowdedNodeTests : IDisposable
{
    private const int CaughtUp = 6001;
    private const int Failed = 6002;
    private const int Crowded = 6020;
    private const long Self = 7;
    private MemoryQuota _budget = null!;
    private readonly ManualTime _time = new() { Jumps = true };
    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentQueue<VChannel> _seals = new();
    private bool _rejectsSeals;

    public void Dispose()
    {
        _stop.Cancel();
        _stop.Dispose();
    }

    [Theory]
    [InlineData(ReplicaState.Ready, 1)]
    [InlineData(ReplicaState.Loading, 0)] // Not reported as Full: it may have become ready since this view (Q9).
    public async Task Shard_with_the_most_fresh_rows_goes_when_another_waits_for_room_at_two_looks_in_a_row(ReplicaState small, int gone)
    {
        await using var world = await World.StartAsync(shards: 3, run: false);
        world.Insert(1, [1], shard: 0, segment: 1);
        world.Insert(2, [.. Enumerable.Range(2, 50)], shard: 1, segment: 2);
        world.Insert(3, [.. Enumerable.Range(100, 100)], shard: 2, segment: 3);
        world.Tick(4);
        await RunAsync(world, new QueryNodeOptions(),
            new ShardReplica(Self, small), new ShardReplica(Self, ReplicaState.Ready), new ShardReplica(Self, ReplicaState.Leaving));
        await world.Journal.WaitAsync(CaughtUp, 3);

        await LookAsync();
        await LookAsync();
        Assert.Empty(world.Coordinator.Commits);
        var waits = _budget.ReserveAsync(_budget.BytesMax, _stop.Token).AsTask();
        await LookAsync();
        Assert.Empty(world.Coordinator.Commits);
        await LookAsync();
        Assert.Equal([new ReportReplica(world.Channels[gone], Term.None, Self, ReplicaState.Crowded)], world.Coordinator.Commits);
        await LookAsync(); // What goes gives its bytes back first.
        Assert.Single(world.Coordinator.Commits);
        Assert.False(waits.IsCompleted);
    }

    [Fact]
    public async Task Full_node_has_its_largest_shards_sealed_once_each()
    {
        await using var world = await World.StartAsync(shards: 4, run: false);
        world.Insert(1, [.. Enumerable.Range(0, 200)], shard: 0, segment: 1);
        world.Insert(2, [.. Enumerable.Range(1000, 300)], shard: 1, segment: 2);
        world.Insert(3, [.. Enumerable.Range(2000, 400)], shard: 2, segment: 3);
        world.Tick(4);
        await RunAsync(world, new QueryNodeOptions(), [.. world.Channels.Select(_ => new ShardReplica(Self, ReplicaState.Ready))]);
        await world.Journal.WaitAsync(CaughtUp, 4);
        Assert.Empty(await SealsOfNextLookAsync());

        var waits = _budget.ReserveAsync(_budget.BytesMax, _stop.Token).AsTask();
        _rejectsSeals = true;
        Assert.Equal([2, 1], await SealsOfNextLookAsync());
        _rejectsSeals = false;
        Assert.Equal([2, 1], await SealsOfNextLookAsync());
        Assert.Equal([0], await SealsOfNextLookAsync());
        Assert.Empty(await SealsOfNextLookAsync());
        Assert.False(waits.IsCompleted);

        async Task<List<int>> SealsOfNextLookAsync()
        {
            _seals.Clear();
            await LookAsync();
            return [.. _seals.Select(shard => world.Channels.IndexOf(shard))];
        }
    }

    [Fact]
    public async Task Node_without_others_warns_once_until_it_has_had_room_again()
    {
        await using var world = await World.StartAsync(run: false);
        world.Insert(1, [1, 2, 3]);
        world.Tick(2);
        await RunAsync(world, new QueryNodeOptions(), new ShardReplica(Self, ReplicaState.Ready));
        await world.Journal.WaitAsync(CaughtUp);
        for (var times = 1; times <= 2; times++)
        {
            var held = _budget.Charge(_budget.BytesMax);
            var waits = _budget.ReserveAsync(1, _stop.Token).AsTask();
            await LookAsync(6);
            Assert.Equal(3 * times, world.Coordinator.Commits.Count); // Another node may have come.
            Assert.Equal(times, world.Journal.Count(Crowded));
            held.Dispose();
            using var granted = await waits;
            await LookAsync(1);
        }
    }

    [Fact]
    public async Task Shard_that_was_ready_goes_when_its_files_find_no_room_any_more()
    {
        await using var world = await World.StartAsync(run: false);
        world.Insert(1, [1, 2, 3]);
        await world.FlushAsync(1);
        await RunAsync(world, new QueryNodeOptions { SealedBytesMax = 1 }, new ShardReplica(Self, ReplicaState.Ready));
        await world.Journal.WaitAsync(Failed);
        await LookAsync();
        Assert.Empty(world.Coordinator.Commits); // a release may make room
        world.Time.Advance(TimeSpan.FromSeconds(10));
        await LookAsync();
        Assert.Equal([new ReportReplica(world.Channels[0], Term.None, Self, ReplicaState.Full)], world.Coordinator.Commits);
    }

    /// <summary>Every shard runs here, and is assigned as given.</summary>
    private async Task RunAsync(World world, QueryNodeOptions options, params ShardReplica[] replicas)
    {
        foreach (var (channel, replica) in world.Channels.Zip(replicas))
        {
            await world.PutAsync(CatalogKeys.Replicas(channel), CatalogCodec.Encode(new ShardReplicas(channel, [replica])));
        }

        var parts = BareShard.PartsOf(options, world);
        _budget = parts.Growing;
        var shards = parts.RunShards(world, Self);
        _stop.Token.Register(() => _ = shards.StopAllAsync());
        var seals = new SealRequests(shards, SealAsync, world.Journal);
        _ = new ReplicaReporter(Self, world.Catalog, world.Coordinator, shards, parts, seals, _time, world.Journal)
            .ReportShortagesAsync(_stop.Token);
    }

    private ValueTask SealAsync(VChannel shard, CancellationToken ct)
    {
        _seals.Enqueue(shard);
        return _rejectsSeals ? throw MiniMilvusException.Unavailable("the log has no owner") : default;
    }

    private async Task LookAsync(int times = 1)
    {
        var interval = new QueryNodeOptions().ReportInterval;
        for (var i = 0; i < times; i++)
        {
            await _time.ArmedAsync(interval);
            _time.Advance(interval);
            await _time.ArmedAsync(interval);
        }
    }
}
