using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.QueryNode.Tests.Cold;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.QueryNode.Tests.Dispatch;

public sealed class ClosedShardTests
{
    private const int CaughtUp = 6001, Stopped = 6009;
    private static readonly QueryNodeOptions s_many = new() { ShardsKeptOpen = 0, ShardIdleTimeout = TimeSpan.FromMinutes(5) };

    [Fact]
    public async Task Flushed_shards_stay_closed_until_they_are_read_but_count_as_loaded()
    {
        await using var world = await FlushedAsync(s_many);

        var status = await world.Node.GetLoadStatusAsync(World.Collection, default);
        Assert.Equal([(1L, 0L), (1L, 0L)], status.Segments.Select(s => (s.Rows, s.Bytes)));
        Assert.True(world.Node.IsSettled(World.Collection));
        Assert.Equal((0, 0), (world.Log.Readers, world.Files.Opened));

        Assert.Equal([0, 1], (await world.KeysAsync(20)).Order());
    }

    [Fact]
    public async Task Idle_shard_closes_unless_it_has_unflushed_rows_and_opens_for_its_next_write()
    {
        await using var world = await FlushedAsync(s_many);
        await world.KeysAsync(20);
        world.Insert(21, [2], shard: 0, segment: 3);
        Assert.Equal(3, (await world.KeysAsync(21)).Count);

        await AdvanceUntilStoppedAsync(world, 1);
        Assert.Equal(
            [$"{world.Channels[1]}: shard released"], world.Journal.Lines.Where(l => l.EndsWith("released", StringComparison.Ordinal)));

        world.Delete(22, [1], shard: 1);
        world.Tick(23); // If the old runner is still exiting, the new one starts its own read, which needs a tick to catch up.
        await world.Journal.WaitAsync(CaughtUp, 3);
        Assert.Equal([0, 2], (await world.KeysAsync(22)).Order());
    }

    [Fact]
    public async Task Write_opens_a_closed_shard_without_another_read_of_the_log()
    {
        await using var world = await FlushedAsync(s_many);
        await world.KeysAsync(20, change: r => r with { Channels = [world.Channels[0]] });

        world.Delete(22, [1], shard: 1);

        await world.Journal.WaitAsync(CaughtUp, 2);
        Assert.Equal([0], await world.KeysAsync(22));
        Assert.Equal(1, world.Log.Readers);
    }

    [Fact]
    public async Task Node_with_few_shards_opens_them_at_its_start_and_keeps_them_open()
    {
        await using var world = await FlushedAsync(new QueryNodeOptions());
        await world.Journal.WaitAsync(CaughtUp, 2);

        world.Time.Advance(TimeSpan.FromDays(1));
        await world.PutAsync(world.Record);

        Assert.Equal([0, 1], (await world.KeysAsync(20)).Order());
        Assert.Equal(0, world.Journal.Count(Stopped));
    }

    /// <summary>S3, S16.</summary>
    [Fact]
    public async Task Open_shard_that_follows_the_log_does_not_hold_it_back()
    {
        await using var world = await FlushedAsync(new QueryNodeOptions());
        await world.Journal.WaitAsync(CaughtUp, 2);
        world.Log.Append(new VChannel("p_6v0"), world.Base + 30, new Core.Messages.ManualFlushBody(new CollectionId(6), []));
        await world.KeysAsync(30);
        await CheckpointLogAsync(world, 30);

        await world.UntilReportedAsync(world.Log.End);

        Assert.Equal(world.Log.End, world.Catalog.Current.CheckpointOf(world.Channels[0])!.Position);
    }

    /// <summary>Q18.</summary>
    [Fact]
    public async Task Waiting_read_holds_its_shard()
    {
        await using var world = await FlushedAsync(s_many with { GuaranteeTimeout = TimeSpan.FromDays(40) });
        await world.KeysAsync(20);
        var waiting = world.KeysAsync(30, change: r => r with { Channels = [world.Channels[0]] });

        await AdvanceUntilStoppedAsync(world, 1);
        world.Tick(30);

        Assert.Equal([0], await waiting);
        await AdvanceUntilStoppedAsync(world, 2);
    }

    [Fact]
    public async Task Held_shard_closes_only_after_its_release()
    {
        await using var world = await World.StartAsync(run: false);
        world.Tick(1);
        var shards = BareShard.PartsOf(new QueryNodeOptions(), world).RunShards(world, node: 7);
        var runner = Assert.Single(shards.All);
        await LazyNode.UntilAsync(() => runner.IsIdle);

        Assert.True(runner.TryHold());
        Assert.False(runner.TryClose());
        runner.Release();
        await LazyNode.UntilAsync(runner.TryClose);
        await shards.StopAllAsync();
    }

    [Fact]
    public async Task Shard_with_a_segment_that_never_got_a_row_closes_and_stays_loaded()
    {
        await using var world = await FlushedAsync(s_many);
        var orphan = world.Catalog.Current.FindSegment(World.Collection, new(1))! with { Id = new(9), State = SegmentState.Growing };
        await world.PutAsync(CatalogKeys.Segment(World.Collection, orphan.Id), CatalogCodec.Encode(orphan));

        await AdvanceUntilStoppedAsync(world, 1);

        var status = await world.Node.GetLoadStatusAsync(World.Collection, default);
        Assert.Equal((100, 2), (status.ProgressPercent, status.Segments.Length));
    }

    [Fact]
    public async Task Closed_shard_follows_the_checkpoint_and_opens_without_a_report()
    {
        await using var world = await FlushedAsync(s_many);
        world.Log.Append(new VChannel("p_6v0"), world.Base + 30, new Core.Messages.ManualFlushBody(new CollectionId(6), []));
        await CheckpointLogAsync(world, 30);
        world.Tick(31);
        await world.UntilReportedAsync(world.Log.End);
        var reports = world.Coordinator.Reports.Count;

        Assert.Equal([0, 1], (await world.KeysAsync(31)).Order());
        Assert.Equal(reports, world.Coordinator.Reports.Count);
    }

    [Fact]
    public async Task Count_loads_no_segment_and_is_exact_with_deletes()
    {
        await using var world = await FlushedAsync(s_many);
        Assert.Equal(2, (await world.RetrieveAsync(20, change: r => r with { CountOnly = true })).Count);
        world.Delete(21, [1], shard: 1);

        Assert.Equal(1, (await world.RetrieveAsync(21, change: r => r with { CountOnly = true })).Count);
        Assert.Equal((0, 0), (world.Files.Opened, world.Node.SealedBytes));
    }

    [Fact]
    public async Task Figures_open_no_shard_and_mark_cold_rows_with_deletes_as_an_estimate()
    {
        await using var world = await FlushedAsync(s_many);
        Assert.Empty(world.Node.CountOpenShards());
        Assert.Empty(world.Node.CountOpenShards(World.Collection));
        Assert.Equal((0, 0), (world.Log.Readers, world.Files.Opened));

        await world.RetrieveAsync(20, change: r => r with { CountOnly = true });
        world.Delete(21, [1], shard: 1);
        await world.RetrieveAsync(21, change: r => r with { CountOnly = true });

        var shards = world.Node.CountOpenShards().ToDictionary(s => s.Shard);
        Assert.Equal([(1L, false), (1L, true)], world.Channels.Select(c => (shards[c].Rows, shards[c].IsEstimate)));
    }

    private static Task AdvanceUntilStoppedAsync(World world, int shards) => LazyNode.UntilAsync(() =>
    {
        world.Time.Advance(s_many.ShardIdleTimeout);
        return world.Journal.Count(Stopped) >= shards;
    });

    private static async Task<World> FlushedAsync(QueryNodeOptions options)
    {
        var world = await World.StartAsync(shards: 2, options, run: false, loadWait: TimeSpan.FromSeconds(30));
        for (var shard = 0; shard < 2; shard++)
        {
            world.Insert(10 + (ulong)shard, [shard], shard, segment: 1 + shard);
            await world.FlushAsync(1 + shard, shard);
        }

        await CheckpointLogAsync(world, 11);
        world.Tick(20);
        world.Run();
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(20));
        while ((await world.Node.GetLoadStatusAsync(World.Collection, default)).ProgressPercent < 100)
        {
            await Task.Delay(1, limit.Token);
        }

        return world;
    }

    private static Task CheckpointLogAsync(World world, ulong tick)
    {
        var checkpoint = new LogCheckpoint(world.Channels[0].PChannel, world.Log.End, new Timestamp(world.Base + tick), new Term(1), 1);
        return world.PutAsync(CatalogKeys.LogCheckpoint(checkpoint.Channel), CatalogCodec.Encode(checkpoint));
    }
}
