using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Schema;
using MiniMilvus.DataNode.Tests.Support;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.DataNode.Tests;

public sealed class ManyCollectionsTests
{
    /// <summary>S16.</summary>
    [Fact]
    public async Task Idle_shards_follow_the_log_without_a_record_or_a_commit()
    {
        await using var world = new World();
        await using var node = world.Start();
        var (busy, idle) = (await world.CreateCollectionAsync(1), await CreateAsync(world, 90));
        await world.UntilAsync(s => s.CheckpointOf(idle[^1])?.Position == world.Log.End && s.StoredCheckpoints.IsEmpty);
        await node.Role.DrainAsync(World.PChannel, world.Log.LastTick, default);
        var commits = (await world.Coordinator.AppliedAsync()).Count;

        var (segment, start) = (await world.CreateSegmentAsync(busy), world.Log.Messages[^1].Position);
        world.Log.Append(busy, World.Insert(busy, segment, 1, 2));
        var held = await world.UntilAsync(s => s.CheckpointOf(idle[0])!.Position == world.Log.End);
        Assert.Equal((busy, start), Assert.Single(held.StoredCheckpoints.Values.Select(c => (c.Channel, c.Position))));

        await world.ManualFlushAsync(busy, segment);
        await world.UntilAsync(s => s.StoredCheckpoints.IsEmpty);
        await node.Role.DrainAsync(World.PChannel, world.Log.LastTick, default);
        var named = (await world.Coordinator.AppliedAsync()).Skip(commits).OfType<AdvanceLogCheckpoint>()
            .SelectMany(c => c.Held.Select(h => h.Channel).Concat(c.Released));
        Assert.Equal([busy], named.Distinct());
    }

    /// <summary>S3: the log may get no further message that would start another commit.</summary>
    [Fact]
    public async Task Checkpoint_of_the_log_advances_before_the_catalog_view_shows_its_first_commit()
    {
        await using var world = new World();
        var (idle, dropped) = (await world.CreateCollectionAsync(1), await world.CreateCollectionAsync(2));
        var commits = 0;
        await using var node = world.Start((operation, _) =>
        {
            if (operation == $"commit {nameof(AdvanceLogCheckpoint)}" && ++commits == 1)
            {
                world.ViewStore.Delay();
            }

            return Fault.None;
        });
        await node.Role.DrainAsync(World.PChannel, world.Log.LastTick, default);

        await node.Role.DrainAsync(World.PChannel, world.Log.Append(dropped, new DropCollectionBody(dropped.Collection)), default);

        Assert.Equal(world.Log.End, (await world.View.RefreshAsync(default)).CheckpointOf(idle)!.Position);
    }

    /// <summary>S16: the shard may have another segment in the part of the log that the replay has not reached.</summary>
    [Fact]
    public async Task Replay_does_not_release_a_shard_before_it_has_reached_the_checkpoint_of_the_log()
    {
        await using var world = new World();
        var shard = await world.CreateCollectionAsync(1);
        var first = await world.CreateSegmentAsync(shard);
        world.Log.Append(shard, World.Insert(shard, first, 1));
        var sealedAt = world.Log.End;
        world.Log.Append(shard, World.Flush(shard, first));
        await PutLogCheckpointAsync(world, shard, heldAt: world.Log.Messages[1].Position, new LogPosition(9, 0));

        await using var node = world.Start();
        var replayed = await world.UntilAsync(s => s.CheckpointOf(shard)!.Position > sealedAt);

        Assert.Equal((world.Log.End, false), (replayed.CheckpointOf(shard)!.Position, replayed.CheckpointOf(shard)!.FollowsLog));
    }

    /// <summary>Releases up to 0.5.0 stored a checkpoint for every shard, and none for the log.</summary>
    [Fact]
    public async Task Stored_checkpoints_of_idle_shards_are_replaced_by_that_of_the_log()
    {
        await using var world = new World();
        var shards = await CreateAsync(world, 3);
        foreach (var shard in shards)
        {
            var checkpoint = new ChannelCheckpoint(shard, world.Log.End, world.Log.LastTick, default);
            await world.Coordinator.PutAsync(CatalogKeys.Checkpoint(shard), CatalogCodec.Encode(checkpoint));
        }

        await using var node = world.Start();
        await FlushAsync(world, shards[0]);

        var after = await world.UntilAsync(s => s.StoredCheckpoints.IsEmpty && s.CheckpointOf(shards[1])!.Position == world.Log.End);
        await Truth.CheckAsync(world, after);
    }

    [Fact]
    public async Task Small_segment_is_one_object_and_gets_no_index()
    {
        await using var world = new World();
        world.Options = world.Options with { SmallSegmentRows = 10 };
        await using var node = world.Start();
        var index = new IndexRecord { Id = 9, Name = "v", Field = FakeLog.Vector, IndexType = "HNSW", Metric = MetricType.L2 };
        var shard = await world.CreateCollectionAsync(1, index);

        var (small, large) = (await FlushAsync(world, shard, rows: 9), await FlushAsync(world, shard, rows: 10));
        var indexed = await world.UntilAsync(s => !s.FindSegment(shard.Collection, large.Id)!.Indexes.IsEmpty);

        Assert.Empty(indexed.FindSegment(shard.Collection, small.Id)!.Indexes);
        var folder = small.ManifestPath[..(small.ManifestPath.LastIndexOf('/') + 1)];
        Assert.Equal(small.ManifestPath, Assert.Single(await world.Objects.ListAsync(folder, default).ToListAsync()).Key);
        await Truth.CheckAsync(world, indexed);
    }

    [Fact]
    public async Task Scans_for_garbage_list_no_idle_collection()
    {
        await using var world = new World();
        world.Options = world.Options with { GarbageInterval = TimeSpan.FromHours(1) };
        await using var node = world.Start();
        var shards = await CreateAsync(world, 50);
        await FlushAsync(world, shards[0]);
        await node.Role.CollectGarbageAsync(isFullScan: true, default);
        Assert.Equal(["segments/", "deletes/"], node.Life.Listed);

        node.Life.Listed.Clear();
        await FlushAsync(world, shards[1]);
        await node.Role.CollectGarbageAsync(isFullScan: true, default);

        Assert.Equal(["segments/101/", "deletes/101/"], node.Life.Listed);
    }

    [Fact]
    public async Task Memory_pressure_seals_many_small_segments_at_once()
    {
        await using var world = new World();
        world.Options = world.Options with { SealPressureBytes = 20_000, CheckpointInterval = TimeSpan.FromHours(1) };
        var (asked, half) = (0, new TaskCompletionSource());
        world.OnSeal = (_, _) =>
        {
            _ = Interlocked.Increment(ref asked) == 10 && half.TrySetResult();
            return default;
        };
        foreach (var shard in await CreateAsync(world, 100))
        {
            world.Log.Append(shard, World.Insert(shard, await world.CreateSegmentAsync(shard), 1, 2, 3, 4, 5, 6, 7, 8, 9, 10));
        }

        await using var node = world.Start();

        Assert.Same(half.Task, await Task.WhenAny(half.Task, Task.Delay(TimeSpan.FromSeconds(20))));
    }

    /// <summary>A read for each evicted segment would deliver the log more than fifty times.</summary>
    [Theory, InlineData(120, 1), InlineData(120, 4), InlineData(240, 4)]
    [Trait("Speed", "Slow")]
    public async Task Passes_over_the_log_do_not_grow_with_the_number_of_evicted_segments(int shards, int insertsEach)
    {
        const int RowBytes = 40;
        await using var world = new World();
        world.Options = world.Options with { BufferBytesMax = shards * insertsEach * RowBytes / 4, SealPressureBytes = long.MaxValue };
        var segments = new List<(VChannel Shard, SegmentId Id)>();
        foreach (var shard in await CreateAsync(world, shards))
        {
            segments.Add((shard, await world.CreateSegmentAsync(shard)));
        }

        for (var key = 0; key < insertsEach; key++)
        {
            segments.ForEach(segment => world.Log.Append(segment.Shard, World.Insert(segment.Shard, segment.Id, key)));
        }

        await using var node = world.Start();
        var (allSealed, other) = (new TaskCompletionSource(), await world.CreateCollectionAsync(1));
        node.Life.Hold = what => what.StartsWith("put", StringComparison.Ordinal) ? allSealed.Task : Task.CompletedTask;
        segments.ForEach(segment => world.Log.Append(segment.Shard, World.Flush(segment.Shard, segment.Id)));
        await world.ManualFlushAsync(other);
        allSealed.SetResult();
        var flushed = await world.UntilAsync(
            s => segments.TrueForAll(segment => s.FindSegment(segment.Shard.Collection, segment.Id)?.State == SegmentState.Flushed));

        await Truth.CheckAsync(world, flushed);
        Assert.InRange(world.Log.Given, world.Log.Messages.Count + 1, 20 * world.Log.Messages.Count);
    }

    private static async Task PutLogCheckpointAsync(World world, VChannel shard, LogPosition heldAt, LogPosition log)
    {
        await world.Coordinator.PutAsync(
            CatalogKeys.Checkpoint(shard), CatalogCodec.Encode(new ChannelCheckpoint(shard, heldAt, default, default)));
        await world.Coordinator.PutAsync(
            CatalogKeys.LogCheckpoint(World.PChannel), CatalogCodec.Encode(new LogCheckpoint(World.PChannel, log, default, default, 1)));
        await world.View.RefreshAsync(default);
    }

    private static async Task<List<VChannel>> CreateAsync(World world, int count) =>
        await AsyncEnumerable.Range(100, count).Select(async (int id, CancellationToken _) => await world.CreateCollectionAsync(id))
            .ToListAsync();

    private static async Task<SegmentRecord> FlushAsync(World world, VChannel shard, int rows = 1)
    {
        var segment = await world.CreateSegmentAsync(shard);
        world.Log.Append(shard, World.Insert(shard, segment, [.. Enumerable.Range(0, rows).Select(i => (100 * segment.Value) + i)]));
        await world.ManualFlushAsync(shard, segment);
        return world.View.Current.FindSegment(shard.Collection, segment)!;
    }
}
