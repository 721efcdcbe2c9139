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
    private const int SeenOffset = (Alignment / sizeof(ulong)) + (SeenLogMax * sizeof(int) / sizeof(ulong));

    private byte[] _memory = [];
    private ulong[] _seenMemory = [];
    private int _seenWords;
    private int* _seenCount;
    private int* _seenLog;

    public float* Query { get; private set; }
    public sbyte* Codes { get; private set; }
    public byte* Table { get; private set; }
    public float* Estimates { get; private set; }

    /// <summary>The neighbors found in the current search iteration, whose vectors are being prefetched.</summary>
    public int* Discovered { get; private set; }

    /// <summary>
    /// The neighbors found in the previous iteration, whose distances are computed next. The two buffers alternate roles.
    /// </summary>
    public int* Pending { get; private set; }

    /// <summary>The best result candidates so far, nearest first.</summary>
    public ulong* Beam { get; private set; }

    /// <summary>The nodes that a filtered search may expand. Unlike the beam, it includes nodes that the filter excludes.</summary>
    public ulong* Frontier { get; private set; }

    /// <summary>The visited bitmap, with one bit per node.</summary>
    public ulong* Seen { get; private set; }

    /// <summary>Sizes the buffers and clears the previous search.</summary>
    /// <param name="beam">The beam's capacity in keys, a multiple of 8.</param>
    /// <param name="frontier">The frontier's capacity in keys, a multiple of 8; 0 without a filter.</param>
    public void Prepare(in QuantizedRecords records, int beam, int frontier)
    {
        int values = AlignUp(sizeof(float) * records.Padded), codes = AlignUp(records.Padded), table = AlignUp(4 * records.Coded);
        // The three spare slots let QuantizedWalk pad its last group of nodes to four.
        int estimates = AlignUp(sizeof(float) * QuantizedRecords.BlockSlots), slots = AlignUp(sizeof(int) * (records.Slots + 3));
        int required = Alignment + values + codes + table + estimates + (2 * slots)
            + AlignUp(sizeof(ulong) * beam) + AlignUp(sizeof(ulong) * frontier);
        if (_memory.Length < required) _memory = GC.AllocateUninitializedArray<byte>(required + (required / 4), pinned: true);
        byte* cursor = Align(Marshal.UnsafeAddrOfPinnedArrayElement(_memory, 0));
        Query = (float*)Allocate(ref cursor, values);
        Codes = (sbyte*)Allocate(ref cursor, codes);
        Table = Allocate(ref cursor, table);
        Estimates = (float*)Allocate(ref cursor, estimates);
        Discovered = (int*)Allocate(ref cursor, slots);
        Pending = (int*)Allocate(ref cursor, slots);
        Beam = (ulong*)Allocate(ref cursor, AlignUp(sizeof(ulong) * beam));
        Frontier = (ulong*)cursor;
        new Span<ulong>(Beam, beam).Fill(BeamKey.None);
        new Span<ulong>(Frontier, frontier).Fill(BeamKey.None);
        ResetVisited(records.Rows);
    }

    /// <summary>Logs a visited node, so that a reset need not clear the whole bitmap.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void LogSeen(int node)
    {
        int count = *_seenCount;
        if (count < SeenLogMax) _seenLog[count] = node;
        *_seenCount = count + 1;
    }

    /// <summary>Marks a node as visited. Returns false if it was already marked.</summary>
    public bool TryMarkSeen(int node)
    {
        ref ulong word = ref Seen[node >> 6];
        ulong bit = 1UL << node;
        if ((word & bit) != 0) return false;
        word |= bit;
        LogSeen(node);
        return true;
    }

    private void ResetVisited(int rows)
    {
        int words = (rows + 63) >> 6;
        if (_seenWords < words)
        {
            _seenWords = words + (words / 4); // Headroom avoids reallocating every 64 rows.
            _seenMemory = GC.AllocateArray<ulong>((2 * Alignment / sizeof(ulong)) + SeenOffset + _seenWords, pinned: true);
            byte* start = Align(Marshal.UnsafeAddrOfPinnedArrayElement(_seenMemory, 0));
            _seenCount = (int*)start;
            _seenLog = (int*)(start + Alignment);
            Seen = (ulong*)start + SeenOffset;
        }
        else if (*_seenCount > SeenLogMax) new Span<ulong>(Seen, _seenWords).Clear();
        else foreach (int node in new ReadOnlySpan<int>(_seenLog, *_seenCount)) Seen[node >> 6] = 0;
        *_seenCount = 0;
    }

    private static byte* Align(nint address) => (byte*)((address + Alignment - 1) & -Alignment);

    private static byte* Allocate(ref byte* cursor, int bytes)
    {
        byte* buffer = cursor;
        cursor += bytes;
        return buffer;
    }

    private static int AlignUp(int bytes) => (bytes + Alignment - 1) / Alignment * Alignment;
}
