using MiniMilvus.Core.Time;

namespace MiniMilvus.DataNode.Compaction;

/// <summary>
/// Computes the current time minus a retention period. Data below this horizon is deleted permanently, so a forward clock jump must not
/// advance it. The horizon follows the monotonic clock instead, and accepts a jump only after a full period. A jump before the first call
/// is indistinguishable from downtime.
/// </summary>
internal sealed class RetentionHorizon(TimeSpan span, TimeProvider time)
{
    private readonly Lock _lock = new();
    private (Timestamp Timestamp, long At)? _from;
    private long? _jumpedAt;

    /// <param name="now">A fresh timestamp from the oracle.</param>
    public Timestamp At(Timestamp now)
    {
        lock (_lock)
        {
            var at = time.GetTimestamp();
            if (_from is { } from && from.Timestamp.Plus(time.GetElapsedTime(from.At, at)) is var steady && now > steady)
            {
                _jumpedAt ??= at;
                if (time.GetElapsedTime(_jumpedAt.Value, at) < span)
                {
                    return steady.Minus(span);
                }
            }

            (_from, _jumpedAt) = ((now, at), null);
            return now.Minus(span);
        }
    }
}
