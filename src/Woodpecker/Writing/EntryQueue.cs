using MiniMilvus.Core.Memory;
using MiniMilvus.Woodpecker.Backends;
using MiniMilvus.Core;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Woodpecker.Blocks;

namespace MiniMilvus.Woodpecker.Writing;

/// <summary>
/// Assigns positions to entries in call order and batches them into groups for the commit loop. The bytes and entries that are not yet
/// durable are bounded; when the queue is full, callers wait in FIFO order. It also decides segment rollover, by size, blocks or age.
/// </summary>
internal sealed class EntryQueue : IDisposable
{
    private readonly Lock _lock = new();
    private readonly Queue<EntryGroup> _groups = new();
    private readonly LinkedList<Waiter> _waiting = new();
    private readonly AsyncSignal _changed = new();
    private readonly string _log;
    private readonly WoodpeckerOptions _options;
    private readonly ILogBackend _backend;
    private readonly WriteAdmission _admission;
    private readonly TimeProvider _time;
    private readonly FlushRateLimiter _flushRate;
    private readonly Reservation _memory;
    private EntryGroup? _open;
    private LogPosition _next;
    private long _segmentBytes;
    private int _segmentBlocks;
    private long _segmentStarted;
    private long _ended = -1;
    private long _bytes;
    private int _entries;
    private Exception? _rejection;
    private bool _isFailed;

    public EntryQueue(
        string log, WoodpeckerOptions options, ILogBackend backend, WriteAdmission admission, TimeProvider time, LogPosition start)
    {
        (_log, _options, _backend, _admission, _time, _next) = (log, options, backend, admission, time, start);
        _segmentStarted = time.GetTimestamp();
        _memory = admission.Unacked.Charge();
        _flushRate = new FlushRateLimiter(backend.GroupInterval, time, _changed.Pulse);
    }

    /// <summary>The position of the next entry, unless the segment rolls over first.</summary>
    public LogPosition Tail
    {
        get
        {
            lock (_lock)
            {
                return _next;
            }
        }
    }

    /// <summary>The group that currently accepts entries, if any. Read without the lock.</summary>
    public EntryGroup? Collecting => Volatile.Read(ref _open);

    /// <summary>Completes at the next change. Get it before checking the state, to avoid a lost wakeup.</summary>
    public Task Changed => _changed.Next;

    /// <param name="isAdmitted">The entry belongs to an admitted batch, so it may exceed the memory limit.</param>
    public ValueTask<PendingAppend> EnqueueAsync(ReadOnlyMemory<byte> entry, bool isAdmitted, CancellationToken ct)
    {
        PendingAppend placed;
        bool wake;
        lock (_lock)
        {
            if (_rejection is { } rejection)
            {
                return ValueTask.FromException<PendingAppend>(rejection);
            }

            if (isAdmitted)
            {
                _memory.Add(entry.Length);
            }
            else if (!_memory.TryAdd(entry.Length))
            {
                return ValueTask.FromException<PendingAppend>(_admission.Refusal(_log, entry.Length));
            }

            if (_waiting.Count > 0 || !FitsQueue(entry))
            {
                var waits = WaitAsync(new Waiter(entry), ct);
                _changed.Pulse(); // A rate-limited group must now be flushed.
                return new(waits);
            }

            var (groups, bytes) = (_groups.Count, _open?.Bytes ?? 0);
            placed = AssignPosition(entry);
            wake = _groups.Count > groups
                || Reaches(_backend.EarlyGroupBytesMin, bytes)
                || (_flushRate.IsOn && Reaches(_backend.BlockBytesMax, bytes));
        }

        if (wake)
        {
            _changed.Pulse();
        }

        return new(placed);
    }

    /// <summary>Requests a rollover before the next entry.</summary>
    public void EndSegment(long number)
    {
        lock (_lock)
        {
            _ended = number;
        }
    }

    /// <summary>
    /// Moves an idle queue to a new segment. Returns false if it is closed or has entries, which trigger their own rollover.
    /// </summary>
    public bool TryBeginSegment(long number)
    {
        lock (_lock)
        {
            if (_groups.Count > 0 || _rejection is not null)
            {
                return false;
            }

            MoveTo(number);
            return true;
        }
    }

    /// <summary>
    /// Queues an admitted batch under one lock, so that its entries are consecutive. It bypasses the memory limit and cannot be canceled,
    /// because removing a waiting entry would leave a gap in the batch (S10).
    /// </summary>
    public Task<PendingAppend[]> EnqueueBatchAsync(IReadOnlyList<ReadOnlyMemory<byte>> entries)
    {
        lock (_lock)
        {
            return Task.WhenAll(entries.Select(entry => EnqueueAsync(entry, isAdmitted: true, CancellationToken.None).AsTask()));
        }
    }

    /// <summary>
    /// Returns the next group, or null if none is ready. An idle caller takes any group. A caller with groups in flight takes only a
    /// sufficiently large group of the same segment.
    /// </summary>
    public EntryGroup? TryDequeue(long segment, bool isIdle)
    {
        lock (_lock)
        {
            if (!_groups.TryPeek(out var group)
                || !(isIdle || IsWorthStartingEarly(group, segment))
                || !_flushRate.TryStart(MustFlushNow(group)))
            {
                return null;
            }

            _groups.Dequeue();
            if (group == _open)
            {
                _open = null;
            }

            return group;
        }
    }

    /// <summary>Whether the queue is closed and drained.</summary>
    public bool IsEnded
    {
        get
        {
            lock (_lock)
            {
                return _rejection is not null && _groups.Count == 0 && _waiting.Count == 0;
            }
        }
    }

    /// <summary>A failed queue means that the writer is deposed and must not decide the segment's end.</summary>
    public void ThrowIfFailed()
    {
        lock (_lock)
        {
            if (_isFailed)
            {
                throw _rejection!;
            }
        }
    }

    /// <summary>Frees a durable group's capacity and admits waiting entries.</summary>
    public void Release(EntryGroup group)
    {
        List<(Waiter Waiter, PendingAppend Placed)>? served = null;
        lock (_lock)
        {
            _bytes -= group.Bytes;
            _memory.Add(-group.Bytes);
            _entries -= group.Entries.Count;
            _admission.ReturnList(group.Entries);

            while (_waiting.First is { } first && FitsQueue(first.Value.Entry))
            {
                _waiting.RemoveFirst();
                (served ??= []).Add((first.Value, AssignPosition(first.Value.Entry)));
            }
        }

        if (served is not null)
        {
            _changed.Pulse();
            foreach (var (waiter, placed) in served)
            {
                waiter.Served.TrySetResult(placed);
            }
        }
    }

    /// <summary>Rejects new entries. Queued and waiting entries are still written.</summary>
    public void Close(Exception why)
    {
        lock (_lock)
        {
            _rejection ??= why;
        }

        _changed.Pulse();
    }

    /// <summary>Rejects new entries and fails all queued and waiting ones (W2).</summary>
    public void Fail(Exception why)
    {
        EntryGroup[] groups;
        Waiter[] waiting;
        lock (_lock)
        {
            (_rejection, _isFailed) = (why, true);
            groups = [.. _groups];
            waiting = [.. _waiting];

            // Groups that are being written stay reserved until their writes end.
            _memory.Add(-groups.Sum(g => g.Bytes) - waiting.Sum(w => (long)w.Entry.Length));
            _groups.Clear();
            _waiting.Clear();
            _open = null;
        }

        _changed.Pulse();
        foreach (var group in groups)
        {
            group.Fail(why);
        }

        foreach (var waiter in waiting)
        {
            waiter.Served.TrySetException(why);
        }
    }

    /// <summary>Called when the commit loop exits.</summary>
    public void Dispose()
    {
        lock (_lock)
        {
            _flushRate.Dispose();
            _memory.Dispose();
        }
    }

    private bool IsWorthStartingEarly(EntryGroup group, long segment) =>
        group.First.Segment == segment && group.Bytes >= _backend.EarlyGroupBytesMin;

    /// <summary>Delaying is pointless if the group is closed or fills a block, appenders are blocked, or the writer is closing.</summary>
    private bool MustFlushNow(EntryGroup group) =>
        group != _open || group.Bytes >= _backend.BlockBytesMax || _waiting.Count > 0 || _rejection is not null;

    private bool Reaches(int bytes, long before) => _open!.Bytes >= bytes && before < bytes;

    private bool FitsQueue(ReadOnlyMemory<byte> entry) =>
        _entries == 0 || (_bytes + entry.Length <= _options.QueueBytesMax && _entries < _options.QueueEntriesMax);

    private PendingAppend AssignPosition(ReadOnlyMemory<byte> entry)
    {
        if (_next.Entry > 0 && IsSegmentFull(entry.Length))
        {
            MoveTo(_next.Segment + 1);
        }

        if (_next.Entry == 0)
        {
            _segmentStarted = _time.GetTimestamp();
        }

        if (_open is null || _open.Bytes + entry.Length > _options.GroupBytesMax)
        {
            _open = new EntryGroup(_next, _admission.RentList());
            _groups.Enqueue(_open);
        }

        if (_open.Add(entry, _backend.BlockBytesMax))
        {
            _segmentBlocks++;
            _segmentBytes += BlockHeader.Bytes;
        }

        _segmentBytes += BlockHeader.EntryPrefixBytes + entry.Length;
        _bytes += entry.Length;
        _entries++;
        var place = _next;
        _next = place.Next;
        return new PendingAppend(place, _open.Durable);
    }

    private void MoveTo(long segment)
    {
        _next = new LogPosition(segment, 0);
        (_segmentBytes, _segmentBlocks, _open) = (0, 0, null);
    }

    private bool IsSegmentFull(int entryBytes) =>
        _next.Segment == _ended
        || _segmentBytes + entryBytes > _options.SegmentBytesMax
        || _segmentBlocks >= _options.SegmentBlocksMax
        || (_open is null && _time.GetElapsedTime(_segmentStarted) >= _options.SegmentAgeMax); // One clock read per group.

    /// <summary>Called under the lock, so that waiters are queued in call order.</summary>
    private Task<PendingAppend> WaitAsync(Waiter waiter, CancellationToken ct)
    {
        var node = _waiting.AddLast(waiter);
        return ServedAsync();

        async Task<PendingAppend> ServedAsync()
        {
            await using var registration = ct.UnsafeRegister(
                _ =>
                {
                    lock (_lock)
                    {
                        if (node.List is null)
                        {
                            return; // Too late to cancel: the entry already has a position.
                        }

                        _waiting.Remove(node);
                        _memory.Add(-waiter.Entry.Length);
                    }

                    waiter.Served.TrySetCanceled(ct);
                },
                null);
            return await waiter.Served.Task;
        }
    }

    private sealed class Waiter(ReadOnlyMemory<byte> entry)
    {
        public ReadOnlyMemory<byte> Entry { get; } = entry;
        public TaskCompletionSource<PendingAppend> Served { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
