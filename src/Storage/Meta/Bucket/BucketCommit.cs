using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Waiting;

namespace MiniMilvus.Storage.Meta;

/// <summary>
/// Group commit into a <see cref="BucketJournal"/>: one put is in flight, and the records that arrive meanwhile form the next object. Each
/// put renews the lease. A put that fails may still be applied, so it is repeated until the bucket answers; only its callers give up.
/// </summary>
internal sealed class BucketCommit(BucketJournal journal, BucketOwner owner, LastRenewal lease, TimeProvider time) : IMetaCommit
{
    private static readonly TimeSpan s_waitMax = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan s_commitDelayMax = TimeSpan.FromMilliseconds(5);

    private readonly Lock _lock = new();
    private readonly AsyncSignal _kicked = new();
    private List<(MetaRecord Record, Action Publish)> _queue = [];
    private TaskCompletionSource _queueSettled = NewGroup();
    private Task _allSettled = Task.CompletedTask;
    private Task _cleanup = Task.CompletedTask;
    private long _attempted;
    private TimeSpan _lastPutTime;
    private volatile bool _isStalled;
    private volatile bool _isClosing;
    private volatile Exception? _lastError;

    private bool IsFull => _lastError is MiniMilvusException { Reason: ErrorReason.DiskFull };

    public void RequireRoom(bool isGrowth)
    {
        if (_isStalled || IsFull)
        {
            throw NotCommitted();
        }
    }

    public Task Append(MetaRecord record, Action publish, CancellationToken ct)
    {
        lock (_lock)
        {
            _queue.Add((record, publish));
            _allSettled = _queueSettled.Task;
        }

        return SettledAsync(ct);
    }

    public async Task SettledAsync(CancellationToken ct)
    {
        var settled = _allSettled;
        for (var waited = TimeSpan.Zero; waited < s_waitMax && !settled.IsCompleted && !IsFull; waited += s_waitMax / 10)
        {
            await OnContextAsync(settled).WithinAsync(s_waitMax / 10, time, ct); // In steps, to notice a full bucket.
        }

        if (!settled.IsCompletedSuccessfully)
        {
            ct.ThrowIfCancellationRequested();
            throw NotCommitted();
        }
    }

    public void Kick() => _kicked.Pulse();

    /// <summary>Makes <see cref="RunAsync"/> commit the queued records, release the journal and return.</summary>
    public void Close()
    {
        _isClosing = true;
        Kick();
    }

    /// <summary>Throws Fenced when another process has taken over.</summary>
    public async Task RunAsync(long previousSnapshot, CancellationToken ct)
    {
        StartCleanup(previousSnapshot, ct);
        while (true)
        {
            var (kicked, isClosing) = (_kicked.Next, _isClosing);
            var untilHeartbeat = BucketOwner.HeartbeatInterval - lease.Age;
            if (!Volatile.Read(ref _allSettled).IsCompleted || (owner.HasLease && !isClosing && untilHeartbeat <= TimeSpan.Zero))
            {
                await (journal.IsSnapshotDue ? PutSnapshotAsync(ct) : PutQueueAsync(ct));
            }
            else if (isClosing)
            {
                await PutAsync(JournalObjectKind.Release, [], ct);
                await _cleanup;
                return;
            }
            else
            {
                var milliseconds = owner.HasLease ? Math.Ceiling(untilHeartbeat.TotalMilliseconds) : Timeout.Infinite;
                await OnContextAsync(kicked).WithinAsync(TimeSpan.FromMilliseconds(milliseconds), time, ct);
                Kick(); // Ends the inner wait after a timeout.
                ct.ThrowIfCancellationRequested();
            }
        }
    }

    /// <summary>Fails the callers whose records are still queued. <see cref="RunAsync"/> must have ended.</summary>
    public void Abandon() => _queueSettled.TrySetCanceled();

    /// <summary>Asks the bucket, and needs no clock. Throws Fenced if a takeover began before this call.</summary>
    public async Task RequireNoFenceAsync(CancellationToken ct)
    {
        // A put that has not been answered may have been applied, and the fence then follows it.
        var first = journal.Number + 1;
        var last = Math.Max(first, Volatile.Read(ref _attempted) + 1);
        for (var number = first; number <= last; number++)
        {
            if (await journal.Objects.HeadAsync(number, ct) is { Bytes: JournalObject.FenceBytes } && number > journal.Number)
            {
                throw Fenced(number);
            }
        }
    }

    private static TaskCompletionSource NewGroup() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>A timed wait on the signal itself would pass through the thread pool, which a seeded run cannot replay.</summary>
    private static async Task OnContextAsync(Task signal) => await signal;

    private async Task PutQueueAsync(CancellationToken ct)
    {
        // Like PostgreSQL's commit_delay: a server's roles commit in bursts, and a record that just misses a put waits for all of it.
        var delay = _lastPutTime / 8 < s_commitDelayMax ? _lastPutTime / 8 : s_commitDelayMax;
        await (owner.HasLease && delay.Milliseconds > 0 ? Task.Delay(delay, time, ct) : Task.CompletedTask);
        List<(MetaRecord Record, Action Publish)> group;
        TaskCompletionSource settled;
        lock (_lock)
        {
            (group, settled, _queue, _queueSettled) = (_queue, _queueSettled, [], NewGroup());
        }

        try
        {
            await PutAsync(JournalObjectKind.Records, group.Select(item => item.Record), ct);
            group.ForEach(item => item.Publish());
            settled.SetResult();
        }
        finally
        {
            settled.TrySetCanceled(CancellationToken.None);
        }
    }

    private async Task PutSnapshotAsync(CancellationToken ct)
    {
        var previous = journal.Newest!.Base;
        await PutAsync(JournalObjectKind.Snapshot, [], ct);
        StartCleanup(previous, ct);
    }

    private async Task PutAsync(JournalObjectKind kind, IEnumerable<MetaRecord> records, CancellationToken ct)
    {
        // The lease counts from the first attempt. If that was applied, a retry can succeed again long after a takeover and its cleanup.
        var sent = lease.Now;
        var retry = new Retry(time, TimeSpan.FromMilliseconds(50), TimeSpan.FromSeconds(1))
        {
            Failed = (_, _, error) => (_lastError, _isStalled) = (error, time.GetElapsedTime(sent.Steady) >= s_waitMax),
        };
        Volatile.Write(ref _attempted, journal.Number + 1);
        if (!await journal.TryAppendAsync(kind, owner.Id, records, retry, ct))
        {
            throw _lastError = Fenced(_attempted);
        }

        (_lastError, _isStalled, _lastPutTime) = (null, false, time.GetElapsedTime(sent.Steady));
        lease.Set(sent);
    }

    /// <summary>The previous snapshot and its objects stay, so that a reader is rarely overtaken.</summary>
    private void StartCleanup(long previousSnapshot, CancellationToken ct)
    {
        _cleanup = _cleanup.IsCompleted && previousSnapshot > 1 ? CleanAsync() : _cleanup;

        async Task CleanAsync()
        {
            try
            {
                await journal.Objects.DeleteBelowAsync(previousSnapshot, ct);
            }
            catch (Exception e) when (e is MiniMilvusException or OperationCanceledException)
            {
                // The cleanup after the next snapshot deletes these objects too.
            }
        }
    }

    private MiniMilvusException Fenced(long number) =>
        MiniMilvusException.Fenced($"another process has taken over the metadata in the bucket ({journal.Objects.KeyOf(number)})");

    private MiniMilvusException NotCommitted() => MiniMilvusException.Unavailable(IsFull ? ErrorReason.DiskFull : ErrorReason.NotReady,
        $"the bucket has not confirmed a metadata write, which may still be applied: {_lastError?.Message ?? "no answer"}", _lastError);
}
