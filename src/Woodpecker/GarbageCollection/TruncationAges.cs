using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker.GarbageCollection;

/// <summary>
/// Measures the time since segments were truncated, for retention (W12). The wall clock is read once per segment and the monotonic clock
/// after that, so later clock jumps do not affect retention. A timestamp in the future counts as age zero.
/// </summary>
internal sealed class TruncationAges(TimeProvider time)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, Dictionary<Mark, Observation>> _seen = new(StringComparer.Ordinal);

    /// <summary>The age of the lowest-numbered segment.</summary>
    /// <param name="marked">All truncated segments of the log. Any others are dropped from the cache.</param>
    public TimeSpan OfOldest(string log, IReadOnlyCollection<LogSegmentRecord> marked)
    {
        lock (_lock)
        {
            var before = _seen.GetValueOrDefault(log);
            var now = _seen[log] = marked.Select(m => new Mark(m.Number, m.TruncatedAt!.Value)).ToDictionary(
                mark => mark, mark => before is not null && before.TryGetValue(mark, out var seen) ? seen : Observe(mark));
            var oldest = now.MinBy(s => s.Key.Segment).Value;
            return oldest.Age + time.GetElapsedTime(oldest.At);
        }
    }

    public void Forget(string log)
    {
        lock (_lock)
        {
            _seen.Remove(log);
        }
    }

    private Observation Observe(Mark mark)
    {
        var age = time.GetUtcNow() - mark.TruncatedAt;
        return new Observation(age > TimeSpan.Zero ? age : TimeSpan.Zero, time.GetTimestamp());
    }

    private readonly record struct Mark(long Segment, DateTimeOffset TruncatedAt);

    private readonly record struct Observation(TimeSpan Age, long At);
}
