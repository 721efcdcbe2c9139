using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;

namespace MiniMilvus.StreamingNode.Append;

/// <summary>
/// Station 6: assigns timeticks, which are unique and increasing on the pchannel. For each group of requests, it obtains a new range of
/// timestamps (a grant) from the coordinator (T8). The coordinator rejects stale terms (T7), so an owner that has been replaced can neither
/// write nor publish a tick.
/// </summary>
internal sealed class TimeTickStage(PChannel channel, Term term, ITimestampOracle oracle, Timestamp last)
{
    /// <summary>The most recently assigned tick.</summary>
    public Timestamp Last { get; private set; } = last;

    public async ValueTask<TickGrant> BeginGroupAsync(int count, CancellationToken ct)
    {
        var range = await oracle.AllocateTicksAsync(channel, term, count, ct);
        if (range.First <= Last)
        {
            throw MiniMilvusException.Internal($"pchannel {channel}: granted tick {range.First} is not above {Last} (T6)");
        }

        return new TickGrant(this, range);
    }

    /// <summary>Throws unless the term is still current (T7). Thread-safe.</summary>
    public async ValueTask RequireTermAsync(CancellationToken ct)
    {
        try
        {
            await oracle.AllocateTicksAsync(channel, term, count: 1, ct);
        }
        catch (MiniMilvusException e) when (e.Reason == ErrorReason.DiskFull)
        {
            // A coordinator that cannot store its timestamp limit has still confirmed the term (Q8).
        }
    }

    /// <summary>The ticks granted for one group.</summary>
    public sealed class TickGrant(TimeTickStage stage, TimestampRange range)
    {
        private int _used;

        public Timestamp First => range.First;

        public Timestamp Next() => stage.Last = range[_used++];
    }
}
