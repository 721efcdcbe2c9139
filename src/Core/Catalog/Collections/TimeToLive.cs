using System.Globalization;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Core.Catalog;

/// <summary>
/// How long the rows of a collection live, from their commit on: Milvus's property <c>collection.ttl.seconds</c>. Age is counted between
/// timestamps of the oracle: a read at T
/// sees no row that was committed at or below T − life, so all its parts agree, and a clock that jumps ends no row's life by itself.
/// The rows of a restore are older than their commits; see <see cref="RestoredAges"/>.
/// </summary>
public static class TimeToLive
{
    public const string Property = "collection.ttl.seconds";

    private const long SecondsMax = 3_155_760_000;

    /// <summary>Null = for ever: no such property, −1 or 0.</summary>
    public static TimeSpan? Of(CollectionRecord collection) => Parse(collection.Properties.GetValueOrDefault(Property));

    /// <summary>The longest time to live that was in effect from a timestamp until now; null = unlimited.</summary>
    public static TimeSpan? LongestSince(CollectionRecord collection, Timestamp since) =>
        (collection.FormerTimesToLive ?? []).Where(former => former.Until > since).Select(former => Parse(former.Value))
            .Append(Of(collection)).MaxBy(life => life ?? TimeSpan.MaxValue);

    /// <summary>The rows committed at or below this are expired for a read at <paramref name="at"/>; zero = none is.</summary>
    public static Timestamp ExpiredAt(CollectionRecord collection, Timestamp at) => Timestamp.Later(
        FormerlyExpiredAt(collection, at),
        Of(collection) is { } life ? RestoredAges.Of(collection).LastWrittenBy(at.Minus(life)) : Timestamp.Zero);

    /// <summary>The same for the earlier times to live. Expiry is final, so a longer one revives none of these rows (S23).</summary>
    public static Timestamp FormerlyExpiredAt(CollectionRecord collection, Timestamp at)
    {
        var expired = collection.ExpiredUntil;
        foreach (var former in collection.FormerTimesToLive ?? [])
        {
            if (former.IsFinal && Parse(former.Value) is { } life)
            {
                var end = Timestamp.Earlier(at, former.Until);
                expired = Timestamp.Later(expired, RestoredAges.Of(collection).LastWrittenBy(end.Minus(life)));
            }

            if (former.Until > at)
            {
                break;
            }
        }

        return expired;
    }

    /// <summary>When the time to live last changed, or zero.</summary>
    public static Timestamp ChangedAt(CollectionRecord collection) =>
        collection.FormerTimesToLive is [.., var last] ? last.Until : Timestamp.Zero;

    /// <summary>The timestamps at which an earlier release extended or removed the time to live after rows could have expired.</summary>
    public static IEnumerable<Timestamp> Revivals(CollectionRecord collection)
    {
        var history = collection.FormerTimesToLive ?? [];
        var oldestRow = collection.Restored is null
            ? RestoredAges.Of(collection).WrittenAt(collection.CreatedAt)
            : Timestamp.Zero; // A fork inherits older rows.
        foreach (var (former, next) in history.Zip(history.Skip(1).Select(f => Parse(f.Value)).Append(Of(collection))))
        {
            if (!former.IsFinal && Parse(former.Value) is { } life && (next is null || next > life)
                && former.Until.Minus(life) > oldestRow)
            {
                yield return former.Until;
            }
        }
    }

    /// <exception cref="MiniMilvusException">Invalid: a life that is no number of seconds, in Milvus's words.</exception>
    public static void Check(IReadOnlyDictionary<string, string> properties)
    {
        if (!properties.TryGetValue(Property, out var text))
        {
            return;
        }

        if (!TryParse(text, out var seconds))
        {
            throw MiniMilvusException.Invalid(
                $"collection TTL is not a valid positive integer: {Property}: expected a number of seconds, found '{text}'");
        }

        if (seconds is < -1 or > SecondsMax)
        {
            throw MiniMilvusException.Invalid(string.Create(
                CultureInfo.InvariantCulture, $"collection TTL is out of range, expect [-1, {SecondsMax}], got {seconds}"));
        }
    }

    private static TimeSpan? Parse(string? text) =>
        TryParse(text, out var seconds) && seconds is > 0 and <= SecondsMax ? TimeSpan.FromSeconds(seconds) : null;

    private static bool TryParse(string? text, out long seconds) =>
        long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out seconds);
}
