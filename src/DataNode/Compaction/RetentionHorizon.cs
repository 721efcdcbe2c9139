using MiniMilvus.Core.Time;

namespace MiniMilvus.DataNode.Compaction;

/// <summary>
/// Computes the retention horizon: the current time minus the retention period. History older than the horizon is deleted permanently, so a
/// forward clock jump must not advance it. After a jump, the horizon follows the local monotonic clock for one full period, and only then
/// adopts the new time. A jump before the first call cannot be detected, because it looks like downtime.
/// </summary>
internal sealed class RetentionHorizon(TimeSpan period, TimeProvider time)
{
    private readonly Lock _lock = new();
    private (Timestamp Timestamp, long At)? _baseline;
    private long? _jumpedAt;

    /// <param name="now">The current time according to the timestamp oracle.</param>
    public Timestamp At(Timestamp now)
    {
        lock (_lock)
        {
            var monotonicNow = time.GetTimestamp();
            if (_baseline is { } baseline
                && baseline.Timestamp.Plus(time.GetElapsedTime(baseline.At, monotonicNow)) is var expected && now > expected)
            {
                _jumpedAt ??= monotonicNow;
                if (time.GetElapsedTime(_jumpedAt.Value, monotonicNow) < period)
                {
                    return expected.Minus(period);
                }
            }

            (_baseline, _jumpedAt) = ((now, monotonicNow), null);
            return now.Minus(period);
        }
    }
}
