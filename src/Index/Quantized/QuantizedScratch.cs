using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace MiniMilvus.Index.Quantized;

/// <summary>
/// The working memory of one search: the query (floats, int8 and lookup table), the beams and the visited set. Not thread-safe. It grows to
/// fit the largest search. Buffers occupy whole cache lines to avoid false sharing.
/// </summary>
internal sealed unsafe class QuantizedScratch
{
    private const int Alignment = 64;
    private const int SeenLogMax = 4096;

    /// <summary>The visited bitmap's offset in 64-bit words. It follows the visit count (one cache line) and the visit log.</summary>
    private const int MarksAt = (Alignment / sizeof(ulong)) + (SeenLogMax * sizeof(int) / sizeof(ulong));

    private byte[] _memory = [];
    private ulong[] _marks = [];
    private int _markedWords;
    private int* _seenCount;
    private int* _seenLog;

    public float* Query { get; private set; }
    public sbyte* Codes { get; private set; }
    public byte* Table { get; private set; }
    public float* Estimates { get; private set; }
    public int* Fresh { get; private set; }
    public int* Pending { get; private set; }
    public ulong* Beam { get; private set; }

    /// <summary>In a filtered search, holds both allowed and excluded nodes.</summary>
    public ulong* Frontier { get; private set; }

    public ulong* Seen { get; private set; }

    /// <summary>Sizes the buffers and clears the previous search.</summary>
    /// <param name="beam">The beam's capacity in keys, a multiple of 8.</param>
    /// <param name="frontier">The frontier's capacity in keys, a multiple of 8; 0 without a filter.</param>
    public void Prepare(in QuantizedRecords records, int beam, int frontier)
    {
        int values = AlignUp(sizeof(float) * records.Padded), codes = AlignUp(records.Padded), table = AlignUp(4 * records.Coded);
        int estimates = AlignUp(sizeof(float) * QuantizedRecords.BlockSlots), slots = AlignUp(sizeof(int) * (records.Slots + 3));
        int wanted = Alignment + values + codes + table + estimates + (2 * slots)
            + AlignUp(sizeof(ulong) * beam) + AlignUp(sizeof(ulong) * frontier);
        if (_memory.Length < wanted) _memory = GC.AllocateUninitializedArray<byte>(wanted + (wanted / 4), pinned: true);
        byte* at = Align(Marshal.UnsafeAddrOfPinnedArrayElement(_memory, 0));
        Query = (float*)Take(ref at, values);
        Codes = (sbyte*)Take(ref at, codes);
        Table = Take(ref at, table);
        Estimates = (float*)Take(ref at, estimates);
        Fresh = (int*)Take(ref at, slots);
        Pending = (int*)Take(ref at, slots);
        Beam = (ulong*)Take(ref at, AlignUp(sizeof(ulong) * beam));
        Frontier = (ulong*)at;
        new Span<ulong>(Beam, beam).Fill(ulong.MaxValue);
        new Span<ulong>(Frontier, frontier).Fill(ulong.MaxValue);
        ResetVisited(records.Rows);
    }

    /// <summary>Logs a visited node, so that a reset need not clear the whole bitmap.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Log(int node)
    {
        int count = *_seenCount;
        if (count < SeenLogMax) _seenLog[count] = node;
        *_seenCount = count + 1;
    }

    /// <summary>Marks a node; false when it was marked already.</summary>
    public bool TryMark(int node)
    {
        ref ulong word = ref Seen[node >> 6];
        ulong bit = 1UL << node;
        if ((word & bit) != 0) return false;
        word |= bit;
        Log(node);
        return true;
    }

    private void ResetVisited(int rows)
    {
        int words = (rows + 63) >> 6;
        if (_markedWords < words)
        {
            _markedWords = words + (words / 4); // Headroom avoids reallocating every 64 rows.
            _marks = GC.AllocateArray<ulong>((2 * Alignment / sizeof(ulong)) + MarksAt + _markedWords, pinned: true);
            byte* start = Align(Marshal.UnsafeAddrOfPinnedArrayElement(_marks, 0));
            _seenCount = (int*)start;
            _seenLog = (int*)(start + Alignment);
            Seen = (ulong*)start + MarksAt;
        }
        else if (*_seenCount > SeenLogMax) new Span<ulong>(Seen, _markedWords).Clear();
        else foreach (int node in new ReadOnlySpan<int>(_seenLog, *_seenCount)) Seen[node >> 6] = 0;
        *_seenCount = 0;
    }

    private static byte* Align(nint address) => (byte*)((address + Alignment - 1) & -Alignment);

    private static byte* Take(ref byte* at, int bytes)
    {
        byte* found = at;
        at += bytes;
        return found;
    }

    private static int AlignUp(int bytes) => (bytes + Alignment - 1) / Alignment * Alignment;
}
