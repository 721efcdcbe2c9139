using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Quantized.Building;

/// <summary>
/// Detects rows with equal vectors. Only the first such row becomes a graph node; its duplicates are chained to it in row order. Null
/// vectors (stored as zeros) are not appended to a chain: a search never returns them, but would have to step through all of them.
/// </summary>
internal sealed class EqualRows
{
    private const int None = -1;

    /// <summary>Memory per row: two array elements and an entry in a hash table that is two-thirds full.</summary>
    public const int BytesPerRow = (2 * sizeof(int)) + 42;

    private Dictionary<ulong, int>? _lastRowByHash;

    /// <summary>
    /// Maps each row to the first row with the same vector, which is its graph node. A repeated null vector has no node. Callers expect one
    /// for every row, so it gets that of the preceding row as a placeholder.
    /// </summary>
    public int[] First { get; private set; } = [];

    /// <summary>Each row's previous duplicate, or −1.</summary>
    public int[] Before { get; private set; } = [];

    public int Count { get; private set; }

    public bool HasAny { get; private set; }

    /// <summary>Processes the source's rows from <see cref="Count"/> up to, but not including, <paramref name="end"/>.</summary>
    public void Add(VectorSource source, int end, CooperativeYield yielder = default)
    {
        if (end <= Count) return;
        if (First.Length < end)
        {
            int capacity = Count == 0 ? end : end + (end / 2);
            (int[] first, int[] before) = (new int[capacity], new int[capacity]);
            First.AsSpan(0, Count).CopyTo(first);
            Before.AsSpan(0, Count).CopyTo(before);
            (First, Before) = (first, before);
        }

        int row = _lastRowByHash is null ? 0 : Count; // After Finish, rebuild the hash table from the first row.
        _lastRowByHash ??= new Dictionary<ulong, int>(end);
        for (; row < end; row++)
        {
            ref int last = ref CollectionsMarshal.GetValueRefOrAddDefault(_lastRowByHash, HashOf(source.Row(row)), out bool isKnown);
            // If different vectors have the same hash, the table keeps only the latest row. A duplicate that is missed as a result becomes
            // a separate node, which wastes links but loses no search results.
            bool isDuplicate = isKnown && source.Row(last).SequenceEqual(source.Row(row));
            bool isRepeatedNull = isDuplicate && source.IsAbsent(row);
            First[row] = isRepeatedNull ? First[row - 1] : isDuplicate ? First[last] : row;
            Before[row] = isDuplicate && !isRepeatedNull ? last : None;
            HasAny |= isDuplicate;
            if (!isRepeatedNull) last = row;
            yielder.After(row);
            Count = Math.Max(Count, row + 1); // Per row, so that a retry after an exception does not chain a row to itself.
        }
    }

    /// <summary>The graph node with this vector, or −1.</summary>
    public int Find(VectorSource source, ReadOnlySpan<float> vector) =>
        _lastRowByHash is not null && _lastRowByHash.TryGetValue(HashOf(vector), out int last) && source.Row(last).SequenceEqual(vector)
            ? First[last]
            : None;

    /// <summary>Releases the hash table; Add rebuilds it if needed.</summary>
    public void Finish() => _lastRowByHash = null;

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static ulong HashOf(ReadOnlySpan<float> row)
    {
        // −0 and +0 compare equal, so they must have the same hash. Adding zero turns −0 into +0.
        (ulong hash, int i) = (0, 0);
        for (; i + 4 <= row.Length; i += 4)
        {
            Vector128<ulong> bits = (Vector128.Create(row[i..]) + Vector128<float>.Zero).AsUInt64();
            hash = Mix(hash + bits[0] + Mix(bits[1]));
        }

        for (; i < row.Length; i++) hash = Mix(hash + BitConverter.SingleToUInt32Bits(row[i] + 0f));
        return hash;

        // A product carries bits only upward, so its high half is folded in. Otherwise, sign bits would cancel each other.
        static ulong Mix(ulong value) => Math.BigMul(value, 0x9E37_79B9_7F4A_7C15, out ulong low) ^ low;
    }
}
