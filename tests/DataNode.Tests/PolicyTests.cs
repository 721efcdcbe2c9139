using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.DataNode.Channels;
using MiniMilvus.DataNode.Checkpoints;
using MiniMilvus.DataNode.Flush;
using MiniMilvus.DataNode.Tests.Support;

namespace MiniMilvus.DataNode.Tests;

public sealed class PolicyTests
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    [Fact]
    public async Task Old_growing_segment_is_asked_to_seal_until_it_does()
    {
        var time = new ManualTime();
        await using var world = new World(time);
        world.Options = new DataNodeOptions { PChannels = [World.PChannel], SealAgeMax = 10 * Minute, SealIdle = TimeSpan.Zero };
        var asked = System.Threading.Channels.Channel.CreateUnbounded<VChannel>();
        world.OnSeal = (channel, _) => asked.Writer.WriteAsync(channel);
        await using var node = world.Start();
        var shard = await world.CreateCollectionAsync(10);
        var segment = await world.CreateSegmentAsync(shard);
        var end = world.Log.Messages[^1].Position;
        await world.UntilAsync(s => s.CheckpointOf(shard) is not null);
        world.Log.Append(shard, World.Insert(shard, segment, 1));

        await time.DueWithinAsync(TimeSpan.FromSeconds(1));
        time.Advance(TimeSpan.FromSeconds(1));
        await world.UntilAsync(s => s.CheckpointOf(shard)?.Position == end);
        Assert.Equal(shard, await AskedAsync());
        Assert.Equal(shard, await AskedAsync());

        // There are other timers, and no order among them: a minute passes, again and again, until it is asked.
        async Task<VChannel> AskedAsync()
        {
            for (var next = asked.Reader.ReadAsync(Timeout()).AsTask(); ; time.Advance(Minute))
            {
                if (await Task.WhenAny(next, Task.Delay(5)) == next)
                {
                    return await next;
                }
            }
        }
    }

    [Fact]
    public async Task Replayed_rows_and_deletes_keep_their_age()
    {
        await using var world = new World();
        var shard = await world.CreateCollectionAsync(10);
        world.Log.Append(shard, World.Insert(shard, await world.CreateSegmentAsync(shard), 1));
        world.Log.Append(shard, World.Delete(shard, 1));
        world.Log.Pass(20 * Minute);
        world.Log.Append(shard, World.Delete(shard, 2));
        var asked = System.Threading.Channels.Channel.CreateUnbounded<VChannel>();
        world.OnSeal = (channel, _) => asked.Writer.WriteAsync(channel);

        await using var node = world.Start();

        Assert.Equal(shard, await asked.Reader.ReadAsync(Timeout()));
        await world.UntilAsync(s => !s.DeleteFilesOf(shard).IsEmpty);
    }

    [Fact]
    public async Task Sweep_delay_may_exceed_the_longest_timer()
    {
        await using var world = new World();
        world.Options = world.Options with { CheckpointInterval = TimeSpan.FromDays(365) };
        await using var node = world.Start();
        var shard = await world.CreateCollectionAsync(10);
        var segment = await world.CreateSegmentAsync(shard);
        world.Log.Append(shard, World.Insert(shard, segment, 1));
        await world.ManualFlushAsync(shard, segment);
        var flushed = await world.UntilAsync(s => s.FindSegment(shard.Collection, segment)?.State == SegmentState.Flushed);
        Assert.Equal(1, flushed.FindSegment(shard.Collection, segment)!.Rows);
    }

    /// <summary>Each request seals whatever grows at the end of the log: more of them would make small segments there.</summary>
    [Fact]
    public async Task Shard_is_asked_to_seal_once_for_all_its_growing_segments()
    {
        await using var world = new World();
        world.Options = world.Options with { SealAgeMax = TimeSpan.FromMilliseconds(1), SealIdle = TimeSpan.Zero };
        var (shard, other) = (await world.CreateCollectionAsync(10), await world.CreateCollectionAsync(20));
        await world.CreateSegmentAsync(shard);
        await world.CreateSegmentAsync(shard);
        var asked = 0;
        var first = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        world.OnSeal = (channel, _) =>
        {
            if (channel == shard)
            {
                asked++;
                first.TrySetResult();
            }

            return default;
        };
        await using var node = world.Start();
        await first.Task.WaitAsync(Timeout());
        for (var i = 0; i < 50; i++)
        {
            await world.ManualFlushAsync(other); // each takes a look at all shards
        }

        Assert.Equal(1, asked);
    }

    /// <summary>Memory may be short for long, because of what is loaded: to seal small segments gives next to nothing back.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Small_segments_are_not_sealed_one_after_the_other_while_memory_is_short(bool isCleanInBetween)
    {
        await using var world = new World { Memory = new MemoryBudget(100, () => 80) };
        world.Options = world.Options with { SealRequestInterval = 5 * Minute };
        var (shard, other) = (await world.CreateCollectionAsync(10), await world.CreateCollectionAsync(20));
        var first = await world.CreateSegmentAsync(shard);
        world.Log.Append(shard, World.Insert(shard, first, 1));
        var asked = System.Threading.Channels.Channel.CreateUnbounded<VChannel>();
        world.OnSeal = (channel, _) => asked.Writer.WriteAsync(channel);
        await using var node = world.Start();
        Assert.Equal(shard, await AskedAsync());
        if (isCleanInBetween)
        {
            await world.ManualFlushAsync(shard, first);
            await world.ManualFlushAsync(other); // By the next checkpoint, the node has forgotten the clean shard.
        }

        world.Log.Append(shard, World.Insert(shard, await world.CreateSegmentAsync(shard), 2));
        if (!isCleanInBetween)
        {
            world.Log.Append(shard, World.Flush(shard, first));
        }

        for (var i = 0; i < 50; i++)
        {
            await world.ManualFlushAsync(other);
        }

        Assert.Equal(0, asked.Reader.Count);
        world.Log.Pass(6 * Minute);
        Assert.Equal(shard, await AskedAsync());

        async Task<VChannel> AskedAsync()
        {
            var next = asked.Reader.ReadAsync(Timeout()).AsTask();
            while (!next.IsCompleted)
            {
                await world.ManualFlushAsync(other);
            }

            return await next;
        }
    }

    [Theory]
    [InlineData(10, true)]
    [InlineData(0, false)]
    public void Idle_growing_segment_is_sealed_early_unless_disabled(int idleMinutes, bool isSealed)
    {
        var time = new ManualTime();
        var policy = new SealPolicy(new DataNodeOptions { SealIdle = idleMinutes * Minute }, time);
        using var buffer = new WriteBuffer(new SegmentId(1), new CollectionId(10), new PartitionId(2), 1, default, time.GetTimestamp(), 0,
            new(), MemoryBudget.Unbounded.Charge());
        time.Advance(9 * Minute);
        Assert.Null(policy.SealReason(buffer, 0, time.GetTimestamp()));
        var insert = (InsertBody)World.Insert(VChannel.Of(World.PChannel, buffer.Collection, 0), buffer.Segment, 1);
        buffer.Add(insert.Rows, default, default, time.GetTimestamp());
        Assert.Equal(isSealed ? 10 * Minute : 51 * Minute, policy.TimeUntilNextCheck(buffer, time.GetTimestamp()));
        time.Advance(9 * Minute);
        Assert.Null(policy.SealReason(buffer, 0, time.GetTimestamp()));
        time.Advance(Minute);
        Assert.Equal(isSealed ? "idle" : null, policy.SealReason(buffer, 0, time.GetTimestamp()));
        time.Advance(41 * Minute);
        Assert.Equal("age", policy.SealReason(buffer, 0, time.GetTimestamp()));
    }

    /// <summary>S3: an old, small segment holds the log of its whole pchannel.</summary>
    [Fact]
    public async Task Growing_segment_that_holds_back_the_log_is_sealed_however_small()
    {
        await using var world = new World();
        world.Options = world.Options with { SealBacklogBytes = 4096 };
        var asked = System.Threading.Channels.Channel.CreateUnbounded<VChannel>();
        world.OnSeal = (channel, _) => asked.Writer.WriteAsync(channel);
        await using var node = world.Start();
        var (small, large) = (await world.CreateCollectionAsync(10), await world.CreateCollectionAsync(20));
        var held = await world.CreateSegmentAsync(small);
        world.Log.Append(small, World.Insert(small, held, 1));
        for (var i = 0; i < 20; i++)
        {
            // Others fill the log, and seal their segments at once.
            var segment = await world.CreateSegmentAsync(large);
            world.Log.Append(large, World.Insert(large, segment, [.. Enumerable.Range(i * 10, 10).Select(k => (long)k)]));
            world.Log.Append(large, World.Flush(large, segment));
        }

        Assert.True(await asked.Reader.ReadAllAsync(Timeout()).ContainsAsync(small));
    }

    [Fact]
    public async Task Idle_shards_checkpoint_advances_with_its_pchannel()
    {
        await using var world = new World();
        await using var node = world.Start();
        var idle = await world.CreateCollectionAsync(10);
        var busy = await world.CreateCollectionAsync(20);
        var segment = await world.CreateSegmentAsync(busy);
        world.Log.Append(busy, World.Insert(busy, segment, 1, 2));
        await world.ManualFlushAsync(busy, segment);
        var end = world.Log.End;

        await world.UntilAsync(s => s.CheckpointOf(idle)?.Position == end && s.CheckpointOf(busy)?.Position == end);
    }

    [Fact]
    public async Task Ticks_alone_write_nothing()
    {
        await using var world = new World();
        await using var node = world.Start();
        var shard = await world.CreateCollectionAsync(10);
        await world.ManualFlushAsync(shard);
        await world.UntilAsync(s => s.CheckpointOf(shard)!.Position == world.Log.End);
        var commits = (await world.Coordinator.AppliedAsync()).Count;

        for (var i = 0; i < 100; i++)
        {
            world.Log.PublishTick();
        }

        // The next message shows that the ticks were consumed.
        var tick = world.Log.Append(shard, new ManualFlushBody(new CollectionId(10), []));
        await world.UntilAsync(s => World.IsFlushed(s, shard, tick));
        Assert.Equal(commits + 1, (await world.Coordinator.AppliedAsync()).Count);
    }

    [Fact]
    public async Task Deletes_are_written_to_a_file_when_there_are_many()
    {
        await using var world = new World();
        world.Options = world.Options with { DeleteCountMax = 10 };
        await using var node = world.Start();
        var shard = await world.CreateCollectionAsync(10);
        for (var i = 0; i < 25; i++)
        {
            world.Log.Append(shard, World.Delete(shard, i));
        }

        await world.UntilAsync(s => s.DeleteFilesOf(shard).Values.Sum(f => f.Deletes) >= 20);
        await Truth.CheckAsync(world, world.View.Current);
        await world.ManualFlushAsync(shard);
        Assert.Equal(25, world.View.Current.DeleteFilesOf(shard).Values.Sum(f => f.Deletes));
    }

    [Fact]
    public void Read_progress_stays_before_a_transaction_until_a_later_message()
    {
        var progress = new ReadProgress(default);
        progress.Advance(LogEvent.Of(Message(5, 10)));
        Assert.Equal(new ResumePoint(new LogPosition(0, 6), new Timestamp(10)), progress.Point);

        progress.Advance(LogEvent.Of(Message(7, 12, transaction: 11, resume: 6, commit: 14)));
        progress.Advance(LogEvent.Of(Message(8, 13, transaction: 11, resume: 6, commit: 14)));
        Assert.Equal(new ResumePoint(new LogPosition(0, 6), new Timestamp(10)), progress.Point);

        progress.Advance(LogEvent.Of(new TimeTick(new Term(1), new Timestamp(20), new LogPosition(0, 9))));
        Assert.Equal(new ResumePoint(new LogPosition(0, 6), new Timestamp(20)), progress.Point);

        progress.Advance(LogEvent.Of(Message(10, 30)));
        Assert.Equal(new ResumePoint(new LogPosition(0, 11), new Timestamp(30)), progress.Point);
    }

    [Fact]
    public void Columns_of_every_type_are_joined_with_their_nulls()
    {
        var field = new FieldId(7);
        Check(
            new ScalarColumn<bool>(field, DataType.Bool, new[] { true, false }),
            new ScalarColumn<bool>(field, DataType.Bool, new[] { true }, [false]));
        Check(
            new ScalarColumn<int>(field, DataType.Int8, new[] { 1, 2 }, [true, false]),
            new ScalarColumn<int>(field, DataType.Int8, new[] { 3 }));
        Check(new ScalarColumn<long>(field, DataType.Int64, new[] { 1L, 2 }), new ScalarColumn<long>(field, DataType.Int64, new[] { 3L }));
        Check(
            new ScalarColumn<float>(field, DataType.Float, new[] { 1f, 2 }),
            new ScalarColumn<float>(field, DataType.Float, new[] { 3f }, [false]));
        Check(
            new ScalarColumn<double>(field, DataType.Double, new[] { 1d, 2 }),
            new ScalarColumn<double>(field, DataType.Double, new[] { 3d }));
        Check(new StringColumn(field, new[] { "a", "" }), new StringColumn(field, new[] { "c" }, [false]));
        Check(
            new JsonColumn(field, new ReadOnlyMemory<byte>[] { "{}"u8.ToArray(), "[1]"u8.ToArray() }),
            new JsonColumn(field, new ReadOnlyMemory<byte>[] { "3"u8.ToArray() }));
        Check(new FloatVectorColumn(field, 2, new[] { 1f, 2, 3, 4 }), new FloatVectorColumn(field, 2, new[] { 5f, 6 }));
    }

    private static void Check(Column a, Column b)
    {
        var joined = Columns.Concat([a, b]);
        Assert.Equal(a.Type, joined.Type);
        Assert.Equal(a.Count + b.Count, joined.Count);
        for (var row = 0; row < joined.Count; row++)
        {
            var (from, at) = row < a.Count ? (a, row) : (b, row - a.Count);
            Assert.Equal(from.IsNull(at), joined.IsNull(row));
            Assert.Equal(Encode(from, at), Encode(joined, row));
        }
    }

    private static byte[] Encode(Column column, int row)
    {
        var bytes = new System.Buffers.ArrayBufferWriter<byte>();
        var one = column.Take([row]);
        ColumnCodec.Encode(one, bytes);
        return bytes.WrittenSpan[(ColumnCodec.HeaderBytes + (one.Valid?.Length ?? 0))..].ToArray();
    }

    private static LogMessage Message(long entry, ulong tick, ulong transaction = 0, long? resume = null, ulong? commit = null) => new()
    {
        Term = new Term(1),
        TimeTick = new Timestamp(tick),
        Transaction = new Timestamp(transaction),
        Position = new LogPosition(0, entry),
        ResumePosition = new LogPosition(0, resume ?? entry),
        CommitTick = new Timestamp(commit ?? tick),
        Body = new TimeTickBody(),
    };

    private static CancellationToken Timeout() => new CancellationTokenSource(TimeSpan.FromSeconds(30)).Token;
}
