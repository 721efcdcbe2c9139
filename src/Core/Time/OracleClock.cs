using MiniMilvus.Core.Errors;

namespace MiniMilvus.Core.Time;

/// <summary>
/// The oracle's time as this process knows it: its newest grant, and how long ago that was by a clock that nobody sets. Whoever asks
/// whether a timestamp is old or lies ahead asks here. A wall clock may be set back below what the oracle has granted, or may be ahead of
/// it, and decides nothing.
/// </summary>
public sealed class OracleClock(ITimestampOracle oracle, TimeProvider time)
{
    private Grant? _newest;

    /// <summary>
    /// A timestamp that covers all that the oracle granted more than <paramref name="age"/> ago. Subtracting the age from the present would
    /// not do: a new coordinator starts seconds ahead of its predecessor, and then runs at half speed until the wall clock has caught up.
    /// So this counts back at half speed, from the first grant after that moment.
    /// </summary>
    internal async ValueTask<Timestamp> CoveringAsync(TimeSpan age, CancellationToken ct)
    {
        var began = time.GetTimestamp();
        var newest = await RecentAsync(age / 2, ct);
        var grant = newest.Previous is { } previous && time.GetElapsedTime(previous.At, began) <= age ? previous : newest;
        var distance = age - time.GetElapsedTime(grant.At, began);
        return distance > TimeSpan.Zero ? grant.Timestamp.Minus(distance / 2) : grant.Timestamp.Plus(-distance);
    }

    /// <summary>
    /// How far a timestamp lies ahead of now. The oracle is asked only when that seems to be more than <paramref name="allowed"/>; zero
    /// when it has never answered.
    /// </summary>
    public async ValueTask<TimeSpan> AheadAsync(Timestamp given, TimeSpan allowed, CancellationToken ct)
    {
        var known = Volatile.Read(ref _newest);
        if (known is null || Between(NowBy(known), given) > allowed)
        {
            try
            {
                known = await AskAsync(ct);
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Unavailable)
            {
                return known is null ? TimeSpan.Zero : Between(NowBy(known), given);
            }
        }

        return Between(NowBy(known), given);
    }

    private static TimeSpan Between(Timestamp from, Timestamp to) => TimeSpan.FromMilliseconds(to.UnixMilliseconds - from.UnixMilliseconds);

    private Timestamp NowBy(Grant known) =>
        Timestamp.FromUnixMilliseconds(known.Timestamp.UnixMilliseconds).Plus(time.GetElapsedTime(known.At));

    /// <summary>Returns an older grant only if the oracle does not answer.</summary>
    private async ValueTask<Grant> RecentAsync(TimeSpan ageMax, CancellationToken ct)
    {
        var known = Volatile.Read(ref _newest);
        try
        {
            return known is null || time.GetElapsedTime(known.At) > ageMax ? await AskAsync(ct) : known;
        }
        catch (MiniMilvusException e) when (known is not null && e.Kind == ErrorKind.Unavailable)
        {
            return known;
        }
    }

    private async ValueTask<Grant> AskAsync(CancellationToken ct)
    {
        var (at, previous) = (time.GetTimestamp(), Volatile.Read(ref _newest));
        var granted = (await oracle.AllocateTimestampsAsync(1, ct)).First;
        var grant = new Grant(granted, at, previous is null ? null : previous with { Previous = null });
        Volatile.Write(ref _newest, grant);
        return grant;
    }

    /// <param name="At">When it was requested, so it is above every timestamp granted before then.</param>
    private sealed record Grant(Timestamp Timestamp, long At, Grant? Previous);
}
