using MiniMilvus.Core;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Woodpecker.Backends;
using MiniMilvus.Woodpecker.Metadata;
using MiniMilvus.Woodpecker.Reading;
using MiniMilvus.Woodpecker.Writing;

namespace MiniMilvus.Woodpecker.Compaction;

// Log compaction merges a completed segment's many small blocks into a few large objects, its sealed copy:
//
//   small blocks --> upload parts --> upload index (W7) --> Completed to Sealed (compare-and-set, W8)
//                --> grace period --> delete the small blocks ("sweep") --> mark the segment as swept
//
// Every step is idempotent, so the next owner can resume after a crash at any point.

/// <summary>
/// Seals the completed segments of this process's logs, one at a time. It sleeps until a segment ends or a timer is due. Logs that were
/// fenced here but failed to open are compacted too, because their log stores may be full.
/// </summary>
internal sealed class CompactionLoop : IAsyncDisposable
{
    private readonly ISegmentSealer _sealer;
    private readonly LogMetadata _metadata;
    private readonly LocalLogs _logs;
    private readonly CompactionSchedule _schedule;
    private readonly CompactionMetrics _metrics;
    private readonly BackgroundTask _loop;
    private readonly Lock _lock = new();
    private readonly SortedDictionary<(string Log, long Segment), string> _damaged = [];
    private readonly SortedDictionary<string, string> _failing = new(StringComparer.Ordinal);
    private readonly HashSet<string> _unopened = new(StringComparer.Ordinal);
    private string? _stopped;
    private (string Log, Task Ended)? _sealing;

    private CompactionLoop(
        Func<CompactionMetrics, ISegmentSealer> sealer, LogMetadata metadata, LocalLogs logs, WoodpeckerOptions options, TimeProvider time)
    {
        (_metadata, _logs, _schedule, _loop) = (metadata, logs, new CompactionSchedule(options, time), new BackgroundTask(RunAsync));
        _metrics = new CompactionMetrics(() =>
        {
            lock (_lock)
            {
                return (_damaged.Count, _schedule.SweepsPlanned, _stopped is not null);
            }
        });
        _sealer = sealer(_metrics);
        metadata.SegmentEnded = Schedule;
    }

    /// <summary>Returns null if the backend does not compact.</summary>
    public static CompactionLoop? TryCreate(
        ILogBackend backend, LogMetadata metadata, LocalLogs logs, WoodpeckerOptions options, TimeProvider time) =>
        backend.Sealer is { } sealer ? new CompactionLoop(sealer, metadata, logs, options, time) : null;

    public CompactionStatus Status
    {
        get
        {
            lock (_lock)
            {
                return new(
                    _metrics.Sealed, _metrics.Swept, _schedule.SweepsPlanned, _metrics.Failures, _failing.Values.FirstOrDefault(),
                    [.. _damaged.Values], _stopped, _metrics.Requests);
            }
        }
    }

    /// <summary>Clears the log's damage reports so that its segments are retried. Call it before compaction sees the new writer.</summary>
    public void Opening(string log)
    {
        lock (_lock)
        {
            _unopened.Remove(log);
            foreach (var key in _damaged.Keys.Where(k => k.Log == log).ToList())
            {
                _damaged.Remove(key);
            }
        }
    }

    /// <summary>Called when a log is opened or one of its segments ends.</summary>
    public void Schedule(string log)
    {
        _loop.Start();
        _schedule.Schedule(log);
    }

    /// <summary>Called when this process fenced a log but failed to open it.</summary>
    public void ScheduleUnopened(string log)
    {
        lock (_lock)
        {
            _unopened.Add(log);
        }

        Schedule(log);
    }

    /// <summary>Waits for a running compaction of a deleted log to discard its output. The writer must have stopped.</summary>
    public Task LeaveAsync(string log, CancellationToken ct)
    {
        lock (_lock)
        {
            return _sealing?.Log == log ? _sealing.Value.Ended.WaitAsync(ct) : Task.CompletedTask;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _loop.DisposeAsync();
        _metrics.Dispose();
    }

    private async Task RunAsync(CancellationToken ct)
    {
        await Task.Yield(); // Do not run on the thread that is opening the log.
        try
        {
            while (true)
            {
                var changed = _schedule.Changed;
                foreach (var log in _schedule.TakeLogs())
                {
                    await TrySealAsync(log, ct);
                }

                foreach (var sweep in _schedule.TakeSweeps())
                {
                    await TrySweepAsync(sweep, ct);
                    _schedule.Tried(sweep);
                }

                await _schedule.WaitForWorkAsync(changed, ct);
            }
        }
        catch (OperationCanceledException) when (ct.IsCancellationRequested)
        {
            return;
        }
        catch (Exception e)
        {
            // A bug: report it and stop compacting. The log stays intact whether or not its segments are sealed.
            lock (_lock)
            {
                _stopped = $"compaction stopped: {e.Message}";
            }

            _metrics.Failed();
        }
    }

    private async ValueTask SealAsync(string log, CancellationToken ct)
    {
        if (await FindTermAsync(log, ct) is not { } term)
        {
            return;
        }

        MiniMilvusException? failed = null;
        var segments = await _metadata.ListSegmentsAsync(log, ct);
        var atStores = segments.Count(s => s.Record is { State: LogSegmentState.Completed, Replicas: not null });
        foreach (var (segment, revision) in segments)
        {
            if (segment is { State: LogSegmentState.Sealed, IsSwept: false })
            {
                _schedule.PlanSweep(log, segment);
            }
            else if (segment.State == LogSegmentState.Completed && _sealer.Seals(segment) && !IsKnownDamaged(log, segment.Number))
            {
                try
                {
                    // The name is unique: the term identifies this writer, and the revision this incarnation of the log.
                    await SealAsync(log, segment, term, $"{term.Value}-{revision}", isPaced: segment.Replicas is null || atStores == 1, ct);
                }
                catch (MiniMilvusException e) when (e.Kind == ErrorKind.Unavailable && failed is null)
                {
                    failed = e; // Continue past one failed segment. A second failure suggests that the store is down.
                }
            }
        }

        if (failed is not null)
        {
            throw failed;
        }
    }

    /// <param name="isPaced">False lifts the rate limit, so that a backlog does not fill the log stores.</param>
    private async ValueTask SealAsync(string log, LogSegmentRecord segment, Term term, string name, bool isPaced, CancellationToken ct)
    {
        try
        {
            await _sealer.WriteAsync(log, segment, term, name, isPaced, ct);
            term = await FindTermAsync(log, ct) ?? term; // A log that fails to open gets a new term every few seconds.
            var sealedNow = await _metadata.SealSegmentAsync(log, term, segment.Number, name, ct);
            if (sealedNow?.SealedAs == name)
            {
                _metrics.SegmentSealed();
                _logs.Sealed(log, segment.Number);
            }
            else
            {
                await _sealer.DropAsync(log, segment.Number, name, ct); // A truncation or another seal won; not a takeover (W8).
            }

            if (sealedNow is { State: LogSegmentState.Sealed, IsSwept: false })
            {
                _schedule.PlanSweep(log, sealedNow);
            }
        }
        catch (MiniMilvusException e) when (e.Kind is ErrorKind.Corrupted or ErrorKind.Fenced or ErrorKind.NotFound)
        {
            await AbortSealAsync(log, segment, name, e, ct);
        }
    }

    /// <summary>Cleans up after a failed seal. Corruption is ignored if the segment has since been truncated or sealed.</summary>
    private async ValueTask AbortSealAsync(string log, LogSegmentRecord segment, string name, MiniMilvusException why, CancellationToken ct)
    {
        var now = (await _metadata.FindSegmentAsync(log, segment.Number, ct))?.Record;
        if (now?.State != LogSegmentState.Completed && now?.SealedAs != name)
        {
            // The record has changed, so even a delayed compare-and-set of ours can no longer succeed.
            await _sealer.DropAsync(log, segment.Number, name, ct);
        }

        if (why.Kind == ErrorKind.Corrupted && now?.State == LogSegmentState.Completed)
        {
            lock (_lock)
            {
                _damaged[(log, segment.Number)] = why.Message;
            }

            _metrics.Failed();
        }
    }

    private async ValueTask SweepAsync(PlannedSweep sweep, CancellationToken ct)
    {
        var (log, segment) = (sweep.Log, sweep.Segment);
        if (await FindTermAsync(log, ct) is null
            || await _metadata.FindSegmentAsync(log, segment, ct)
                is not { Record: { State: LogSegmentState.Sealed, IsSwept: false, SealedAs: { } name } })
        {
            _logs.Swept(log, segment);
            return; // Already swept, or left to the next owner or the garbage collector.
        }

        if (_logs.IsReadInBlocks(log, segment))
        {
            _schedule.Reschedule(sweep);
            return;
        }

        await _sealer.SweepAsync(log, segment, name, ct);
        await _metadata.MarkSweptAsync(log, segment, ct);
        _metrics.SegmentSwept();
        _logs.Swept(log, segment);
    }

    /// <summary>Retries transient failures with backoff.</summary>
    private async ValueTask TrySealAsync(string log, CancellationToken ct)
    {
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Sealing((log, ended.Task));
        try
        {
            if (await TryAsync($"compaction of log '{log}'", () => SealAsync(log, ct), ct))
            {
                _schedule.Succeeded(log);
            }
            else
            {
                _schedule.TryAgain(log);
            }
        }
        finally
        {
            Sealing(null);
            ended.SetResult();
        }
    }

    private void Sealing((string Log, Task Ended)? now)
    {
        lock (_lock)
        {
            _sealing = now;
        }
    }

    private async ValueTask TrySweepAsync(PlannedSweep sweep, CancellationToken ct)
    {
        if (!await TryAsync($"sweep of log segment {sweep.Log}/{sweep.Segment}", () => SweepAsync(sweep, ct), ct))
        {
            _schedule.Reschedule(sweep);
        }
    }

    private async ValueTask<bool> TryAsync(string what, Func<ValueTask> step, CancellationToken ct)
    {
        try
        {
            await step();
            lock (_lock)
            {
                _failing.Remove(what);
            }

            return true;
        }
        catch (MiniMilvusException e) when (e.Kind != ErrorKind.Internal)
        {
            ct.ThrowIfCancellationRequested();
            _metrics.Failed();
            lock (_lock)
            {
                _failing[what] = $"{what}: {e.Message}";
            }

            return false;
        }
    }

    /// <summary>The term in which this process compacts the log, or null if it does not own the log.</summary>
    private async ValueTask<Term?> FindTermAsync(string log, CancellationToken ct)
    {
        if (WriterOf(log) is { } writer)
        {
            return writer.Term;
        }

        lock (_lock)
        {
            if (!_unopened.Contains(log))
            {
                return null;
            }
        }

        return await _metadata.FindOwnTermAsync(log, ct);
    }

    private LogWriter? WriterOf(string log) => _logs.WriterOf(log) is { Failure: null, Stopped.IsCompleted: false } writer ? writer : null;

    private bool IsKnownDamaged(string log, long segment)
    {
        lock (_lock)
        {
            return _damaged.ContainsKey((log, segment));
        }
    }
}
