using MiniMilvus.Core.Time;

namespace MiniMilvus.Core.Catalog;

/// <summary>A name or alias that a collection has lost. A retry that still uses it finds its first result there (S14).</summary>
public sealed record FormerName(string Database, string Name, Timestamp ExpiresAt)
{
    private const int CountMax = 64;
    private static readonly TimeSpan s_lifetime = TimeSpan.FromDays(1);

    /// <summary>Whether the collection lost the name after a timestamp.</summary>
    public static bool WasLostAfter(CollectionRecord collection, string database, string name, Timestamp after) =>
        (collection.FormerNames ?? []).Any(f => (f.Database, f.Name) == (database, name) && f.ExpiresAt > after.Plus(s_lifetime));

    /// <summary>When the collection lost each of its recent names.</summary>
    internal static IEnumerable<Timestamp> LossesOf(CollectionRecord collection) =>
        (collection.FormerNames ?? []).Select(f => f.ExpiresAt.Minus(s_lifetime));

    /// <summary>Records that the collection loses a name in its current database.</summary>
    public static CollectionRecord Add(CollectionRecord collection, string name, Timestamp now)
    {
        var kept = (collection.FormerNames ?? []).Where(f => f.ExpiresAt > now && (f.Database, f.Name) != (collection.Database, name));
        return collection with { FormerNames = [.. kept.TakeLast(CountMax - 1), new(collection.Database, name, now.Plus(s_lifetime))] };
    }
}
