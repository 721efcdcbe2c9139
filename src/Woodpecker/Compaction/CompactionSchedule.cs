using MiniMilvus.Core.Concurrency;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker.Compaction;

/// <summary>A scheduled deletion of a sealed segment's original blocks.</summary>
/// <param name="Grace">How long the blocks are kept after sealing, for readers in other processes.</param>
/// <param name="IsRunning">The sweep is running; it still counts as pending.</param>
internal sealed record PlannedSweep(string Log, long Segment, long ScheduledAt, TimeSpan Delay, TimeSpan Grace, bool IsRunning = false);

/// <summary>The compaction loop's work queue: changed logs, retries, and sweeps that wait for their grace period.</summary>
internal sealed class CompactionSchedule(WoodpeckerOptions options, TimeProvider time)
{
    private static readonly TimeSpan RetryDelayMax = TimeSpan.FromMinutes(1);
    private readonly AsyncSignal _changed = new();
    private readonly Lock _lock = new();
    private readonly HashSet<string> _scheduled = new(StringComparer.Ordinal);
    private readonly Dictionary<(string Log, long Segment), PlannedSweep> _sweeps = [];
    private readonly Dictionary<string, Retry> _retries = new(StringComparer.Ordinal);

    /// <summary>Completes at the next change. Get it before checking the state, to avoid a lost wakeup.</summary>
    public Task Changed => _changed.Next;

    public int SweepsPlanned
    {
        get
        {
            lock (_lock)
            {
                return _sweeps.Count;
            }
        }
    }

    public void Schedule(string log)
    {
        lock (_lock)
        {
            _scheduled.Add(log);
        }

        _changed.Pulse();
    }

    public void PlanSweep(string log, LogSegmentRecord segment)
    {
        var grace = segment.Replicas is null ? options.CompactionGrace : options.StoreGrace;
        lock (_lock)
        {
            _sweeps.TryAdd((log, segment.Number), new PlannedSweep(log, segment.Number, time.GetTimestamp(), grace, grace));
        }
    }

    /// <summary>Postpones a sweep because a reader still uses the blocks or the store failed.</summary>
    public void Reschedule(PlannedSweep sweep)
    {
        var delay = sweep.Grace > options.CompactionRetryDelay ? sweep.Grace : options.CompactionRetryDelay;
        lock (_lock)
        {
            _sweeps[(sweep.Log, sweep.Segment)] = sweep with { ScheduledAt = time.GetTimestamp(), Delay = delay, IsRunning = false };
        }
    }

    /// <summary>Removes an attempted sweep unless it was rescheduled.</summary>
    public void FinishSweep(PlannedSweep sweep)
    {
        lock (_lock)
        {
            if (_sweeps.TryGetValue((sweep.Log, sweep.Segment), out var current) && current.IsRunning)
            {
                _sweeps.Remove((sweep.Log, sweep.Segment));
            }
        }
    }

    /// <summary>Schedules a retry with exponential backoff.</summary>
    public void ScheduleRetry(string log)
    {
        lock (_lock)
        {
            var delay = _retries.TryGetValue(log, out var last) ? last.Delay * 2 : options.CompactionRetryDelay;
            _retries[log] = new Retry(time.GetTimestamp(), delay < RetryDelayMax ? delay : RetryDelayMax, IsRunning: false);
        }
    }

    public void ResetBackoff(string log)
    {
        lock (_lock)
        {
            _retries.Remove(log);
        }
    }

    public List<string> TakeDueLogs()
    {
        lock (_lock)
        {
            var due = _retries.Where(r => !r.Value.IsRunning && time.GetElapsedTime(r.Value.ScheduledAt) >= r.Value.Delay)
                .Select(r => r.Key).Union(_scheduled).Order(StringComparer.Ordinal).ToList();
            foreach (var log in due.Where(_retries.ContainsKey))
            {
                _retries[log] = _retries[log] with { IsRunning = true };
            }

            _scheduled.Clear();
            return due;
        }
    }

    public List<PlannedSweep> TakeDueSweeps()
    {
        lock (_lock)
        {
            var due = _sweeps.Values.Where(s => !s.IsRunning && time.GetElapsedTime(s.ScheduledAt) >= s.Delay)
                .OrderBy(s => s.Log, StringComparer.Ordinal).ThenBy(s => s.Segment).ToList();
            due.ForEach(s => _sweeps[(s.Log, s.Segment)] = s with { IsRunning = true });
            return due;
        }
    }

    /// <summary>Waits until <paramref name="changed"/> completes or a retry or sweep is due.</summary>
    public async Task WaitForWorkAsync(Task changed, CancellationToken ct)
    {
        if (TimeUntilNextDue() is not { } next)
        {
            await changed.WaitAsync(ct);
            return;
        }

        if (next > TimeSpan.Zero)
        {
            using var cancelTimer = CancellationTokenSource.CreateLinkedTokenSource(ct);
            // Round up: timers truncate to milliseconds, and firing early would cause a busy loop.
            var roundedUp = TimeSpan.FromMilliseconds(Math.Ceiling(next.TotalMilliseconds));
            await Task.WhenAny(changed, Task.Delay(roundedUp, time, cancelTimer.Token));
            cancelTimer.Cancel();
        }

        ct.ThrowIfCancellationRequested();
    }

    private TimeSpan? TimeUntilNextDue()
    {
        lock (_lock)
        {
            return _sweeps.Values.Where(s => !s.IsRunning).Select(s => s.Delay - time.GetElapsedTime(s.ScheduledAt))
                .Concat(_retries.Values.Where(r => !r.IsRunning).Select(r => r.Delay - time.GetElapsedTime(r.ScheduledAt)))
                .Cast<TimeSpan?>().Min();
        }
    }

    /// <param name="IsRunning">The retry is running. Its delay is kept for the next backoff.</param>
    private sealed record Retry(long ScheduledAt, TimeSpan Delay, bool IsRunning);
}
