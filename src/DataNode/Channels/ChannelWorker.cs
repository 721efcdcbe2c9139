using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.DataNode.Checkpoints;
using MiniMilvus.DataNode.Flush;

namespace MiniMilvus.DataNode.Channels;

/// <summary>
/// The event loop of one pchannel, and the sole owner of its shards' state. It keeps reading during uploads and pauses when the node's
/// buffers are full. It wakes on log events, on job results, and on a timer that is set only while time-based work is pending.
/// <code>
/// log ─┬─ Insert → WriteBuffer  ─ Flush message → segment files ─┬→ catalog commit → checkpoint
///      └─ Delete → DeleteBuffer ─ size or age   → delete file   ─┘
/// </code>
/// </summary>
internal sealed class ChannelWorker
{
    private readonly NodeContext _context;
    private readonly ChannelLease _lease;
    private readonly AsyncSignal _wake;
    private readonly LogClock _clock;
    private readonly SealPolicy _sealPolicy;
    private readonly ShardSet _shards;
    private readonly JobSet _jobs;
    private LastErasure _erasure = null!;
    private ReadProgress _progress;
    private Timestamp _consumedTick;
    private long? _sweepAt;
    private int _timerFired;
    private long? _lastPressureScanAt;

    private ChannelWorker(NodeContext context, ChannelLease lease)
    {
        _context = context;
        _lease = lease;
        _wake = lease.Wake;
        _clock = new LogClock(context.Time);
        _sealPolicy = new SealPolicy(context.Options, context.Time);
        _shards = new ShardSet(lease.Channel, context.Catalog, context.Budget, context.Log);
        _jobs = new JobSet(_wake);
    }

    /// <summary>
    /// Runs until it is cancelled or the lease is lost. Corruption errors are retried after a delay, because a damaged log affects only
    /// this channel and may be repaired. Any other failure is thrown.
    /// </summary>
    public static async Task RunAsync(NodeContext context, ChannelLease lease, CancellationToken ct)
    {
        while (true)
        {
            try
            {
                if (!await new ChannelWorker(context, lease).ReadAsync(ct))
                {
                    return;
                }
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
            {
                // The checkpoint of a log records this failure for all of its shards.
                var catalog = context.Catalog.Current;
                foreach (var known in catalog.Checkpoints.Values.Where(c => c.Channel.PChannel == lease.Channel)
                    .Take(catalog.LogCheckpoints.ContainsKey(lease.Channel) ? 1 : int.MaxValue))
                {
                    await lease.ReportAsync(known, ReportJob.Replay, e.Message, ct);
                }

                await Task.Delay(context.Options.RetryDelayMax, context.Time, ct);
            }
        }
    }

    /// <returns>
    /// True if the log was truncated past this reader. That can happen to a lagging reader, because the log is not retained for dropped
    /// collections.
    /// </returns>
    private async Task<bool> ReadAsync(CancellationToken ct)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct, _lease.Lost);
        try
        {
            await LoopAsync(stop);
            return false;
        }
        catch (MiniMilvusException e) when (e.Reason == ErrorReason.Truncated && _progress.Last is not null)
        {
            Log.ChannelRestarted(_context.Log, _lease.Channel, e.Message);
            return true;
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Fenced)
        {
            _lease.MarkLost();
            Log.ChannelLost(_context.Log, _lease.Channel, _lease.Term);
            return false;
        }
        catch (OperationCanceledException) when (_lease.Lost.IsCancellationRequested && !ct.IsCancellationRequested)
        {
            Log.ChannelLost(_context.Log, _lease.Channel, _lease.Term);
            return false;
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            Log.ChannelFailed(_context.Log, _lease.Channel, _lease.Term, e);
            throw;
        }
        finally
        {
            stop.Cancel();
            await _jobs.WhenAllCompletedAsync();
            ReleaseAll();
        }
    }

    private async Task LoopAsync(CancellationTokenSource stop)
    {
        var ct = stop.Token;
        await _lease.FenceCheckpointsAsync(ct);
        await _context.Retry.RunAsync("reading the catalog", token => _context.Catalog.RefreshAsync(token), ct);
        var from = _shards.Open();
        _progress = new ReadProgress(new ResumePoint(from, default));
        _erasure = new LastErasure(_lease.Channel, from);
        var checkpointer = new Checkpointer(_context, _lease, _shards, _jobs, ct);
        var scheduler = new ShardScheduler(_context, _lease, _shards, _jobs, checkpointer, ct);
        var consumer = new MessageConsumer(_context, _shards, scheduler);
        Log.ChannelAcquired(_context.Log, _lease.Channel, _lease.Term, from, _shards.All.Count);
        await using var reader = new ChannelReader(_context.LogReader, _lease.Channel, from, _context.Options, _context.Time, _context.Log);
        using var timer = _context.Time.CreateTimer(_ => OnTimer(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        using var cancelled = ct.Register(_wake.Pulse);
        _context.Memory.Join(_wake);
        Task<LogEvent>? pendingRead = null;
        try
        {
            while (true)
            {
                var woken = _wake.Next; // Obtained before checking for work, so that no wake-up is lost.
                ct.ThrowIfCancellationRequested();
                var now = _clock.Now;
                while (_jobs.TryTake(out var outcome))
                {
                    scheduler.Complete(outcome, _progress.Point, now);
                    ScheduleSweep(_context.Options.CheckpointInterval, timer);
                }

                var drain = _lease.Drain is { } request && _consumedTick >= request.Until ? request : null;
                var sweeps = Interlocked.Exchange(ref _timerFired, 0) != 0 || drain is not null;
                if (sweeps)
                {
                    Sweep(consumer, scheduler, now, timer);
                }

                if ((sweeps || checkpointer.IsAwaited) && checkpointer.StartIfDue(_progress.Point, now) is { } wait)
                {
                    ScheduleSweep(wait, timer);
                }

                if (_jobs.IsEmpty)
                {
                    drain?.Done.TrySetResult();
                }

                if (_context.Memory.Pressure > 0)
                {
                    RequestSealOfLargest(scheduler, now);
                }

                if (_context.Budget.IsFull && !ReclaimMemory(consumer, scheduler, now))
                {
                    await woken;
                    continue;
                }

                if (pendingRead is null)
                {
                    var next = reader.NextAsync(ct);
                    if (next.IsCompletedSuccessfully)
                    {
                        await HandleEventAsync(next.Result, consumer, scheduler, timer, ct);
                        continue;
                    }

                    pendingRead = next.AsTask();
                }

                if (!pendingRead.IsCompleted)
                {
                    await Task.WhenAny(pendingRead, woken);
                }
                else
                {
                    var next = await pendingRead;
                    pendingRead = null;
                    await HandleEventAsync(next, consumer, scheduler, timer, ct);
                }
            }
        }
        finally
        {
            _context.Memory.Leave(_wake);
            stop.Cancel();
            await AwaitPendingReadAsync(pendingRead);
        }
    }

    private async ValueTask HandleEventAsync(
        LogEvent next, MessageConsumer consumer, ShardScheduler scheduler, ITimer timer, CancellationToken ct)
    {
        if (next.Message?.Body is CreateCollectionBody create && _context.Catalog.Current.FindCollection(create.Collection) is null)
        {
            await _context.Retry.RunAsync("reading the catalog", _context.Catalog.RefreshAsync, ct); // See ShardSet.
        }

        _progress.Advance(next);
        if (next.Message is { } message)
        {
            var now = _clock.AdvanceTo(_consumedTick = message.CommitTick);
            _erasure.Observe(message);
            consumer.Consume(message, _progress.Point, now);
            message.Buffer?.Release();
            ScheduleSweep(_context.Options.CheckpointInterval, timer);
            if (_context.Budget.Used >= _context.Options.SealPressureBytes)
            {
                RequestSealOfLargest(scheduler, now);
            }
        }
    }

    /// <summary>Starts time-based work: flushes of old deletes and seal requests.</summary>
    private void Sweep(MessageConsumer consumer, ShardScheduler scheduler, long now, ITimer timer)
    {
        _sweepAt = null;
        _sealPolicy.ErasedAt = _erasure.In(_context.Catalog.Current);
        TimeSpan? next = null;
        foreach (var shard in _shards.All.ToArray())
        {
            scheduler.StartDueWork(shard, _progress.Point, now);

            if (shard.Deletes.Count > 0)
            {
                next = Min(next, _context.Options.DeleteAgeMax - _context.Time.GetElapsedTime(shard.Deletes.OldestAt, now));
            }

            foreach (var buffer in shard.Segments.Values.Where(b => !b.IsSealed && !b.IsDiscarded))
            {
                if (_sealPolicy.SealReason(buffer, consumer.LogBytes, now) is { } reason)
                {
                    scheduler.RequestSeal(shard, buffer, reason, now);
                }

                next = Min(next, _sealPolicy.TimeUntilNextCheck(buffer, now));
            }
        }

        if (next is { } nextDelay)
        {
            ScheduleSweep(nextDelay, timer);
        }
    }

    /// <summary>
    /// Frees buffer memory by uploading deletes or, if no upload is running, by evicting buffers. Returns true if reading may continue.
    /// </summary>
    private bool ReclaimMemory(MessageConsumer consumer, ShardScheduler scheduler, long now)
    {
        foreach (var shard in _shards.All.Where(s => s.Deletes.Count > 0))
        {
            shard.DeletesDue = true;
            scheduler.StartDeleteFlush(shard);
        }

        // Free more than the next message needs, or a replay of many small segments would scan all buffers for each one.
        var target = _context.Budget.BytesMax - (_context.Budget.BytesMax / 16);
        var candidates = _context.Budget.IsFull && scheduler.UploadsInFlight == 0 ? GrowingBuffersLargestFirst() : [];
        foreach (var (shard, buffer) in candidates.TakeWhile(_ => _context.Budget.Used >= target))
        {
            scheduler.RequestSeal(shard, buffer, "memory", now);
            Log.BufferEvicted(_context.Log, buffer.Segment, shard.Channel, buffer.Bytes);
            _context.Metrics.Evicted();
            buffer.Evict();
        }

        return !_context.Budget.IsFull;
    }

    private void RequestSealOfLargest(ShardScheduler scheduler, long now)
    {
        // Rate limited, because scanning the buffers for every message is too expensive.
        if (_lastPressureScanAt is { } at && _context.Time.GetElapsedTime(at, now) < _context.Options.CheckpointInterval)
        {
            return;
        }

        // Running flushes will free their buffers. Counting those would seal the successor of every full segment after its first rows.
        _lastPressureScanAt = now;
        var flushing = _shards.All.SelectMany(s => s.Segments.Values).Where(b => b.IsSealed).Sum(b => b.Bytes);
        if (_context.Memory.Pressure == 0 && _context.Budget.Used - flushing < _context.Options.SealPressureBytes)
        {
            return;
        }

        // The largest segments that together hold half of the rows: one during a bulk load, and many if all collections are small.
        var growing = GrowingBuffersLargestFirst();
        var total = growing.Sum(g => g.Buffer.Bytes);
        var left = total;
        foreach (var (shard, buffer) in growing.TakeWhile(_ => 2 * left > total))
        {
            scheduler.RequestSeal(shard, buffer, "memory", now, freesMuch: total / 2 >= _context.Options.SealWorthwhileBytes);
            left -= buffer.Bytes;
        }
    }

    private List<(Shard Shard, WriteBuffer Buffer)> GrowingBuffersLargestFirst() =>
    [
        .. _shards.All.SelectMany(s => s.Segments.Values, (shard, buffer) => (Shard: shard, Buffer: buffer))
            .Where(g => !g.Buffer.IsSealed && g.Buffer.Bytes > 0).OrderByDescending(g => g.Buffer.Bytes),
    ];

    /// <summary>Sets the timer to sweep after the delay, unless an earlier sweep is already scheduled.</summary>
    private void ScheduleSweep(TimeSpan delay, ITimer timer)
    {
        // A timer accepts at most 49 days. A sweep that runs early schedules the next one.
        var wait = new TimeSpan(Math.Clamp(delay.Ticks, TimeSpan.TicksPerMillisecond, TimeSpan.TicksPerDay));
        var at = _context.Time.GetTimestamp() + (long)(wait.TotalSeconds * _context.Time.TimestampFrequency);
        if (_sweepAt is null || at < _sweepAt)
        {
            _sweepAt = at;
            timer.Change(wait, Timeout.InfiniteTimeSpan);
        }
    }

    private void ReleaseAll()
    {
        foreach (var shard in _shards.All)
        {
            shard.Deletes.Dispose();
            foreach (var buffer in shard.Segments.Values)
            {
                _context.Metrics.Buffered(buffer.IsDiscarded ? 0 : -buffer.Rows);
                buffer.Dispose();
            }
        }
    }

    private static async Task AwaitPendingReadAsync(Task<LogEvent>? pendingRead)
    {
        if (pendingRead is null)
        {
            return;
        }

        try
        {
            await pendingRead;
        }
        catch (Exception e) when (e is OperationCanceledException or MiniMilvusException)
        {
            // Ignored: the loop is already exiting.
        }
    }

    private void OnTimer()
    {
        Interlocked.Exchange(ref _timerFired, 1);
        _wake.Pulse();
    }

    private static TimeSpan? Min(TimeSpan? a, TimeSpan b) => a is { } value && value < b ? value : b;
}
