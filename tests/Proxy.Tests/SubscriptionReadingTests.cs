using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Core;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Subscriptions.Reading;

namespace MiniMilvus.Proxy.Tests;

/// <summary>The shared tail, the cursors and their merge, on logs in memory.</summary>
public sealed class SubscriptionReadingTests : IAsyncLifetime
{
    private static readonly TimeSpan s_patience = TimeSpan.FromMinutes(2);
    private static readonly PChannel s_a = new("a"), s_b = new("b");
    private static readonly CollectionId s_own = new(1), s_neighbor = new(2);

    private readonly ManualTime _time = new() { Jumps = true };
    private readonly MemoryLogs _logs = new();
    private readonly List<LogMerge> _merges = [];
    private SharedTails.Lease _lease = null!;

    public ValueTask InitializeAsync()
    {
        _lease = new SharedTails(channel => new SharedTail(channel, _logs, _logs, _logs, _time, NullLogger.Instance)).Open([s_a, s_b]);
        return ValueTask.CompletedTask;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var merge in _merges)
        {
            await merge.DisposeAsync();
        }

        await _lease.DisposeAsync();
    }

    [Fact]
    public async Task Commit_waits_until_every_other_log_has_passed_it() // (C1)
    {
        var merge = await StartAsync();
        var gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _logs.Delay = channel => channel == s_a ? gate.Task : Task.CompletedTask;
        Timestamp[] ticks = [_logs.Append(s_a, s_own), _logs.Append(s_b, s_own)];
        await UntilAsync(() => _lease.Tails[1].Reached.Tick >= ticks[1]);
        Assert.Null(merge.Peek().Next);

        gate.SetResult();
        Assert.Equal(ticks, await TakeAsync(merge, 2));
    }

    [Fact]
    public async Task Subscribers_of_an_idle_collection_neither_read_nor_wake_for_a_neighbor() // (C4)
    {
        for (var i = 0; i < 100; i++)
        {
            await StartAsync();
        }

        var woken = _merges.ConvertAll(merge => merge.Changed);
        var last = Enumerable.Range(0, 50).Select(_ => _logs.Append(s_a, s_neighbor)).ToList()[^1];
        await UntilAsync(() => _lease.Tails[0].Reached.Tick >= last);

        Assert.Equal(50, _logs.MessagesRead);
        Assert.DoesNotContain(woken, task => task.IsCompleted);
    }

    [Fact]
    public async Task Stalled_subscriber_holds_a_bounded_queue_and_no_read_and_then_misses_nothing() // (C4)
    {
        var merge = await StartAsync();
        var ticks = Enumerable.Range(0, 200).Select(_ => _logs.Append(s_a, s_own)).ToList();
        await UntilAsync(() => _lease.Tails[0].Reached.Tick >= ticks[^1]);
        await _logs.SignalAsync(s_b, ticks[^1], default);
        await UntilAsync(() => _lease.Tails[1].Reached.Tick >= ticks[^1]);
        Assert.InRange(merge.Peek().Known.Value, ticks[0].Value, ticks[20].Value);

        var taken = await TakeAsync(merge, 50); // The cursor reads the log itself now.
        await UntilAsync(() =>
        {
            _time.Advance(TimeSpan.FromSeconds(10));
            return _logs.OpenReads == _lease.Tails.Count;
        });

        Assert.InRange(merge.Peek().Known.Value, ticks[49].Value, ticks[70].Value);
        Assert.Equal(ticks, taken.Concat(await TakeAsync(merge, 150)));
    }

    [Fact]
    public async Task Subscriber_without_memory_leaves_the_tail_and_later_misses_nothing() // (Q21)
    {
        var room = new MessageRoom(memoryBytes: 0, _time);
        using var call = room.BeginCall(static () => { });
        using var memory = room.BeginStream();
        var merge = await StartAsync(memory);
        var others = room.Streams.Charge(room.Streams.BytesMax);
        var ticks = Enumerable.Range(0, 200).Select(_ => _logs.Append(s_a, s_own)).ToList();
        await UntilAsync(() => room.Streams.IsWaitedFor);
        Assert.Null(merge.Peek().Next);

        others.Dispose();
        Assert.Equal(ticks[..190], await TakeAsync(merge, 190));
        _merges.Remove(merge);
        await merge.DisposeAsync();
        Assert.Equal(0, room.Streams.Used);
    }

    private static async Task UntilAsync(Func<bool> condition)
    {
        using var limit = new CancellationTokenSource(s_patience);
        while (!condition())
        {
            await Task.Delay(5, limit.Token);
        }
    }

    private static async Task<List<Timestamp>> TakeAsync(LogMerge merge, int count)
    {
        List<Timestamp> ticks = [];
        while (ticks.Count < count)
        {
            var changed = merge.Changed;
            if (merge.Peek().Next is { } commit)
            {
                ticks.Add(commit.Tick);
                merge.Take();
            }
            else
            {
                await changed.WaitAsync(s_patience);
            }
        }

        return ticks;
    }

    private async Task<LogMerge> StartAsync(CallMemory? memory = null)
    {
        ImmutableArray<LogPosition> positions =
            [await _lease.Tails[0].PositionAsync(default), await _lease.Tails[1].PositionAsync(default)];
        var options = new ProxyOptions { SubscriberBufferBytes = 2000 };
        _merges.Add(new LogMerge(_lease.Tails, _logs, s_own, _logs.Next(), positions, memory ?? CallMemory.None, options, _time));
        return _merges[^1];
    }

    private sealed class MemoryLogs : ILogReader, IStreamingClient, ITimestampOracle
    {
        private readonly Dictionary<PChannel, List<LogEvent>> _events = new() { [s_a] = [], [s_b] = [] };
        private readonly AsyncSignal _changed = new();
        private ulong _tick;
        private int _messagesRead;
        private int _openReads;

        public Func<PChannel, Task> Delay { get; set; } = _ => Task.CompletedTask;

        public int MessagesRead => Volatile.Read(ref _messagesRead);

        public int OpenReads => Volatile.Read(ref _openReads);

        public Timestamp Next() => new(Interlocked.Increment(ref _tick));

        public Timestamp Append(PChannel channel, CollectionId collection) => Add(channel, (tick, position) => LogEvent.Of(new LogMessage
        {
            Term = new(1), TimeTick = tick, CommitTick = tick, Position = position, ResumePosition = position,
            Channel = VChannel.Of(channel, collection, 0), Body = new CreatePartitionBody(collection, new(1)),
        }));

        public ValueTask<Timestamp> SignalAsync(PChannel channel, Timestamp atLeast, CancellationToken ct) =>
            new(Add(channel, (tick, position) => LogEvent.Of(new TimeTick(new(1), tick, position))));

        public ValueTask<TimestampRange> AllocateTimestampsAsync(int count, CancellationToken ct) => new(new TimestampRange(Next(), 1));

        public ValueTask<TimestampRange> AllocateTicksAsync(PChannel channel, Term term, int count, CancellationToken ct) =>
            throw new NotSupportedException();

        public ValueTask<Written> AppendAsync(VChannel channel, ImmutableArray<MessageBody> messages, CancellationToken ct) =>
            throw new NotSupportedException();

        public async IAsyncEnumerable<LogEvent> ReadAsync(PChannel channel, LogPosition from, [EnumeratorCancellation] CancellationToken ct)
        {
            if (from == LogPosition.Max)
            {
                yield return LogEvent.Of(new TimeTick(new(1), Next(), LogPosition.Beginning)); // The tails open while the logs are empty.
                yield break;
            }

            Interlocked.Increment(ref _openReads);
            try
            {
                for (var next = (int)from.Entry; ;)
                {
                    var changed = _changed.Next;
                    if (Find(channel, next) is not { } found)
                    {
                        await changed.WaitAsync(ct);
                        continue;
                    }

                    next++;
                    await Delay(channel).WaitAsync(ct);
                    Interlocked.Add(ref _messagesRead, found.Message is null ? 0 : 1);
                    yield return found;
                }
            }
            finally
            {
                Interlocked.Decrement(ref _openReads);
            }
        }

        private LogEvent? Find(PChannel channel, int index)
        {
            lock (_events)
            {
                return index < _events[channel].Count ? _events[channel][index] : null;
            }
        }

        private Timestamp Add(PChannel channel, Func<Timestamp, LogPosition, LogEvent> create)
        {
            lock (_events)
            {
                var tick = Next();
                _events[channel].Add(create(tick, new LogPosition(0, _events[channel].Count)));
                _changed.Pulse();
                return tick;
            }
        }
    }
}
