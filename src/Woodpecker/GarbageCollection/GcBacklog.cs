namespace MiniMilvus.Woodpecker.GarbageCollection;

/// <summary>
/// Tracks, for each log that this process owns or truncates, the truncated segments that have not been deleted yet and the time of the next
/// garbage collection pass.
/// </summary>
internal sealed class GcBacklog(TimeProvider time)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, State> _logs = new(StringComparer.Ordinal);

    /// <summary>Sums over all logs.</summary>
    /// <param name="Oldest">The longest time that a truncated segment has been waiting for deletion; zero if there is none.</param>
    /// <param name="Failed">Logs whose last pass failed.</param>
    public readonly record struct Totals(long Segments, long Bytes, TimeSpan Oldest, int Failed);

    /// <summary>Requests an immediate pass over the log.</summary>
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
    /// <param name="DueIn">The time until the pass is due; zero or negative if it is due now.</param>
    /// <param name="ScheduleCount">How often the log had been scheduled before the pass, to detect new requests during it.</param>
    /// <param name="CachedSizes">Segment sizes cached from earlier passes.</param>
    /// <param name="ScansForOrphans">
    /// Whether to look for segment data that has no metadata record. True for the first pass and after a pass that deleted data.
    /// </param>
    public sealed record Pass(
        string Log, TimeSpan DueIn, long ScheduleCount, IReadOnlyDictionary<long, long> CachedSizes, bool ScansForOrphans);

    /// <summary>The pass that is due first, or null if there is none.</summary>
    public Pass? NextPass()
    {
        lock (_lock)
        {
            Pass? next = null;
            var (soonest, now) = (long.MaxValue, time.GetTimestamp());
            foreach (var (log, state) in _logs)
            {
                if (state.DueAt < soonest)
                {
                    soonest = state.DueAt;
                    next = new(log, time.GetElapsedTime(now, soonest), state.ScheduleCount,
                        state.Retained.ToDictionary(k => k.Number, k => k.Bytes), state.ScansForOrphans);
                }
            }

            return next;
        }
    }

    /// <summary>Records a successful pass. If the log was scheduled again during the pass, the next pass is due immediately.</summary>
    public void RecordSuccess(Pass pass, GcResult result)
    {
        lock (_lock)
        {
            if (!_logs.TryGetValue(pass.Log, out var state))
            {
                return;
            }

            (state.Retained, state.LastError, state.FailureCount, state.ScansForOrphans) =
                (result.Remaining, null, 0, result.HasDeletedData);
            if (state.ScheduleCount != pass.ScheduleCount)
            {
                return;
            }

            if (result.DueIn is { } due)
            {
                state.DueAt = TimestampAfter(due);
            }
            else
            {
                _logs.Remove(pass.Log);
            }
        }
    }

    /// <summary>Schedules a retry with capped exponential backoff. Returns true if this is the first failure in a row.</summary>
    public bool RecordFailure(string log, Exception error, TimeSpan baseDelay)
    {
        lock (_lock)
        {
            if (!_logs.TryGetValue(log, out var state))
            {
                return false;
            }

            state.LastError = error;
            state.DueAt = TimestampAfter(baseDelay * (1 << Math.Min(state.FailureCount, 5)));
            return state.FailureCount++ == 0;
        }
    }

    public Totals Sum()
    {
        lock (_lock)
        {
            var retained = _logs.Values.SelectMany(s => s.Retained).ToList();
            var oldest = retained.Count == 0 ? TimeSpan.Zero : time.GetUtcNow() - retained.Min(k => k.TruncatedAt);
            return new(retained.Count, retained.Sum(k => k.Bytes), oldest > TimeSpan.Zero ? oldest : TimeSpan.Zero,
                _logs.Values.Count(s => s.LastError is not null));
        }
    }

    private long TimestampAfter(TimeSpan wait) => time.GetTimestamp() + (long)Math.Ceiling(wait.TotalSeconds * time.TimestampFrequency);

    private sealed class State
    {
        public long DueAt { get; set; }

        public long ScheduleCount { get; set; }

        public bool ScansForOrphans { get; set; } = true;

        public IReadOnlyList<RetainedSegment> Retained { get; set; } = [];

        public Exception? LastError { get; set; }

        public int FailureCount { get; set; }
    }
}
