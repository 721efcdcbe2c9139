using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Proxy.Reading;

/// <summary>The consistency options of a request, as received.</summary>
/// <param name="IsIterator">
/// An iterator's first page returns its read timestamp. Later pages send it back, so all pages see the same snapshot.
/// </param>
internal readonly record struct ConsistencyRequest(ConsistencyLevel Level, ulong Timestamp, bool UseDefault, bool IsIterator = false)
{
    public static readonly ConsistencyRequest Strong = new(ConsistencyLevel.Strong, 0, false);

    /// <summary>For the read on which a write depends.</summary>
    public static readonly ConsistencyRequest ForWrite = Strong with { NeedsOneTimestamp = true };

    /// <summary>Whether the caller passes the read point on as a timestamp, which rules out a cut.</summary>
    public bool NeedsOneTimestamp { get => field || IsIterator; init; }

    /// <summary>The request's travel_timestamp: read the collection as it was at that time. 0 = the present.</summary>
    public ulong TravelTimestamp { get; init; }

    /// <summary>When the caller's access to the collection began. No read runs at an earlier timestamp (C7).</summary>
    public Timestamp ReadableSince { get; init; }

    /// <summary>Whether this is known to be an iterator's first page, so that its timestamp is only a lower bound.</summary>
    public bool IsFirstPage { get; init; }

    /// <summary>Whether to read at one given timestamp, and not at a later one.</summary>
    public bool IsExact => ExactTimestamp is not null;

    public Timestamp? ExactTimestamp => TravelTimestamp > 0 ? new Timestamp(TravelTimestamp)
        : IsIterator && !IsFirstPage && Timestamp > ReadTimestampResolver.BoundedMark ? new Timestamp(Timestamp)
        : null;
}

/// <summary>
/// Chooses the guarantee timestamp of a read by Milvus's rules. The consistency level is the request's, or the collection's if the request
/// asks for the default. Without a level, the timestamps 0, 1 and 2 mean Strong, Eventually and Bounded. Strong takes a fresh timestamp
/// from the oracle. A read that names no level is Strong, unless its collection is Eventually.
/// </summary>
internal sealed class ReadTimestampResolver(
    ITimestampOracle oracle, QueryFanOut reader, ReadFloors floors, ProxyOptions options, TimeProvider time)
{
    public const ulong BoundedMark = 2;
    private const int AttemptsMax = 4;
    private readonly OracleClock _clock = new(oracle, time);

    public async ValueTask<Timestamp> ResolveAsync(ConsistencyRequest request, CollectionRecord collection, CancellationToken ct)
    {
        if (request.TravelTimestamp > 0)
        {
            // Truncating a collection creates its default partition again.
            var began = collection.FindPartition(CollectionRecord.DefaultPartition)?.CreatedAt ?? collection.CreatedAt;
            if (request.TravelTimestamp < began.Value)
            {
                throw MiniMilvusException.Invalid($"travel_timestamp: expected at least {began.Value}, when collection "
                    + $"'{collection.Name}' was created or last truncated, found {request.TravelTimestamp}");
            }
        }

        if (request.ExactTimestamp is { } exact)
        {
            var name = request.TravelTimestamp > 0 ? "travel_timestamp" : "guarantee_timestamp";
            if (exact < request.ReadableSince)
            {
                throw MiniMilvusException.Invalid($"{name}: expected at least {request.ReadableSince.Value}, when the user's access to "
                    + $"collection '{collection.Name}' began, found {exact.Value}; only an administrator can read earlier states");
            }

            return await CheckedAsync(name, exact, ct);
        }

        Timestamp guarantee;
        try
        {
            guarantee = Timestamp.Later(await ResolveLevelAsync(request, collection, ct), request.ReadableSince);
        }
        catch (MiniMilvusException e) when (e.Reason == ErrorReason.DiskFull)
        {
            // The oracle grants nothing while it cannot store its limit. Rows continue to expire by the wall clock.
            var now = TimeToLive.Of(collection) is null ? 0 : time.GetUtcNow().ToUnixTimeMilliseconds();
            guarantee = Timestamp.Later(await reader.FindLastTickAsync(collection, ct), Timestamp.FromUnixMilliseconds(now));
        }

        // Read no earlier than the last completed import, or only some of its rows might be visible (S12). Likewise, a read before a change
        // of the time to live would see rows that had expired by then (S23).
        return collection.Partitions.Aggregate(Timestamp.Later(guarantee, TimeToLive.ChangedAt(collection)),
            (at, p) => p.Id.IsPart && p.State == DdlState.Created ? Timestamp.Later(at, p.CreatedAt) : at);
    }

    public async ValueTask<T> ReadAsync<T>(
        ConsistencyRequest request, CollectionRecord collection, Func<ReadSnapshot, ValueTask<T>> read, CancellationToken ct) =>
        await ReadAsync(request, collection, await ResolveAsync(request, collection, ct), read, ct);

    /// <summary>Runs all reads of a request on one snapshot, at or above its floor (Q1).</summary>
    /// <param name="guarantee">The result of <see cref="ResolveAsync"/>.</param>
    public async ValueTask<T> ReadAsync<T>(ConsistencyRequest request, CollectionRecord collection, Timestamp guarantee,
        Func<ReadSnapshot, ValueTask<T>> read, CancellationToken ct)
    {
        var (point, hasMoved) = (request.IsExact ? ReadPoint.Exactly(guarantee) : (ReadPoint?)null, false);
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                point ??= await ChooseAsync(guarantee, request, collection, ct);
                return await read(new ReadSnapshot(point.Value) { IsRetry = attempt > 1, HasLeftFirstPage = hasMoved && request.IsExact });
            }
            catch (StaleAddressException) when (attempt == 1)
            {
                continue; // A retry uses no addresses.
            }
            catch (MiniMilvusException e) when (e.Reason == ErrorReason.DiskFull && !request.IsExact && attempt == 1)
            {
                // A full bucket stops new ticks. A Strong read needs none, and satisfies every level.
                request = ConsistencyRequest.Strong with { NeedsOneTimestamp = request.NeedsOneTimestamp };
                (guarantee, point) = (await ResolveAsync(request, collection, ct), null);
            }
            catch (UnreadablePointException e) when (request.TravelTimestamp > 0 || attempt >= AttemptsMax)
            {
                throw request.TravelTimestamp == 0 ? e.Error : MiniMilvusException.Invalid($"travel_timestamp {request.TravelTimestamp} "
                    + "is no longer retained: compaction has removed rows that were deleted since");
            }
            catch (UnreadablePointException)
            {
                // First let the nodes choose a later timestamp. That fails again if one lags behind another's compaction, so then wait.
                var level = hasMoved ? ConsistencyRequest.Strong : request with { IsIterator = false };
                var present = hasMoved || request.IsExact ? await ResolveAsync(level, collection, ct) : guarantee;
                (point, hasMoved) = (ReadPoint.AtLeast(Timestamp.Later(point!.Value.Timestamp, present)), true);
            }
        }
    }

    private async ValueTask<ReadPoint> ChooseAsync(
        Timestamp guarantee, ConsistencyRequest request, CollectionRecord collection, CancellationToken ct)
    {
        var (own, level) = (ReadPoint.AtLeast(guarantee), LevelOf(request, collection));
        if (level == ConsistencyLevel.Strong)
        {
            return request.NeedsOneTimestamp ? own : own with { Cut = await reader.FindCutAsync(collection, guarantee, ct) };
        }

        var floor = own.Max(floors.Of(collection), collection);
        if (level != ConsistencyLevel.Bounded)
        {
            await reader.RefreshTicksAsync(collection, ct);
        }

        var needsFloor = level == ConsistencyLevel.Bounded;
        if (floor.Cut.IsNone || request.NeedsOneTimestamp)
        {
            return needsFloor ? ReadPoint.AtLeast(floor.Timestamp) : own;
        }

        // The other reads stay available on a replica that is behind earlier reads, so they take the floor only if that costs no wait.
        if (!needsFloor && (level == ConsistencyLevel.Customized || floors.IsReplicated(collection)))
        {
            return own;
        }

        var safe = await reader.ReachAsync(collection, guarantee, ct);
        return needsFloor || safe.All(shard => shard.Value >= floor.At(shard.Key))
            ? floor.Max(ReadPoint.AtLeast(safe.Values.Min()), collection)
            : own;
    }

    /// <summary>
    /// Whether the request names no level, and the collection's level alone would let it miss an acknowledged write. The Node SDK says
    /// "no level" by repeating the collection's, without the timestamp that the other clients send with Bounded.
    /// </summary>
    private static bool IsFresh(ConsistencyRequest request, CollectionRecord collection) => collection.Consistency switch
    {
        ConsistencyLevel.Bounded => request is { UseDefault: true } or { Level: ConsistencyLevel.Bounded, Timestamp: 0 },
        ConsistencyLevel.Session => request.UseDefault,
        _ => false,
    };

    private static ConsistencyLevel LevelOf(ConsistencyRequest request, CollectionRecord collection) =>
        (request.UseDefault ? collection.Consistency : request.Level) switch
        {
            _ when IsFresh(request, collection) => ConsistencyLevel.Strong,
            ConsistencyLevel.Strong when request is { UseDefault: false, Timestamp: > 0 } => request.Timestamp switch
            {
                1 => ConsistencyLevel.Eventually,
                BoundedMark => ConsistencyLevel.Bounded,
                _ => ConsistencyLevel.Customized,
            },
            ConsistencyLevel.Session or ConsistencyLevel.Customized when request.Timestamp == 0 => ConsistencyLevel.Strong,
            var level => level,
        };

    private async ValueTask<Timestamp> ResolveLevelAsync(ConsistencyRequest request, CollectionRecord collection, CancellationToken ct)
    {
        var level = LevelOf(request, collection);
        switch (level)
        {
            case ConsistencyLevel.Bounded:
                return await _clock.CoveringAsync(options.GracefulTime, ct);
            case ConsistencyLevel.Eventually:
                return Timestamp.Eventually;
            case ConsistencyLevel.Session or ConsistencyLevel.Customized:
                return await CheckedAsync("guarantee_timestamp", new Timestamp(request.Timestamp), ct);
            case ConsistencyLevel.Strong:
                return (await oracle.AllocateTimestampsAsync(1, ct)).First;
            default:
                throw MiniMilvusException.Invalid(
                    $"consistency level: expected Strong, Session, Bounded, Eventually or Customized, found {(int)level}");
        }
    }

    private async ValueTask<Timestamp> CheckedAsync(string name, Timestamp given, CancellationToken ct)
    {
        var (allowed, ahead) = (options.GuaranteeAheadMax, await _clock.AheadAsync(given, options.GuaranteeAheadMax, ct));
        return ahead <= allowed
            ? given
            : throw MiniMilvusException.Invalid($"{name} {given.Value} is {ahead.TotalMilliseconds} ms ahead of the "
                + $"current timestamp; expected at most {allowed.TotalMilliseconds} ms");
    }
}
