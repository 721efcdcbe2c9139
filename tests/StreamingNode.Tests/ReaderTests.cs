using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.StreamingNode.Reading;
using MiniMilvus.StreamingNode.Tail;

namespace MiniMilvus.StreamingNode.Tests;

public sealed class ReaderTests
{
    private static LogMessage Message(long entry, ulong tick, MessageBody? body = null, ulong transaction = 0) => new()
    {
        Term = new Term(1), TimeTick = new Timestamp(tick), Channel = OwnerWorld.Channel, Transaction = new Timestamp(transaction),
        Body = body ?? OwnerWorld.Delete(entry), Position = new LogPosition(0, entry),
    };

    private static async Task<List<LogEvent>> TakeAsync(ILogReader reader, LogPosition from, Func<LogEvent, bool> until)
    {
        var events = new List<LogEvent>();
        using var stop = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        await foreach (var e in reader.ReadAsync(OwnerWorld.PChannel, from, stop.Token))
        {
            events.Add(e);
            if (until(e))
            {
                break;
            }
        }

        return events;
    }

    [Fact]
    public async Task Tailing_and_catching_up_readers_see_the_same_messages()
    {
        await using var world = new OwnerWorld { Options = new StreamingNodeOptions { TailBufferBytes = 600 } };
        var owner = await world.OpenAsync();
        var reader = world.Reader(owner);
        var tailing = TakeAsync(
            reader, LogPosition.Beginning, e => e.Message?.Body is InsertBody { Rows: var rows } && rows.KeyAt(0).Number == 1000);
        for (var i = 0; i < 50; i++)
        {
            await owner.AppendAsync(
                OwnerWorld.Channel, i % 5 == 0 ? [OwnerWorld.Delete(i), OwnerWorld.Rows(i, 1)] : [OwnerWorld.Rows(i, 1)], default);
        }

        var end = (await owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(1000, 1)], default)).Tick;
        var caughtUp = await TakeAsync(reader, LogPosition.Beginning, e => e.Message?.CommitTick == end);
        Assert.Equal(Keys(await tailing), Keys(caughtUp));
        Assert.Equal(60 + 1, caughtUp.Count(e => e.Message?.Body is InsertBody or DeleteBody));
        static IEnumerable<(LogPosition, Timestamp)> Keys(List<LogEvent> events) =>
            events.Where(e => e.Message is not null).Select(e => (e.Message!.Position, e.Message.CommitTick));
    }

    /// <summary>A block holds the rows of many collections. Who keeps those of one must not keep it.</summary>
    [Fact]
    public async Task Messages_of_the_stored_log_do_not_lie_in_its_blocks()
    {
        await using var world = new OwnerWorld { Options = new StreamingNodeOptions { TailBufferBytes = 1 } };
        var owner = await world.OpenAsync();
        await owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(7, 1)], default);
        var end = (await owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(8, 1)], default)).Tick;
        world.Log.ReusesBlocks = true;
        var events = await TakeAsync(world.Reader(owner), LogPosition.Beginning, e => e.Message?.CommitTick == end);
        Assert.Equal(7, events.Select(e => e.Message?.Body).OfType<InsertBody>().First().Rows.KeyAt(0).Number);
    }

    [Fact]
    public async Task A_moment_without_the_stored_log_ends_no_read()
    {
        await using var world = new OwnerWorld { Options = new StreamingNodeOptions { TailBufferBytes = 1 } };
        var owner = await world.OpenAsync();
        for (var i = 0; i < 5; i++)
        {
            await owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Delete(i), OwnerWorld.Rows(i, 1)], default);
        }

        world.Log.UnreadableOnce = world.Log.Count / 2;
        var events = await TakeAsync(
            world.Reader(owner), LogPosition.Beginning, e => e.Message?.Body is InsertBody b && b.Rows.KeyAt(0).Number == 4);
        Assert.Null(world.Log.UnreadableOnce);
        Assert.Equal([0L, 1, 2, 3, 4], events.Select(e => e.Message?.Body).OfType<InsertBody>().Select(b => b.Rows.KeyAt(0).Number));
    }

    [Fact]
    public async Task Transaction_is_delivered_whole_at_its_commit_tick_and_resumes_at_its_begin()
    {
        await using var world = new OwnerWorld();
        var owner = await world.OpenAsync();
        var result = await owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Delete(1), OwnerWorld.Rows(1, 1)], default);
        var events = await TakeAsync(world.Reader(owner), LogPosition.Beginning, e => e.Message?.Body is InsertBody);
        var parts = events.Select(e => e.Message).Where(m => m?.Body is InsertBody or DeleteBody).ToList();
        Assert.Equal(2, parts.Count);
        Assert.All(parts, p => Assert.Equal(result.Tick, p!.CommitTick));
        Assert.IsType<DeleteBody>(parts[0]!.Body);
        var begin = parts[0]!.ResumePosition;
        var resumed = await TakeAsync(world.Reader(owner), begin, e => e.Message?.Body is InsertBody);
        Assert.Contains(resumed, e => e.Message?.Body is DeleteBody);
    }

    [Fact]
    public async Task Open_transaction_is_reserved_as_it_grows() // (Q21)
    {
        await using var world = new OwnerWorld();
        var owner = await world.OpenAsync();
        await owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Delete(1), OwnerWorld.Rows(1, 1)], default);
        var reserved = new List<long>();
        var events = world.Reader(owner).ReadAsync(OwnerWorld.Channel.PChannel, LogPosition.Beginning, ReserveAsync, default);
        var parts = await events.Where(e => e.Message?.Body is InsertBody or DeleteBody).Take(2).ToListAsync();
        Assert.InRange(reserved.Max(), parts.Sum(e => MessageCodec.EncodedBytes(e.Message!)), long.MaxValue);

        ValueTask ReserveAsync(long bytes)
        {
            reserved.Add(bytes);
            return default;
        }
    }

    [Fact]
    public async Task New_subscriber_on_an_idle_channel_receives_a_tick_immediately()
    {
        await using var world = new OwnerWorld();
        var owner = await world.OpenAsync();
        var count = world.Log.Count;
        var events = await TakeAsync(world.Reader(owner), new LogPosition(0, count), e => e.Message is null);
        Assert.True(events[^1].Tick.Tick > Timestamp.Zero);
        Assert.Equal(count, world.Log.Count);
    }

    [Fact]
    public void Tail_buffer_at_rest_keeps_only_a_little_of_what_is_older_than_half_a_minute()
    {
        var tail = new TailBuffer(LogPosition.Beginning, bytesMax: 1600);
        var written = Timestamp.FromUnixMilliseconds(1_000_000);
        for (var i = 0; i < 20; i++)
        {
            tail.Publish(Message(i, written.Plus((ulong)i).Value), 40);
        }

        tail.Publish(Tick(written.Plus(TimeSpan.FromSeconds(29))));
        Assert.Equal(20 * 40, tail.Bytes);
        tail.Publish(Tick(written.Plus(TimeSpan.FromSeconds(31))));
        Assert.Equal(2 * 40, tail.Bytes);
        Assert.Equal(new LogPosition(0, 18), tail.Subscribe(LogPosition.Beginning, default).Start);

        static TimeTick Tick(Timestamp at) => new(new Term(1), at, new LogPosition(0, 20));
    }

    [Fact]
    public async Task Tail_buffer_keeps_only_a_little_of_what_every_subscriber_has_taken()
    {
        const long MiB = 1 << 20;
        var (tail, published) = (new TailBuffer(LogPosition.Beginning, bytesMax: 64 * MiB), 0);
        await using var fast = tail.Subscribe(LogPosition.Beginning, default).Frames.GetAsyncEnumerator();
        await using var slow = tail.Subscribe(LogPosition.Beginning, default).Frames.GetAsyncEnumerator();
        await PublishAsync(20);
        Assert.Equal(20 * MiB, tail.Bytes);

        Assert.True(await slow.MoveNextAsync()); // This takes all 20 messages.
        Assert.Equal(new LogPosition(0, 0), slow.Current.Message!.Position);
        await PublishAsync(10);
        Assert.Equal(10 * MiB, tail.Bytes);

        await slow.DisposeAsync();
        await PublishAsync(1);
        Assert.Equal(4 * MiB, tail.Bytes);

        async Task PublishAsync(int count)
        {
            for (var end = published + count; published < end; published++)
            {
                tail.Publish(Message(published, (ulong)(10 + published)), MiB);
                do
                {
                    Assert.True(await fast.MoveNextAsync());
                }
                while (fast.Current.Message is null);
            }
        }
    }

    [Fact]
    public async Task Slow_subscriber_is_disconnected_and_pins_no_memory()
    {
        var tail = new TailBuffer(LogPosition.Beginning, bytesMax: 100);
        for (var i = 0; i < 3; i++)
        {
            tail.Publish(Message(i, (ulong)(10 + i)), 40);
        }

        var frames = tail.Subscribe(LogPosition.Beginning, default);
        Assert.Equal(new LogPosition(0, 1), frames.Start);
        await using var cursor = frames.Frames.GetAsyncEnumerator();
        Assert.True(await cursor.MoveNextAsync());
        for (var i = 3; i < 600; i++)
        {
            tail.Publish(Message(i, (ulong)(10 + i)), 40);
        }

        Assert.InRange(tail.Bytes, 0, 100);
        var e = await Assert.ThrowsAsync<MiniMilvusException>(async () =>
        {
            while (await cursor.MoveNextAsync())
            {
            }
        });
        Assert.True(e.IsRetriable);
    }

    [Fact]
    public void Tick_that_does_not_increase_is_corruption()
    {
        var assembler = new TransactionAssembler(OwnerWorld.PChannel);
        assembler.Add(Message(0, 5), []);
        var e = Assert.Throws<MiniMilvusException>(() => assembler.Add(Message(1, 5), []));
        Assert.Equal(ErrorKind.Corrupted, e.Kind);
        Assert.Contains("W15", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Rolled_back_messages_are_never_delivered()
    {
        var assembler = new TransactionAssembler(OwnerWorld.PChannel);
        var deliver = new List<LogMessage>();
        assembler.Add(Message(0, 1, new BeginTransactionBody(1)), deliver);
        assembler.Add(Message(1, 2, transaction: 1), deliver);
        assembler.Add(Message(2, 3, new RollbackTransactionBody(), transaction: 1), deliver);
        Assert.Empty(deliver);
        assembler.Add(Message(3, 4), deliver);
        Assert.Single(deliver);
    }
}
