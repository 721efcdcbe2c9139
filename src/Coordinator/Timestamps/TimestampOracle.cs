using MiniMilvus.Coordinator.Limits;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Coordinator.Timestamps;

/// <summary>
/// The TSO. Grants come from memory below a persisted limit, so a restart begins above everything ever granted (T6) and an idle system
/// writes nothing. A restart begins at the limit, so the limit is a window beyond the wall clock, not beyond the last grant: restarts in a
/// row would else carry timestamps away from the clock. Only where grants have passed the wall clock (it was set back) is it a step beyond
/// the grant, which doubles with every write up to a window. The limit moves by compare-and-set: an oracle that was replaced finds a limit
/// that is not its own and stops granting (T8).
/// </summary>
internal sealed class TimestampOracle(IMetaStore meta, TimeProvider time, TimeSpan window)
{
    private const uint CountMax = 1u << 16;
    private const int StepsPerWindow = 100;

    private readonly Lock _lock = new();
    private readonly AsyncGate _extending = new();
    private readonly PersistedLimit _persisted = new(meta, CatalogKeys.Tso);
    private readonly SlewedClock _clock = new(time);
    private Timestamp _next;
    private Timestamp _limit;
    private TimeSpan _step = window / StepsPerWindow;

    /// <summary>Reads the old limit and begins above it.</summary>
    public async Task StartAsync(CancellationToken ct)
    {
        _limit = new Timestamp(await _persisted.TakeOverAsync(stored =>
        {
            _next = Timestamp.Later(new Timestamp(stored), Wall());
            return NextLimit(_next.Plus(1)).Value;
        }, ct));
        _clock.StartFrom(_next);
    }

    public async ValueTask<TimestampRange> AllocateAsync(int count, CancellationToken ct)
    {
        if (count is <= 0 or > (int)CountMax)
        {
            throw MiniMilvusException.Invalid($"timestamps: expected a count of 1 to {CountMax}, found {count}");
        }

        while (true)
        {
            if (TryTake(count, out var range))
            {
                return range;
            }

            await ExtendAsync(count, ct);
        }
    }

    private bool TryTake(int count, out TimestampRange range)
    {
        lock (_lock)
        {
            var first = Timestamp.Later(_next, _clock.Now());
            var end = first.Plus((ulong)count);
            if (end > _limit)
            {
                range = default;
                return false;
            }

            _next = end;
            range = new TimestampRange(first, count);
            return true;
        }
    }

    private async ValueTask ExtendAsync(int count, CancellationToken ct)
    {
        using var turn = await _extending.EnterAsync(ct);
        Timestamp limit;
        lock (_lock)
        {
            var from = Timestamp.Later(_next, _clock.Now()).Plus((ulong)count);
            if (from <= _limit)
            {
                return; // Whoever had the gate before us extended it.
            }

            limit = NextLimit(from);
        }

        await _persisted.MoveAsync(limit.Value, ct);
        lock (_lock)
        {
            _limit = limit;
        }
    }

    private Timestamp NextLimit(Timestamp from)
    {
        var (beyondWall, beyondGrant) = (Later(Wall(), window), Later(from, _step));
        _step = beyondGrant <= beyondWall ? window / StepsPerWindow : _step * 2 < window ? _step * 2 : window;
        return Timestamp.Later(beyondWall, beyondGrant);
    }

    private static Timestamp Later(Timestamp from, TimeSpan by) => from.Plus((ulong)by.TotalMilliseconds << Timestamp.LogicalBits);

    private Timestamp Wall() => Timestamp.FromUnixMilliseconds(time.GetUtcNow().ToUnixTimeMilliseconds());
}
