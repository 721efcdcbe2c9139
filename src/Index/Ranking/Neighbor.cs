namespace MiniMilvus.Index.Ranking;

/// <summary>
/// A search hit: a caller-defined key, such as a row number, and an internal distance (smaller is closer). Hits are ordered by (distance,
/// key), so ties are deterministic.
/// </summary>
public readonly record struct Neighbor(long Key, float Distance) : IComparable<Neighbor>
{
    /// <inheritdoc/>
    public int CompareTo(Neighbor other) => IsBefore(this, other) ? -1 : IsBefore(other, this) ? 1 : 0;

    /// <summary>True when a is strictly better than b.</summary>
    public static bool IsBefore(in Neighbor a, in Neighbor b) =>
        a.Distance < b.Distance || (a.Distance == b.Distance && a.Key < b.Key);

    /// <summary>True when a is strictly better than b.</summary>
    public static bool operator <(Neighbor a, Neighbor b) => IsBefore(a, b);

    /// <summary>True when a is strictly worse than b.</summary>
    public static bool operator >(Neighbor a, Neighbor b) => IsBefore(b, a);

    /// <summary>True when a is at least as good as b.</summary>
    public static bool operator <=(Neighbor a, Neighbor b) => !IsBefore(b, a);

    /// <summary>True when a is at most as good as b.</summary>
    public static bool operator >=(Neighbor a, Neighbor b) => !IsBefore(a, b);
}
