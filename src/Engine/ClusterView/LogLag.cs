using MiniMilvus.Contracts.Internal.Cluster;
using MiniMilvus.Core;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Time;
using MiniMilvus.LiveView.Cluster;

namespace MiniMilvus.Engine.ClusterView;

/// <summary>
/// Converts a consumer's position into lag. Only a channel's owner knows the time and size of its entries, so it sends a sample of them,
/// and the leader can ask owners and consumers at the same time. The sample thins out with age, and understates a lag by at most 10 %.
/// </summary>
internal static class LogLag
{
    private const double Growth = 1.1;

    /// <param name="recent">In log order.</param>
    /// <returns>Newest first. The newest and the oldest entry are always included.</returns>
    public static IEnumerable<LogMark> Sample(IReadOnlyList<(LogMessage Message, long Bytes)> recent)
    {
        var (bytes, markedBytes, markedAge) = (0L, 0L, 0L);
        for (var i = recent.Count - 1; i >= 0; i--)
        {
            var (position, time) = (recent[i].Message.Position, recent[i].Message.TimeTick.UnixMilliseconds);
            var age = recent[^1].Message.TimeTick.UnixMilliseconds - time;
            bytes += recent[i].Bytes;
            if (i == 0 || bytes > markedBytes * Growth || age > markedAge * Growth)
            {
                (markedBytes, markedAge) = (bytes, age);
                yield return new LogMark { Segment = position.Segment, Entry = position.Entry, Time = time, Bytes = bytes };
            }
        }
    }

    /// <param name="next">The first position that the consumer has not processed.</param>
    /// <param name="tick">The tick at that position, if known. It is used only if the position is older than the sample.</param>
    public static Lag Of(OpenChannel channel, LogPosition next, Timestamp? tick, DateTimeOffset now)
    {
        if (channel.Marks.LastOrDefault(m => PositionOf(m) >= next) is not { } oldest)
        {
            return Lag.None;
        }

        var (since, bytes) = ReferenceEquals(oldest, channel.Marks[^1]) && PositionOf(oldest) > next && channel.BacklogBytes > oldest.Bytes
            ? (Math.Min(oldest.Time, tick?.UnixMilliseconds ?? long.MaxValue), channel.BacklogBytes)
            : (oldest.Time, oldest.Bytes);

        // Ticks run ahead of the clock for a while after a coordinator failover.
        return new Lag((Math.Max(now.ToUnixTimeMilliseconds(), channel.Marks[0].Time) - since) / 1000.0, bytes);
    }

    private static LogPosition PositionOf(LogMark mark) => new(mark.Segment, mark.Entry);
}
