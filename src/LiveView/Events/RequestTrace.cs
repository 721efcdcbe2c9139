using System.Collections.Concurrent;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Time;

namespace MiniMilvus.LiveView.Events;

/// <summary>
/// One request at the proxy, for as long as its call runs. Its first stations don't know which log entry it will become, and a search
/// becomes none, so their times are kept here until somebody asks.
/// </summary>
internal sealed class RequestTrace(long id, StationWay way)
{
    private readonly ConcurrentDictionary<string, ShardWait> _shards = [];

    public long Id => id;

    public StationTimes Times { get; } = new(way);

    /// <summary>The shards of a search, as the query node found them.</summary>
    public IEnumerable<ShardWait> Shards => _shards.Values.OrderBy(s => s.Shard, StringComparer.Ordinal);

    /// <summary>A shard's name; everything up to this the search will show.</summary>
    public string Shard { get; private set; } = "";

    public Timestamp Guarantee { get; private set; }

    /// <summary>How many shards were searched. Only those in this process are in <see cref="Shards"/>.</summary>
    public long ShardCount { get; private set; }

    public long Results { get; private set; }

    public void Reach(in StationEvent value, long at)
    {
        Times.Reach(value.Station, at);
        switch (value.Station)
        {
            case Station.ReadTimestampChosen:
                (Shard, Guarantee) = (value.Channel, value.Tick);
                break;
            case Station.SearchSent:
                ShardCount = value.Count;
                break;
            case Station.SafeTimeReached when _shards.Count < Bounds.ShardsOfSearch:
                // A retry, a hybrid search or a slow log owner causes several checks of a shard. The first counts, or the first that waits.
                var check = new ShardWait(value.Channel, value.Tick, value.Count > 0, at);
                _shards.AddOrUpdate(check.Shard, check, (_, earlier) => check.HasWaited && !earlier.HasWaited ? check : earlier);
                break;
            case Station.ResultReduced:
                Results = value.Count;
                break;
        }
    }
}

/// <summary>A shard that a search needed.</summary>
/// <param name="Found">Up to where it had applied the log when the search came.</param>
/// <param name="HasWaited">Whether that was not enough.</param>
/// <param name="At">When it was.</param>
internal readonly record struct ShardWait(string Shard, Timestamp Found, bool HasWaited, long At);
