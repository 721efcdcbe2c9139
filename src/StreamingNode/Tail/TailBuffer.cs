using System.Runtime.CompilerServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;

namespace MiniMilvus.StreamingNode.Tail;

/// <summary>
/// Caches a pchannel's recent confirmed messages and newest tick: publish/subscribe without an external queue. All subscribers
/// share the decoded messages, up to <c>bytesMax</c>. A subscriber that falls further behind is disconnected and resumes from the stored
/// log, so it neither pins memory nor blocks the writer (Q8). Old or fully consumed messages are evicted early.
/// <code>
/// evict ◄─ [ 41 42 43 44 45 ] ◄─ publish
///               ▲        ▲ subscriber cursors
/// </code>
/// </summary>
internal sealed class TailBuffer(LogPosition start, long bytesMax)
{
    private const int FramesPerBatch = 256;

    /// <summary>Messages are evicted by age only while the buffer is more than 1/16 full.</summary>
    private const int AgeEvictionDivisor = 16;

    /// <summary>
    /// Messages that all subscribers have consumed are evicted once the buffer exceeds this size. Until then, they serve readers that
    /// reconnect.
    /// </summary>
    private const long ConsumedBytesMax = 4L << 20;

    /// <summary>Messages older than this may be evicted. A reader that still needs them reads the stored log.</summary>
    private static readonly TimeSpan s_evictionAge = TimeSpan.FromSeconds(30);

    private readonly Lock _lock = new();
    /// <summary>A queue that starts at <see cref="_head"/>. It is a list because subscribers need random access.</summary>
    private readonly List<(LogMessage Message, long Bytes)> _messages = [];
    private int _head;
    private readonly List<Cursor> _cursors = [];
    private readonly AsyncSignal _changed = new();
    private long _firstIndex; // The index of the message at _head, counted from the first message ever published.
    private Reservation _memory = new MemoryQuota(bytesMax).Charge(); // Only a byte counter until ChargeTo replaces it.
    private LogPosition _start = start;
    private LogPosition _lastStart = start;
    private TimeTick _tick;
    private Exception? _closeReason;

    public long Bytes => _memory.Bytes;

    /// <summary>The position of the last message, or of the Begin of its transaction (T3).</summary>
    public LogPosition LastStart
    {
        get
        {
            lock (_lock)
            {
                return _lastStart;
            }
        }
    }

    /// <summary>The last published tick. No later message has been acked or delivered to a reader.</summary>
    public Timestamp Tick
    {
        get
        {
            lock (_lock)
            {
                return _tick.Tick;
            }
        }
    }

    /// <summary>
    /// Charges this buffer's memory to the budget until <see cref="Close"/>. Call it only after recovery: recovery may discard a buffer
    /// without closing it, which would leak the reservation.
    /// </summary>
    public void ChargeTo(MemoryBudget budget) => _memory = budget.Charge(Bytes);

    /// <summary>The newest messages, at most <paramref name="count"/>, in log order.</summary>
    public IReadOnlyList<(LogMessage Message, long Bytes)> Last(int count)
    {
        lock (_lock)
        {
            return _messages.GetRange(Math.Max(_head, _messages.Count - count), Math.Min(count, _messages.Count - _head));
        }
    }

    /// <summary>Adds a confirmed message; messages come in log order.</summary>
    public void Publish(LogMessage message, long bytes)
    {
        lock (_lock)
        {
            _messages.Add((message, bytes));
            _memory.Add(bytes);
            _lastStart = message.Transaction.Value == 0 || message.Body is BeginTransactionBody ? message.Position : _lastStart;

            // A confirmed message also acts as a tick: everything stamped before it is durable (W2, T1).
            _tick = new TimeTick(message.Term, message.TimeTick, message.Position.Next);
            Evict(bytesMax, Timestamp.Max);
            if (Bytes > ConsumedBytesMax && SlowestCursorIndex() is { } slowest)
            {
                Evict(ConsumedBytesMax, Timestamp.Max, slowest);
            }
        }
    }

    /// <summary>Publishes a tick. All messages at or below it must already have been published (T1).</summary>
    public void Publish(TimeTick tick)
    {
        lock (_lock)
        {
            if (tick.Tick <= _tick.Tick)
            {
                throw MiniMilvusException.Internal($"tick {tick.Tick} published after {_tick.Tick} (T6)");
            }

            _tick = tick;
            Evict(bytesMax / AgeEvictionDivisor, tick.Tick.Minus(s_evictionAge));
        }
    }

    /// <summary>Wakes the subscribers; called once per group of publications.</summary>
    public void Wake() => _changed.Pulse();

    /// <summary>Ends every subscription: the owner has lost the channel.</summary>
    public void Close(Exception reason)
    {
        lock (_lock)
        {
            _closeReason ??= reason;
            _memory.Dispose();
        }

        _changed.Pulse();
    }

    public TailSubscription Subscribe(LogPosition from, CancellationToken ct)
    {
        lock (_lock)
        {
            var index = _firstIndex;
            var start = _start;
            for (var i = _head; i < _messages.Count && _messages[i].Message.Position < from; i++)
            {
                index++;
                start = _messages[i].Message.Position.Next;
            }

            var cursor = new Cursor { Index = index };
            _cursors.Add(cursor);
            return new TailSubscription(from > start ? from : start, FramesAsync(cursor, ct));
        }
    }

    /// <summary>The index of the next message that the slowest subscriber will read, or null if there are no subscribers.</summary>
    private long? SlowestCursorIndex()
    {
        // Remove cursors that point to evicted messages. This also cleans up subscriptions that were never enumerated.
        _cursors.RemoveAll(c => c.Index < _firstIndex);
        return _cursors.Min(c => (long?)c.Index);
    }

    /// <summary>
    /// Evicts the oldest messages until at most <paramref name="bytes"/> remain. Stops early at the first message whose tick reaches
    /// <paramref name="before"/> or whose index reaches <paramref name="beforeIndex"/>. The newest message is always kept.
    /// </summary>
    private void Evict(long bytes, Timestamp before, long beforeIndex = long.MaxValue)
    {
        while (Bytes > bytes && _messages.Count - _head > 1 && _messages[_head].Message.TimeTick < before && _firstIndex < beforeIndex)
        {
            var (evicted, size) = _messages[_head];
            _messages[_head++] = default;
            _memory.Add(-size);
            _firstIndex++;
            _start = evicted.Position.Next;
        }

        if (_head > _messages.Count / 2)
        {
            _messages.RemoveRange(0, _head);
            _head = 0;
        }
    }

    private async IAsyncEnumerable<TailFrame> FramesAsync(Cursor cursor, [EnumeratorCancellation] CancellationToken ct)
    {
        var frames = new List<TailFrame>(FramesPerBatch);
        TimeTick delivered = default;
        try
        {
            while (true)
            {
                var changed = _changed.Next;
                frames.Clear();
                ReadBatch(ref cursor.Index, ref delivered, frames);
                foreach (var frame in frames)
                {
                    yield return frame;
                }

                if (frames.Count == 0)
                {
                    await changed.WaitAsync(ct);
                }
            }
        }
        finally
        {
            lock (_lock)
            {
                _cursors.Remove(cursor);
            }
        }
    }

    private void ReadBatch(ref long index, ref TimeTick delivered, List<TailFrame> frames)
    {
        lock (_lock)
        {
            if (index < _firstIndex)
            {
                throw MiniMilvusException.Unavailable(
                    $"tail reader is {_firstIndex - index} messages behind the tail buffer; continue from the stored log");
            }

            if (_closeReason is not null)
            {
                throw MiniMilvusException.Unavailable("the channel's owner has changed", _closeReason);
            }

            for (var i = _head + (int)(index - _firstIndex); i < _messages.Count && frames.Count < FramesPerBatch; i++)
            {
                frames.Add(new TailFrame(_messages[i].Message, default));
                index++;
            }

            // Deliver a tick only after all messages that precede it (T7).
            if (index == _firstIndex + _messages.Count - _head && _tick.Tick > delivered.Tick)
            {
                delivered = _tick;
                frames.Add(new TailFrame(null, _tick));
            }
        }
    }

    private sealed class Cursor
    {
        /// <summary>
        /// The index of the subscriber's next message, counted from the first message ever published. Guarded by the buffer's lock.
        /// </summary>
        public long Index;
    }
}
