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
    /// <param name="truncatedSegments">All truncated segments of the log. Any others are dropped from the cache.</param>
    public TimeSpan AgeOfOldest(string log, IReadOnlyCollection<LogSegmentRecord> truncatedSegments)
    {
        lock (_lock)
        {
            var previous = _observations.GetValueOrDefault(log);
            var current = new Dictionary<Truncation, Observation>();
            foreach (var segment in truncatedSegments)
            {
                var truncation = new Truncation(segment.Number, segment.TruncatedAt!.Value);
                var observation = previous is not null && previous.TryGetValue(truncation, out var seen) ? seen : Observe(truncation);
                current.Add(truncation, observation);
            }

            _observations[log] = current;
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

    private Observation Observe(Truncation truncation)
    {
        var age = time.GetUtcNow() - truncation.TruncatedAt;
        return new Observation(age > TimeSpan.Zero ? age : TimeSpan.Zero, time.GetTimestamp());
    }

    private readonly record struct Truncation(long Segment, DateTimeOffset TruncatedAt);

    /// <summary>A truncation's age by the wall clock when it was first seen, and the monotonic timestamp of that moment.</summary>
    private readonly record struct Observation(TimeSpan Age, long Timestamp);
}
