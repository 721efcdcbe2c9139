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

    /// <summary>The request's travel_timestamp: read the collection as it was at that time. 0 = the present.</summary>
    public ulong TravelTimestamp { get; init; }

    /// <summary>Whether this is known to be an iterator's first page, so that its timestamp is only a lower bound.</summary>
    public bool IsFirstPage { get; init; }

    /// <summary>Whether to read at one given timestamp, and not at a later one.</summary>
    public bool IsExact => ExactTimestamp is not null;

    public Timestamp? ExactTimestamp => TravelTimestamp > 0 ? new Timestamp(TravelTimestamp)
        : IsIterator && !IsFirstPage && Timestamp > ReadTimestampResolver.BoundedMark ? new Timestamp(Timestamp)
        : null;
}

/// <summary>The point in time of one attempt at a request.</summary>
/// <param name="IsExact">Whether the client has fixed the timestamp.</param>
internal readonly record struct ReadAttempt(Timestamp Guarantee, ReadCut Cut, bool IsExact)
{
    /// <summary>Whether an iterator has fallen back to the present. It must then include everything imported since (S12).</summary>
    public bool HasLeftSnapshot { get; init; }
}

/// <summary>
/// Chooses the guarantee timestamp of a read by Milvus's rules. The consistency level is the request's, or the collection's if the request
/// asks for the default. Without a level, the timestamps 0, 1 and 2 mean Strong, Eventually and Bounded. Strong takes a fresh timestamp
/// from the oracle.
/// </summary>
internal sealed class ReadTimestampResolver(
    ITimestampOracle oracle, QueryFanOut reader, ReadFloors floors, ProxyOptions options, TimeProvider time)
{
    public const ulong BoundedMark = 2;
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
            return await CheckedAsync(request.TravelTimestamp > 0 ? "travel_timestamp" : "guarantee_timestamp", exact, ct);
        }

        Timestamp guarantee;
        try
        {
            guarantee = await ResolveLevelAsync(request, collection, ct);
        }
        catch (MiniMilvusException e) when (e.Reason == ErrorReason.DiskFull)
        {
            // The oracle grants nothing while it cannot store its limit. Rows continue to expire by the wall clock.
            var now = TimeToLive.Of(collection) is null ? 0 : time.GetUtcNow().ToUnixTimeMilliseconds();
            guarantee = Timestamp.Later(await reader.FindLastTickAsync(collection, ct), Timestamp.FromUnixMilliseconds(now));
        }

        // Read no earlier than the last completed import, or only some of its rows might be visible (S12).
        return collection.Partitions.Aggregate(guarantee,
            (at, p) => p.Id.IsPart && p.State == DdlState.Created ? Timestamp.Later(at, p.CreatedAt) : at);
    }

    /// <summary>
    /// Runs all reads of a request at its floor: exactly there if the floor has a cut or the request is exact, otherwise there or later
    /// (Q1). If a compaction has passed that point (Q7), the request is retried once at a later one.
    /// </summary>
    /// <param name="guarantee">The result of <see cref="ResolveAsync"/>.</param>
    public async ValueTask<T> ReadAtFloorAsync<T>(ConsistencyRequest request, CollectionRecord collection, Timestamp guarantee,
        Func<ReadAttempt, ValueTask<T>> read, CancellationToken ct)
    {
        try
        {
            return await ReadOnceAsync(request, collection, guarantee, read, ct);
        }
        catch (MiniMilvusException e) when (e.Reason == ErrorReason.DiskFull && !request.IsExact)
        {
            // A full bucket stops new ticks. A Strong read needs none, and satisfies every level.
            var strong = ConsistencyRequest.Strong with { IsIterator = request.IsIterator };
            return await ReadOnceAsync(strong, collection, await ResolveAsync(strong, collection, ct), read, ct);
        }
    }

    private async ValueTask<T> ReadOnceAsync<T>(ConsistencyRequest request, CollectionRecord collection, Timestamp guarantee,
        Func<ReadAttempt, ValueTask<T>> read, CancellationToken ct)
    {
        var floor = new Floor(guarantee, ReadCut.None);
        floor = request.IsExact ? floor : await ChooseAsync(floor, request, collection, ct);
        try
        {
            return await read(new ReadAttempt(floor.Latest, floor.Cut, request.IsExact));
        }
        catch (MiniMilvusException e) when (e.Reason == ErrorReason.NotRetained && !floor.Cut.IsNone)
        {
            // A query node that does not support cuts also ends up here.
            return await read(new ReadAttempt(floor.Latest, ReadCut.None, IsExact: false));
        }
        catch (MiniMilvusException e) when (e.Reason == ErrorReason.NotRetained && request.TravelTimestamp > 0)
        {
            throw MiniMilvusException.Invalid(
                $"travel_timestamp {request.TravelTimestamp} is no longer retained: compaction has removed rows that were deleted since");
        }
        catch (MiniMilvusException e) when (e.Reason == ErrorReason.NotRetained && request.IsExact)
        {
            // An iterator reads the present instead, because its first page may carry the time of the client's last write.
            var present = Timestamp.Later(guarantee, await ResolveAsync(request with { IsIterator = false }, collection, ct));
            return await read(new ReadAttempt(present, ReadCut.None, IsExact: false) { HasLeftSnapshot = true });
        }
    }

    /// <summary>An iterator gets no cut, because its next page is identified by a single timestamp.</summary>
    private async ValueTask<Floor> ChooseAsync(Floor own, ConsistencyRequest request, CollectionRecord collection, CancellationToken ct)
    {
        var level = LevelOf(request, collection);
        if (level == ConsistencyLevel.Strong)
        {
            return request.IsIterator ? own : own with { Cut = await reader.FindCutAsync(collection, own.Latest, ct) };
        }

        var floor = own.Max(floors.Of(collection), collection);
        var isBounded = level == ConsistencyLevel.Bounded;
        if (isBounded && (floor.Cut.IsNone || request.IsIterator))
        {
            return floor with { Cut = ReadCut.None };
        }

        // The other levels stay available on a replica that is behind earlier reads, so they take the floor only if that costs no wait.
        if (!isBounded)
        {
            await reader.RefreshTicksAsync(collection, ct);
            if (floor.Cut.IsNone || request.IsIterator || level == ConsistencyLevel.Customized || floors.IsReplicated(collection))
            {
                return own;
            }
        }

        var safe = await reader.ReachAsync(collection, own.Latest, ct);
        return isBounded || safe.All(shard => shard.Value >= floor.At(shard.Key))
            ? floor.Max(new Floor(safe.Values.Min(), ReadCut.None), collection)
            : own;
    }

    private static ConsistencyLevel LevelOf(ConsistencyRequest request, CollectionRecord collection) =>
        (request.UseDefault ? collection.Consistency : request.Level) switch
        {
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
