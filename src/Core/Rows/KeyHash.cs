namespace MiniMilvus.Core.Rows;

/// <summary>
/// A 64-bit hash of a primary key, for sets of keys in memory. The 32 bits of <see cref="PrimaryKey.StableHash"/> would collide in every
/// large set.
/// </summary>
internal static class KeyHash
{
    private const ulong GoldenRatio = 0x9E3779B97F4A7C15UL;
    private const ulong FnvPrime = 0x100000001B3UL;

    /// <param name="seed">Separates the keys of different scopes, such as collections.</param>
    public static ulong Of(Column keys, int row, long seed)
    {
        var hash = ((ulong)seed + 1) * GoldenRatio;
        if (keys is ScalarColumn<long> numbers)
        {
            return hash + (ulong)numbers.Values.Span[row];
        }

        foreach (var value in keys.BytesAt(row).Span)
        {
            hash = (hash ^ value) * FnvPrime;
        }

        return hash;
    }
}
