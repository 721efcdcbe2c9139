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
/// Seals the completed segments of this process's logs, one at a time. The loop sleeps until a segment ends or a timer is due. It also
/// compacts logs that this process fenced but failed to open: their log stores may be full, and compaction frees space there.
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
    private readonly SortedDictionary<string, string> _errorsByOperation = new(StringComparer.Ordinal);
    private readonly HashSet<string> _failedToOpen = new(StringComparer.Ordinal);
    private string? _stopReason;
    private (string Log, Task Ended)? _currentSeal;

    private CompactionLoop(
        Func<CompactionMetrics, ISegmentSealer> sealer, LogMetadata metadata, LocalLogs logs, WoodpeckerOptions options, TimeProvider time)
    {
        (_metadata, _logs, _schedule, _loop) = (metadata, logs, new CompactionSchedule(options, time), new BackgroundTask(RunAsync));
        _metrics = new CompactionMetrics(() =>
        {
            lock (_lock)
            {
                return (_damaged.Count, _schedule.SweepsPlanned, _stopReason is not null);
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
                    _metrics.Sealed, _metrics.Swept, _schedule.SweepsPlanned, _metrics.Failures, _errorsByOperation.Values.FirstOrDefault(),
                    [.. _damaged.Values], _stopReason, _metrics.Requests);
            }
        }
    }

    /// <summary>
    /// Call this while opening a log, before its new writer becomes visible to compaction. Clears the log's corruption reports, so that the
    /// affected segments are retried.
    /// </summary>
    public void OnLogOpening(string log)
    {
        lock (_lock)
        {
            _failedToOpen.Remove(log);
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
            _failedToOpen.Add(log);
        }

        Schedule(log);
    }

    /// <summary>
    /// Call this when deleting a log, after its writer has stopped. If the log is being compacted, waits until that compaction has ended
    /// and discarded its output.
    /// </summary>
    public Task OnLogDeletingAsync(string log, CancellationToken ct)
    {
        lock (_lock)
        {
            return _currentSeal?.Log == log ? _currentSeal.Value.Ended.WaitAsync(ct) : Task.CompletedTask;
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
                foreach (var log in _schedule.TakeDueLogs())
                {
                    await TrySealAsync(log, ct);
                }

                foreach (var sweep in _schedule.TakeDueSweeps())
                {
                    await TrySweepAsync(sweep, ct);
                    _schedule.FinishSweep(sweep);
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
                _stopReason = $"compaction stopped: {e.Message}";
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

        MiniMilvusException? firstFailure = null;
        var segments = await _metadata.ListSegmentsAsync(log, ct);
        var replicatedBacklog = segments.Count(s => s.Record is { State: LogSegmentState.Completed, Replicas: not null });
        foreach (var (segment, revision) in segments)
        {
            if (segment is { State: LogSegmentState.Sealed, IsSwept: false })
            {
                _schedule.PlanSweep(log, segment);
            }
            else if (segment.State == LogSegmentState.Completed && _sealer.ShouldSeal(segment) && !IsKnownDamaged(log, segment.Number))
            {
                try
                {
                    // The sealed copy gets a unique name: the term identifies this writer, and the metadata revision distinguishes
                    // this log from a deleted log of the same name.
                    await SealAsync(
                        log, segment, term, $"{term.Value}-{revision}", isPaced: segment.Replicas is null || replicatedBacklog == 1, ct);
                }
                catch (MiniMilvusException e) when (e.Kind == ErrorKind.Unavailable && firstFailure is null)
                {
                    firstFailure = e; // Continue past one failed segment. A second failure suggests that the store is down.
                }
            }
        }

        if (firstFailure is not null)
        {
            throw firstFailure;
        }
    }

    /// <param name="isPaced">False lifts the rate limit, so that a backlog does not fill the log stores.</param>
    private async ValueTask SealAsync(string log, LogSegmentRecord segment, Term term, string name, bool isPaced, CancellationToken ct)
    {
        try
        {
            await _sealer.WriteAsync(log, segment, term, name, isPaced, ct);
            term = await FindTermAsync(log, ct) ?? term; // Refresh the term: each attempt to open the log raises it.
            var updated = await _metadata.SealSegmentAsync(log, term, segment.Number, name, ct);
            if (updated?.SealedAs == name)
            {
                _metrics.SegmentSealed();
                _logs.Sealed(log, segment.Number);
            }
            else
            {
                // The segment was truncated or sealed under another name first. This does not mean that we were fenced (W8).
                await _sealer.DropAsync(log, segment.Number, name, ct);
            }

            if (updated is { State: LogSegmentState.Sealed, IsSwept: false })
            {
                _schedule.PlanSweep(log, updated);
            }
        }
        catch (MiniMilvusException e) when (e.Kind is ErrorKind.Corrupted or ErrorKind.Fenced or ErrorKind.NotFound)
        {
            await AbortSealAsync(log, segment, name, e, ct);
        }
    }

    /// <summary>Cleans up after a failed seal. Corruption is ignored if the segment has since been truncated or sealed.</summary>
    private async ValueTask AbortSealAsync(
        string log, LogSegmentRecord segment, string name, MiniMilvusException error, CancellationToken ct)
    {
        var current = (await _metadata.FindSegmentAsync(log, segment.Number, ct))?.Record;
        if (current?.State != LogSegmentState.Completed && current?.SealedAs != name)
        {
            // Our copy is safe to delete: the segment is no longer Completed, so even a delayed compare-and-set cannot publish it.
            await _sealer.DropAsync(log, segment.Number, name, ct);
        }

        if (error.Kind == ErrorKind.Corrupted && current?.State == LogSegmentState.Completed)
        {
            lock (_lock)
            {
                _damaged[(log, segment.Number)] = error.Message;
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

        if (_logs.AreOriginalBlocksInUse(log, segment))
        {
            _schedule.Reschedule(sweep);
            return;
        }

        await _sealer.SweepAsync(log, segment, name, ct);
        await _metadata.MarkSweptAsync(log, segment, ct);
        _metrics.SegmentSwept();
        _logs.Swept(log, segment);
    }

    /// <summary>Seals the log's completed segments. After a failure, schedules a retry with backoff.</summary>
    private async ValueTask TrySealAsync(string log, CancellationToken ct)
    {
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        SetCurrentSeal((log, ended.Task));
        try
        {
            if (await TryRunAsync($"compaction of log '{log}'", () => SealAsync(log, ct), ct))
            {
                _schedule.ResetBackoff(log);
            }
            else
            {
                _schedule.ScheduleRetry(log);
            }
        }
        finally
        {
            SetCurrentSeal(null);
            ended.SetResult();
        }
    }

    private void SetCurrentSeal((string Log, Task Ended)? current)
    {
        lock (_lock)
        {
            _currentSeal = current;
        }
    }

    private async ValueTask TrySweepAsync(PlannedSweep sweep, CancellationToken ct)
    {
        if (!await TryRunAsync($"sweep of log segment {sweep.Log}/{sweep.Segment}", () => SweepAsync(sweep, ct), ct))
        {
            _schedule.Reschedule(sweep);
        }
    }

    private async ValueTask<bool> TryRunAsync(string operation, Func<ValueTask> step, CancellationToken ct)
    {
        try
        {
            await step();
            lock (_lock)
            {
                _errorsByOperation.Remove(operation);
            }

            return true;
        }
        catch (MiniMilvusException e) when (e.Kind != ErrorKind.Internal)
        {
            ct.ThrowIfCancellationRequested();
            _metrics.Failed();
            lock (_lock)
            {
                _errorsByOperation[operation] = $"{operation}: {e.Message}";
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
            if (!_failedToOpen.Contains(log))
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
