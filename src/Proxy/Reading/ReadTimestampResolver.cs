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

    /// <summary>Whether to read at one given timestamp, and not at a later one.</summary>
    public bool IsExact => ExactTimestamp is not null;

    public Timestamp? ExactTimestamp => TravelTimestamp > 0 ? new Timestamp(TravelTimestamp)
        : IsIterator && Timestamp > ReadTimestampResolver.BoundedMark ? new Timestamp(Timestamp)
        : null;

    /// <summary>
    /// Reads at the exact timestamp, if there is one. An iterator whose timestamp is no longer retained reads the present instead, because
    /// its first page may carry the time of the client's last write. A time-travel read fails.
    /// </summary>
    public async ValueTask<T> ReadAsync<T>(Func<bool, ValueTask<T>> read)
    {
        try
        {
            return await read(IsExact);
        }
        catch (MiniMilvusException e) when (IsExact && e.Reason == ErrorReason.NotRetained)
        {
            return TravelTimestamp == 0
                ? await read(false)
                : throw MiniMilvusException.Invalid(
                    $"travel_timestamp {TravelTimestamp} is no longer retained: compaction has removed rows that were deleted since");
        }
    }
}

/// <summary>
/// Chooses the guarantee timestamp of a read by Milvus's rules. The consistency level is the request's, or the collection's if the request
/// asks for the default. Without a level, the timestamps 0, 1 and 2 mean Strong, Eventually and Bounded. Strong takes a fresh timestamp
/// from the oracle.
/// </summary>
internal sealed class ReadTimestampResolver(ITimestampOracle oracle, QueryFanOut reader, ProxyOptions options, TimeProvider time)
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

        // Read no earlier than the last completed import, or only some of its rows might be visible (S12).
        return collection.Partitions.Where(p => p.Id.IsPart && p.State == DdlState.Created)
            .Aggregate(await ResolveLevelAsync(request, collection, ct), (at, part) => Timestamp.Later(at, part.CreatedAt));
    }

    /// <summary>
    /// Runs all reads of a request at one cut, so that a Strong request does not wait for unacknowledged writes (decision 25). Other
    /// requests get no cut. Neither does an iterator, because its next page is identified by a single timestamp.
    /// </summary>
    /// <param name="guarantee">The result of <see cref="ResolveAsync"/>.</param>
    public async ValueTask<T> ReadAtCutAsync<T>(
        ConsistencyRequest request, CollectionRecord collection, Timestamp guarantee, Func<ReadCut, ValueTask<T>> read,
        CancellationToken ct)
    {
        var isStrong = request is { IsIterator: false, IsExact: false } && LevelOf(request, collection) == ConsistencyLevel.Strong;
        var cut = isStrong ? await reader.FindCutAsync(collection, guarantee, ct) : ReadCut.None;
        try
        {
            return await read(cut);
        }
        catch (MiniMilvusException e) when (!cut.IsNone && e.Reason == ErrorReason.NotRetained)
        {
            return await read(ReadCut.None); // A compaction has passed the cut (Q7), or a query node does not support it.
        }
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
                return (await _clock.NowAsync(options.GracefulTime / 2, ct)).Minus(options.GracefulTime);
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
