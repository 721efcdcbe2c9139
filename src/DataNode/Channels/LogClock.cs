using MiniMilvus.Core.Time;

namespace MiniMilvus.DataNode.Channels;

/// <summary>
/// A monotonic clock that skips ahead when the log's ticks advance faster than it does. A replay therefore restores the age of buffered
/// rows and deletes, and a restart does not postpone their flush.
/// </summary>
internal sealed class LogClock(TimeProvider time)
{
    private (Timestamp Tick, long At)? _origin;
    private long _skipped;

    /// <summary>In the unit of <see cref="TimeProvider.GetTimestamp"/>.</summary>
    public long Now => time.GetTimestamp() + _skipped;

    /// <summary>Returns the time at which a message with this tick is consumed.</summary>
    public long AdvanceTo(Timestamp tick)
    {
        var now = time.GetTimestamp();
        var origin = _origin ??= (tick, now);
        var seconds = (tick.UnixMilliseconds - origin.Tick.UnixMilliseconds) / 1000;
        _skipped = Math.Max(_skipped, origin.At + (seconds * time.TimestampFrequency) - now);
        return now + _skipped;
    }
}
