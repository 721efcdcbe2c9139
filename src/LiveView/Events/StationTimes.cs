using System.Collections.Immutable;
using MiniMilvus.Core.Events;

namespace MiniMilvus.LiveView.Events;

/// <summary>
/// When something reached the stations of its way, by the clock's timestamps. The first time counts: a log is read by several.
/// </summary>
internal sealed class StationTimes(StationWay way)
{
    private static readonly ImmutableArray<ImmutableArray<StationDefinition>> ByWay =
        [.. Enum.GetValues<StationWay>().Select(w => StationTable.All.Where(d => d.Way == w).ToImmutableArray())];

    private readonly long[] _reached = new long[ByWay[(int)way].Length];

    /// <summary>False when it had been there before.</summary>
    public bool Reach(Station station, long at)
    {
        ref var reached = ref _reached[StationTable.Of(station).Number - 1];
        if (reached != 0)
        {
            return false;
        }

        reached = at;
        return true;
    }

    /// <summary>Those that were reached, in the order of the way.</summary>
    public IEnumerable<(StationDefinition Station, long At)> Reached => ByWay[(int)way].Zip(_reached).Where(r => r.Second != 0);

    /// <summary>Takes over what another has and this one lacks.</summary>
    public void Add(StationTimes other)
    {
        for (var i = 0; i < _reached.Length; i++)
        {
            _reached[i] = _reached[i] != 0 ? _reached[i] : other._reached[i];
        }
    }
}
