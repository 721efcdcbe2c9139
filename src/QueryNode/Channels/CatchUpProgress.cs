using MiniMilvus.Core.Time;

namespace MiniMilvus.QueryNode.Channels;

/// <summary>Estimates replay progress from timestamps, because the end of the log is unknown until it is reached.</summary>
internal sealed class CatchUpProgress(Timestamp from, TimeProvider time)
{
    private ulong _lastTick = from.Value;

    public int Percent
    {
        get
        {
            var totalMilliseconds = Math.Max(1, time.GetUtcNow().ToUnixTimeMilliseconds() - from.UnixMilliseconds);
            return (int)Math.Clamp(
                100 * (new Timestamp(Volatile.Read(ref _lastTick)).UnixMilliseconds - from.UnixMilliseconds) / totalMilliseconds, 0, 99);
        }
    }

    public void Reached(Timestamp tick) => Volatile.Write(ref _lastTick, tick.Value);
}
