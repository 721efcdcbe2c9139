namespace MiniMilvus.Woodpecker.GarbageCollection;

/// <summary>Tracks the uncollected segments of the logs that this process owns or truncates, and when each log is due.</summary>
internal sealed class GcBacklog(TimeProvider time)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, State> _logs = new(StringComparer.Ordinal);

    /// <summary>Sums over all logs.</summary>
    /// <param name="Oldest">The age of the oldest pending truncation, or zero.</param>
    /// <param name="Failed">Logs whose last pass failed.</param>
    public readonly record struct Totals(long Segments, long Bytes, TimeSpan Oldest, int Failed);

    /// <summary>Makes the log due immediately.</summary>
    public void Schedule(string log)
    {
        lock (_lock)
        {
            if (!_logs.TryGetValue(log, out var state))
            {
                _logs[log] = state = new State();
            }

            (state.DueAt, state.ScheduleCount) = (time.GetTimestamp(), state.ScheduleCount + 1);
        }
    }

    public void Forget(string log)
    {
        lock (_lock)
        {
            _logs.Remove(log);
        }
    }

    /// <summary>One garbage collection pass over a log.</summary>
    /// <param name="In">The time until the pass is due; zero or negative if it is due now.</param>
    /// <param name="ScheduleCount">Detects whether the log is scheduled again during the pass.</param>
    /// <param name="Known">Segment sizes cached from earlier passes.</param>
    /// <param name="Sweeps">Whether to scan for orphans: on the first pass, and after a pass that deleted something.</param>
    public sealed record Visit(string Log, TimeSpan In, long ScheduleCount, IReadOnlyDictionary<long, long> Known, bool Sweeps);

    /// <summary>The pass that is due first, or null if there is none.</summary>
    public Visit? Next()
    {
        lock (_lock)
        {
            Visit? next = null;
            var (soonest, now) = (long.MaxValue, time.GetTimestamp());
            foreach (var (log, state) in _logs)
            {
                if (state.DueAt < soonest)
                {
                    soonest = state.DueAt;
                    next = new(log, time.GetElapsedTime(now, soonest), state.ScheduleCount,
                        state.Kept.ToDictionary(k => k.Number, k => k.Bytes), state.Sweeps);
                }
            }

            return next;
        }
    }

    /// <summary>Records a finished pass. A log that was scheduled again in the meantime stays due.</summary>
    public void Visited(Visit visit, GcResult result)
    {
        lock (_lock)
        {
            if (!_logs.TryGetValue(visit.Log, out var state))
            {
                return;
            }

            (state.Kept, state.Failure, state.Failures, state.Sweeps) = (result.Left, null, 0, result.IsProductive);
            if (state.ScheduleCount != visit.ScheduleCount)
            {
                return;
            }

            if (result.DueIn is { } due)
            {
                state.DueAt = After(due);
            }
            else
            {
                _logs.Remove(visit.Log);
            }
        }
    }

    /// <summary>Schedules a retry with capped exponential backoff. Returns true for the first of consecutive failures.</summary>
    public bool Failed(string log, Exception why, TimeSpan retry)
    {
        lock (_lock)
        {
            if (!_logs.TryGetValue(log, out var state))
            {
                return false;
            }

            state.Failure = why;
            state.DueAt = After(retry * (1 << Math.Min(state.Failures, 5)));
            return state.Failures++ == 0;
        }
    }

    public Totals Sum()
    {
        lock (_lock)
        {
            var kept = _logs.Values.SelectMany(s => s.Kept).ToList();
            var oldest = kept.Count == 0 ? TimeSpan.Zero : time.GetUtcNow() - kept.Min(k => k.TruncatedAt);
            return new(kept.Count, kept.Sum(k => k.Bytes), oldest > TimeSpan.Zero ? oldest : TimeSpan.Zero,
                _logs.Values.Count(s => s.Failure is not null));
        }
    }

    private long After(TimeSpan wait) => time.GetTimestamp() + (long)Math.Ceiling(wait.TotalSeconds * time.TimestampFrequency);

    private sealed class State
    {
        public long DueAt { get; set; }

        public long ScheduleCount { get; set; }

        public bool Sweeps { get; set; } = true;

        public IReadOnlyList<KeptSegment> Kept { get; set; } = [];

        public Exception? Failure { get; set; }

        public int Failures { get; set; }
    }
}
