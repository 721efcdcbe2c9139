using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Time;
using MiniMilvus.QueryNode.Channels;
using MiniMilvus.QueryNode.Dispatch;

namespace MiniMilvus.QueryNode.Tests.Dispatch;

/// <summary>Q16.</summary>
public sealed class SharedReadTests
{
    private const int Shards = 8, CaughtUp = 6001;
    private static readonly TimeSpan s_limit = TimeSpan.FromSeconds(20);
    private static readonly VChannel s_slow = new("p_1v0"), s_fast = new("p_2v0");

    [Fact]
    public async Task Restart_reads_the_log_once_for_all_shards()
    {
        await using var world = await World.StartAsync(Shards, run: false);
        for (var shard = 0; shard < Shards; shard++)
        {
            await world.CheckpointAsync(world.Insert(10 + (ulong)shard, [shard], shard, segment: 1 + shard).Position, tick: 1, shard);
        }

        world.Tick(100);
        world.Run();
        await world.Journal.WaitAsync(CaughtUp, Shards);
        world.Delete(101, [5], shard: 5);

        Assert.Equal([0, 1, 2, 3, 4, 6, 7], (await world.KeysAsync(101)).Order());
        Assert.Equal(1, world.Log.Readers);
    }

    [Fact]
    public async Task Transaction_reaches_its_shard_whole()
    {
        await using var world = await World.ReadyAsync(Shards);
        for (var shard = 0; shard < Shards; shard++)
        {
            var (begin, commit) = (11 + (10 * (ulong)shard), 13 + (10 * (ulong)shard));
            world.Insert(commit, [shard], shard, segment: 1 + shard, begin: begin);
            world.Insert(commit, [100 + shard], shard, segment: 1 + shard, begin: begin + 1);
            world.Tick(commit + 1);
            Assert.Equal(2 * (shard + 1), (await world.KeysAsync(commit)).Count);
        }
    }

    /// <summary>D6, T4, Q1. With a queue of one message, the blocked shard detaches.</summary>
    [Theory, InlineData(500), InlineData(1 << 20)]
    public async Task Blocked_shard_delays_no_other_and_then_misses_nothing(long queuedBytesMax)
    {
        var (log, slowTime, fastTime) = (new FakeLog(), new SafeTime(), new SafeTime());
        var dispatcher = new LogDispatcher(s_slow.PChannel, log, queuedBytesMax, _ => { });
        dispatcher.Pause();
        using var slow = dispatcher.Subscribe(s_slow, log.End, slowTime);
        using var fast = dispatcher.Subscribe(s_fast, log.End, fastTime);
        dispatcher.Resume();
        log.Tick(s_slow.PChannel, 1);
        Assert.Null(await NextAsync(slow));
        Assert.Null(await NextAsync(fast));

        var written = Enumerable.Range(0, 5).Select(i => Write(log, s_slow, 10 + i)).ToList();
        var other = Write(log, s_fast, 20);
        Assert.Equal(other, await NextAsync(fast));
        var idle = NextAsync(fast);
        await fastTime.WaitAsync(new Timestamp(20), default).AsTask().WaitAsync(s_limit);
        Assert.Equal(new Timestamp(1), slowTime.Value);

        foreach (var message in written)
        {
            Assert.Equal(message, await NextAsync(slow));
        }

        var next = NextAsync(slow);
        log.Tick(s_slow.PChannel, 30);
        await slowTime.WaitAsync(new Timestamp(30), default).AsTask().WaitAsync(s_limit);
        await log.ReadsAsync(1);
        Assert.Equal(queuedBytesMax < 1000, log.Readers > 1);
        Assert.Equal((Write(log, s_slow, 31), Write(log, s_fast, 32)), (await next, await idle));
    }

    /// <summary>T4: the running read has skipped a message of the shard, so the shard cannot simply join it.</summary>
    [Fact]
    public async Task Late_shard_reads_the_log_again_only_if_it_has_missed_a_message()
    {
        var (log, from, time) = (new FakeLog(), new LogPosition(1, 0), new SafeTime());
        var dispatcher = new LogDispatcher(s_slow.PChannel, log, 1 << 20, _ => { });
        using var first = dispatcher.Subscribe(s_fast, from, time);
        var missed = Write(log, s_slow, 10);
        log.Tick(s_slow.PChannel, 11);
        Assert.Null(await NextAsync(first));

        using var idle = dispatcher.Subscribe(new VChannel("p_3v0"), from, new SafeTime());
        Assert.Null(await NextAsync(idle));
        Assert.Equal(1, log.Readers);

        using var late = dispatcher.Subscribe(s_slow, from, new SafeTime());
        Assert.Equal(missed, await NextAsync(late));
    }

    /// <summary>Allocations stand for work: offering every waiting feed to the reads at each subscription would be quadratic.</summary>
    [Fact]
    public void Cost_of_a_subscription_does_not_grow_with_the_shards_that_open_together()
    {
        var (log, feeds) = (new FakeLog(), new List<ShardFeed>());
        var dispatcher = new LogDispatcher(s_slow.PChannel, log, 1 << 20, _ => { });
        dispatcher.Pause();

        var (first, second) = (Subscribe(), Subscribe());

        Assert.InRange(second, 0, 2 * first);
        feeds.ForEach(feed => feed.Dispose());

        long Subscribe()
        {
            var before = GC.GetAllocatedBytesForCurrentThread();
            for (var i = 0; i < 500; i++)
            {
                feeds.Add(dispatcher.Subscribe(new VChannel($"p_{feeds.Count}v0"), log.End, new SafeTime()));
            }

            return GC.GetAllocatedBytesForCurrentThread() - before;
        }
    }

    /// <summary>D6.</summary>
    [Fact]
    public async Task Shard_whose_start_is_truncated_fails_alone()
    {
        var log = new FakeLog();
        var (lost, kept) = (Write(log, s_slow, 10), Write(log, s_fast, 11));
        log.TruncatedUntil = kept.Position;
        var dispatcher = new LogDispatcher(s_slow.PChannel, log, 1 << 20, _ => { });
        dispatcher.Pause();
        using var damaged = dispatcher.Subscribe(s_slow, lost.Position, new SafeTime());
        using var sound = dispatcher.Subscribe(s_fast, kept.Position, new SafeTime());
        dispatcher.Resume();

        Assert.Equal(ErrorKind.NotFound, (await Assert.ThrowsAsync<MiniMilvusException>(() => NextAsync(damaged))).Kind);
        Assert.Equal(kept, await NextAsync(sound));
    }

    private static Task<LogMessage?> NextAsync(ShardFeed feed) => feed.NextAsync(default).AsTask().WaitAsync(s_limit);

    private static LogMessage Write(FakeLog log, VChannel shard, int tick) =>
        log.Append(shard, (ulong)tick, new DropPartitionBody(shard.Collection, new PartitionId(tick)));
}
