using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker.GarbageCollection;

/// <summary>
/// Measures the time since segments were truncated, for retention (W12). The wall clock is read once per segment and the monotonic clock
/// after that, so later clock jumps do not affect retention. A timestamp in the future counts as age zero.
/// </summary>
internal sealed class TruncationAges(TimeProvider time)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, Dictionary<Truncation, Observation>> _observations = new(StringComparer.Ordinal);

    /// <summary>The time since the lowest-numbered segment was truncated.</summary>
    /// <param name="marked">All truncated segments of the log. Any others are dropped from the cache.</param>
    public TimeSpan AgeOfOldest(string log, IReadOnlyCollection<LogSegmentRecord> marked)
    {
        lock (_lock)
        {
            var previous = _observations.GetValueOrDefault(log);
            var current = _observations[log] = marked.Select(m => new Truncation(m.Number, m.TruncatedAt!.Value)).ToDictionary(
                mark => mark, mark => previous is not null && previous.TryGetValue(mark, out var seen) ? seen : Observe(mark));
            var oldest = current.MinBy(s => s.Key.Segment).Value;
            return oldest.Age + time.GetElapsedTime(oldest.Timestamp);
        }
    }

    public void Forget(string log)
    {
        lock (_lock)
        {
            _observations.Remove(log);
        }
    }

    private Observation Observe(Truncation mark)
    {
        var age = time.GetUtcNow() - mark.TruncatedAt;
        return new Observation(age > TimeSpan.Zero ? age : TimeSpan.Zero, time.GetTimestamp());
    }

    private readonly record struct Truncation(long Segment, DateTimeOffset TruncatedAt);

    private readonly record struct Observation(TimeSpan Age, long Timestamp);
}
