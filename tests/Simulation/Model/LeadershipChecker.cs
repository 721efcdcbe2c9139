using System.Collections.Immutable;
using System.Text;
using MiniMilvus.Core;
using MiniMilvus.Core.Time;
using MiniMilvus.Engine.Ownership;
using MiniMilvus.Simulation.World;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Simulation.Model;

/// <summary>
/// Checks the grants and writes of all coordinators of a world (T6, T7, T8). A grant is compared with those that had been returned when it
/// was requested; concurrent grants may have either order.
/// </summary>
internal sealed class LeadershipChecker(Violations violations)
{
    private readonly Dictionary<PChannel, (Term Term, Timestamp Last)> _ticks = [];
    private Timestamp _lastTimestamp;
    private long _lastId;

    public async ValueTask<TimestampRange> TimestampsAsync(Func<ValueTask<TimestampRange>> allocate)
    {
        var before = _lastTimestamp;
        var range = await allocate();
        if (range.First <= before)
        {
            violations.Add("T8 timestamps increase across coordinators", $"granted {range.First} after {before}");
        }

        _lastTimestamp = Timestamp.Later(_lastTimestamp, range.Last);
        return range;
    }

    public async ValueTask<TimestampRange> TicksAsync(PChannel channel, Term term, Func<ValueTask<TimestampRange>> allocate)
    {
        var newest = _ticks.GetValueOrDefault(channel).Term;
        var range = await TimestampsAsync(allocate);
        var latest = _ticks.GetValueOrDefault(channel);
        if (term < newest)
        {
            violations.Add("T7 a stale term gets no ticks", $"granted ticks on {channel} in term {term} after term {newest}");
        }
        else if (term > latest.Term && range.First <= latest.Last)
        {
            violations.Add("T7 a new term's ticks exceed those of older terms",
                $"granted {range.First} on {channel} in term {term}; term {latest.Term} has {latest.Last}");
        }

        _ticks[channel] = (term > latest.Term ? term : latest.Term, Timestamp.Later(latest.Last, range.Last));
        return range;
    }

    public async ValueTask<long> IdsAsync(int count, Func<ValueTask<long>> allocate)
    {
        var before = _lastId;
        var first = await allocate();
        if (first <= before)
        {
            violations.Add("T6 ids increase across coordinators", $"granted id {first} after {before}");
        }

        _lastId = Math.Max(_lastId, first + count - 1);
        return first;
    }

    /// <summary>Runs a coordinator's transaction in the store's process.</summary>
    public async ValueTask<MetaTransactionResult> TransactAsync(string coordinator, IMetaStore store,
        ImmutableArray<MetaCompare> compares, ImmutableArray<MetaOperation> operations, CancellationToken ct)
    {
        // The store evaluates a call before its first await, so both of these see the same revision.
        var reading = store.GetAsync(CatalogKeys.CoordinatorOwner, CancellationToken.None).AsTask();
        var result = await store.TransactAsync(compares, operations, ct);
        var owner = await reading is { } entry ? Encoding.UTF8.GetString(entry.Value.Span) : "no coordinator";
        if (owner != coordinator
            && operations.FirstOrDefault(o => o.Key != CatalogKeys.CoordinatorOwner && o.Key != Succession.Key) is { } write)
        {
            Happened.Shared.Add(Happened.DeposedLeaderWrote);
            if (result.Succeeded)
            {
                violations.Add("T8 only the leader writes the metadata", $"{coordinator} wrote '{write.Key}' while {owner} held the lease");
            }
        }

        return result;
    }
}
