using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Quantized.Building;

/// <summary>
/// Detects duplicate vectors. The first becomes a graph node, and the rest form an ascending chain. Null vectors, stored as zeros, are not
/// chained: they never match, and a search reaching them would visit them all.
/// </summary>
internal sealed class EqualRows
{
    private const int None = -1;

    /// <summary>Memory per row: two array elements and an entry in a hash table that is two-thirds full.</summary>
    public const int BytesPerRow = (2 * sizeof(int)) + 42;

    private Dictionary<ulong, int>? _last;

    /// <summary>Maps each row to the first with the same vector. An unchained null repeats the previous row's entry.</summary>
    public int[] First { get; private set; } = [];

    /// <summary>Each row's previous duplicate, or −1.</summary>
    public int[] Before { get; private set; } = [];

    public int Count { get; private set; }

    public bool HasAny { get; private set; }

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

        int row = _last is null ? 0 : Count;
        _last ??= new Dictionary<ulong, int>(end);
        for (; row < end; row++)
        {
            ref int last = ref CollectionsMarshal.GetValueRefOrAddDefault(_last, HashOf(source.Row(row)), out bool isKnown);
            // On a hash collision, only the last row is kept. Missed duplicates waste links but lose no results.
            bool isDuplicate = isKnown && source.Row(last).SequenceEqual(source.Row(row));
            bool isExcluded = isDuplicate && source.IsAbsent(row);
            First[row] = isExcluded ? First[row - 1] : isDuplicate ? First[last] : row;
            Before[row] = isDuplicate && !isExcluded ? last : None;
            HasAny |= isDuplicate;
            if (!isExcluded) last = row;
            yielder.After(row);
            Count = Math.Max(Count, row + 1); // Updated per row, or a retry would make a row its own duplicate.
        }
    }

    /// <summary>The graph node with this vector, or −1.</summary>
    public int Find(VectorSource source, ReadOnlySpan<float> vector) =>
        _last is not null && _last.TryGetValue(HashOf(vector), out int last) && source.Row(last).SequenceEqual(vector) ? First[last] : None;

    /// <summary>Releases the hash table; Add rebuilds it if needed.</summary>
    public void Finish() => _last = null;

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static ulong HashOf(ReadOnlySpan<float> row)
    {
        // −0 equals +0: adding zero makes their bits equal, too.
        Vector128<uint> first = Vector128.Create(17u), second = Vector128.Create(23u), factor = Vector128.Create(0x9E37_79B1u);
        int i = 0;
        for (; i + 8 <= row.Length; i += 8)
        {
            first = (first * factor) ^ (Vector128.Create(row[i..]) + Vector128<float>.Zero).AsUInt32();
            second = (second * factor) ^ (Vector128.Create(row[(i + 4)..]) + Vector128<float>.Zero).AsUInt32();
        }

        Vector128<ulong> both = (first ^ (second * factor)).AsUInt64();
        ulong hash = (both[0] * 0x9E37_79B9_7F4A_7C15) ^ both[1];
        for (; i < row.Length; i++) hash = (hash * 0x9E37_79B9_7F4A_7C15) ^ BitConverter.SingleToUInt32Bits(row[i] + 0f);
        return hash ^ (hash >> 31);
    }
}
