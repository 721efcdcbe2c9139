using MiniMilvus.Core.Memory;
using MiniMilvus.Woodpecker.Backends;
using MiniMilvus.Core;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Woodpecker.Blocks;

namespace MiniMilvus.Woodpecker.Writing;

/// <summary>
/// Assigns positions to entries in call order and batches them into groups, each of which the commit loop flushes as a unit. The size and
/// number of unacknowledged entries are limited; at the limit, callers wait in FIFO order. The queue also decides when to roll over to a
/// new segment, by size, block count or age.
/// </summary>
internal sealed class EntryQueue : IDisposable
{
    /// <summary>A partly truncated segment of this size rolls over regardless of its age.</summary>
    private const long TruncatedBytesMax = 16L << 20;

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
    private EntryGroup? _openGroup;
    private LogPosition _nextPosition;
    private long _segmentBytes;
    private int _segmentBlocks;
    private long _segmentStarted;
    private long _segmentToEnd = -1;
    private ITimer? _ageTimer;
    private long _unackedBytes;
    private int _unackedEntries;
    private Exception? _rejection;
    private bool _isFailed;

    public EntryQueue(
        string log, WoodpeckerOptions options, ILogBackend backend, WriteAdmission admission, FlushRateLimiter flushRate, TimeProvider time,
        LogPosition start)
    {
        (_log, _options, _backend, _admission, _time, _nextPosition) = (log, options, backend, admission, time, start);
        _segmentStarted = time.GetTimestamp();
        _memory = admission.Unacked.Charge();
        _flushRate = flushRate;
    }

    /// <summary>The position of the next entry, unless the segment rolls over first.</summary>
    public LogPosition Tail
    {
        get
        {
            lock (_lock)
            {
                return _nextPosition;
            }
        }
    }

    public (long? Remaining, DateTimeOffset? FullAt) FlushBudget
    {
        get
        {
            lock (_lock)
            {
                return (_flushRate.Remaining, _flushRate.FullAt);
            }
        }
    }

    /// <summary>The group that currently accepts entries, if any. Read without the lock.</summary>
    public EntryGroup? OpenGroup => Volatile.Read(ref _openGroup);

    /// <summary>Completes at the next change. Get it before checking the state, to avoid a lost wakeup.</summary>
    public Task Changed => _changed.Next;

    /// <param name="isAdmitted">The entry belongs to an admitted batch, so it may exceed the memory limit.</param>
    public ValueTask<PendingAppend> EnqueueAsync(ReadOnlyMemory<byte> entry, bool isAdmitted, CancellationToken ct)
    {
        PendingAppend pending;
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
                return ValueTask.FromException<PendingAppend>(_admission.MemoryRejection(_log, entry.Length));
            }

            if (_waiting.Count > 0 || !FitsQueue(entry))
            {
                var enqueued = WaitAsync(new Waiter(entry), ct);
                _changed.Pulse(); // The queue is full, so wake the commit loop to flush any group that the rate limit is delaying.
                return new(enqueued);
            }

            var (groupsBefore, bytesBefore) = (_groups.Count, _openGroup?.Bytes ?? 0);
            pending = AssignPosition(entry);
            wake = _groups.Count > groupsBefore
                || OpenGroupJustReached(_backend.EarlyGroupBytesMin, bytesBefore)
                || (_flushRate.IsEnabled && OpenGroupJustReached(_backend.BlockBytesMax, bytesBefore));
        }

        if (wake)
        {
            _changed.Pulse();
        }

        return new(pending);
    }

    /// <summary>Requests a rollover before the next entry.</summary>
    public void RequestRollover(long number)
    {
        lock (_lock)
        {
            _segmentToEnd = Math.Max(_segmentToEnd, number);
        }
    }

    public bool IsRolloverRequested(long number) => Volatile.Read(ref _segmentToEnd) == number;

    /// <summary>
    /// Schedules a rollover that needs no further append, because the active segment cannot be deleted. A segment with a single small
    /// entry stays open: an owner may start each segment with a marker, and an idle log must not keep sending requests.
    /// </summary>
    public void OnTruncated(LogPosition until)
    {
        lock (_lock)
        {
            var (number, isLarge) = (_nextPosition.Segment, _segmentBytes >= TruncatedBytesMax);
            if (_rejection is not null || (_nextPosition.Entry <= 1 && !isLarge))
            {
                return;
            }

            var wait = isLarge && until > new LogPosition(number, 1)
                ? TimeSpan.Zero
                : _options.SegmentAgeMax - _time.GetElapsedTime(_segmentStarted);
            _ageTimer?.Dispose();
            _ageTimer = _time.CreateTimer(
                _ =>
                {
                    RequestRollover(number);
                    _changed.Pulse();
                },
                null, new TimeSpan(Math.Clamp(wait.Ticks, 0, 49 * TimeSpan.TicksPerDay)), Timeout.InfiniteTimeSpan); // A timer's range.
        }
    }

    /// <summary>
    /// Starts a new segment if the queue is open and empty, and otherwise returns false. A busy queue rolls over when it assigns the next
    /// position.
    /// </summary>
    public bool TryBeginSegment(long number)
    {
        lock (_lock)
        {
            if (_groups.Count > 0 || _rejection is not null)
            {
                return false;
            }

            StartSegment(number);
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
    /// Returns the next group, or null if none is ready. If the commit loop is idle, a group of any size qualifies. While other groups are
    /// in flight, the group must be large enough and belong to the current segment.
    /// </summary>
    public EntryGroup? TryDequeue(long segment, bool isIdle)
    {
        lock (_lock)
        {
            if (!_groups.TryPeek(out var group)
                || !(isIdle || IsWorthStartingEarly(group, segment))
                || !_flushRate.TryStart(MustFlushNow(group), isIdle, _changed))
            {
                return null;
            }

            _groups.Dequeue();
            if (group == _openGroup)
            {
                _openGroup = null;
            }

            return group;
        }
    }

    public bool IsClosedAndDrained
    {
        get
        {
            lock (_lock)
            {
                return _rejection is not null && _groups.Count == 0 && _waiting.Count == 0;
            }
        }
    }

    /// <summary>
    /// Throws the queue's failure, if any. A failed writer may have been fenced, so it must not record the end of its segment.
    /// </summary>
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
        List<(Waiter Waiter, PendingAppend Pending)>? admitted = null;
        lock (_lock)
        {
            _unackedBytes -= group.Bytes;
            _memory.Add(-group.Bytes);
            _unackedEntries -= group.Entries.Count;
            _admission.ReturnList(group.Entries);

            while (_waiting.First is { } first && FitsQueue(first.Value.Entry))
            {
                _waiting.RemoveFirst();
                (admitted ??= []).Add((first.Value, AssignPosition(first.Value.Entry)));
            }
        }

        if (admitted is not null)
        {
            _changed.Pulse();
            foreach (var (waiter, pending) in admitted)
            {
                waiter.Completion.TrySetResult(pending);
            }
        }
    }

    /// <summary>Rejects new entries. Queued and waiting entries are still written.</summary>
    public void Close(Exception error)
    {
        lock (_lock)
        {
            _rejection ??= error;
        }

        _changed.Pulse();
    }

    public bool IsClosed => Volatile.Read(ref _rejection) is not null;

    /// <summary>Rejects new entries and fails all queued and waiting ones (W2).</summary>
    public void Fail(Exception error)
    {
        EntryGroup[] groups;
        Waiter[] waiting;
        lock (_lock)
        {
            (_rejection, _isFailed) = (error, true);
            groups = [.. _groups];
            waiting = [.. _waiting];

            // Release only the memory of queued and waiting entries. Groups in flight keep theirs until their writes finish.
            _memory.Add(-groups.Sum(g => g.Bytes) - waiting.Sum(w => (long)w.Entry.Length));
            _groups.Clear();
            _waiting.Clear();
            _openGroup = null;
        }

        _changed.Pulse();
        foreach (var group in groups)
        {
            group.Fail(error);
        }

        foreach (var waiter in waiting)
        {
            waiter.Completion.TrySetException(error);
        }
    }

    /// <summary>Called when the commit loop exits.</summary>
    public void Dispose()
    {
        lock (_lock)
        {
            _ageTimer?.Dispose();
            _flushRate.Dispose();
            _memory.Dispose();
        }
    }

    private bool IsWorthStartingEarly(EntryGroup group, long segment) =>
        group.First.Segment == segment && group.Bytes >= _backend.EarlyGroupBytesMin;

    /// <summary>
    /// Whether the group bypasses the flush rate limit: it accepts no more entries, it fills a block, callers are waiting for queue space,
    /// or the writer is closing.
    /// </summary>
    private bool MustFlushNow(EntryGroup group) =>
        group != _openGroup || group.Bytes >= _backend.BlockBytesMax || _waiting.Count > 0 || _rejection is not null;

    private bool OpenGroupJustReached(int bytes, long previousBytes) => _openGroup!.Bytes >= bytes && previousBytes < bytes;

    private bool FitsQueue(ReadOnlyMemory<byte> entry) =>
        _unackedEntries == 0
        || (_unackedBytes + entry.Length <= _options.QueueBytesMax && _unackedEntries < _options.QueueEntriesMax);

    private PendingAppend AssignPosition(ReadOnlyMemory<byte> entry)
    {
        if (_nextPosition.Entry > 0 && IsSegmentFull(entry.Length))
        {
            StartSegment(_nextPosition.Segment + 1);
        }

        if (_nextPosition.Entry == 0)
        {
            _segmentStarted = _time.GetTimestamp();
        }

        if (_openGroup is null || _openGroup.Bytes + entry.Length > _options.GroupBytesMax)
        {
            _openGroup = new EntryGroup(_nextPosition, _admission.RentList());
            _groups.Enqueue(_openGroup);
        }

        if (_openGroup.Add(entry, _backend.BlockBytesMax))
        {
            _segmentBlocks++;
            _segmentBytes += BlockHeader.Bytes;
        }

        _segmentBytes += BlockHeader.EntryPrefixBytes + entry.Length;
        _unackedBytes += entry.Length;
        _unackedEntries++;
        var position = _nextPosition;
        _nextPosition = position.Next;
        return new PendingAppend(position, _openGroup.Durable);
    }

    private void StartSegment(long segment)
    {
        _nextPosition = new LogPosition(segment, 0);
        (_segmentBytes, _segmentBlocks, _openGroup) = (0, 0, null);
    }

    private bool IsSegmentFull(int entryBytes) =>
        _nextPosition.Segment == _segmentToEnd
        || _segmentBytes + entryBytes > _options.SegmentBytesMax
        || _segmentBlocks >= _options.SegmentBlocksMax
        || (_backend.StoresBlocksAsObjects && _segmentBlocks >= _options.ObjectSegmentBlocksMax)
        || (_openGroup is null && _time.GetElapsedTime(_segmentStarted) >= _options.SegmentAgeMax); // Check the age once per group.

    /// <summary>Called under the lock, so that waiters are queued in call order.</summary>
    private Task<PendingAppend> WaitAsync(Waiter waiter, CancellationToken ct)
    {
        var node = _waiting.AddLast(waiter);
        return WaitForPositionAsync();

        async Task<PendingAppend> WaitForPositionAsync()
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

                    waiter.Completion.TrySetCanceled(ct);
                },
                null);
            return await waiter.Completion.Task;
        }
    }

    private sealed class Waiter(ReadOnlyMemory<byte> entry)
    {
        public ReadOnlyMemory<byte> Entry { get; } = entry;
        public TaskCompletionSource<PendingAppend> Completion { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
