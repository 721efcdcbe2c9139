using System.Runtime.InteropServices;

namespace MiniMilvus.Index.Quantized;

/// <summary>
/// The working memory of one search: the query (as floats and as int8), the beams and the visited set. Not thread-safe. It grows to
/// fit the largest search. Buffers occupy whole cache lines to avoid false sharing.
/// </summary>
internal sealed unsafe class QuantizedScratch
{
    private const int Alignment = 64;
    private byte[] _memory = [];

    public float* Query { get; private set; }
    public sbyte* Codes { get; private set; }

    /// <summary>The neighbors found in the current search iteration, whose sign bits are being prefetched.</summary>
    public int* Discovered { get; private set; }

    /// <summary>The promising neighbors of the previous iteration, whose int8 distances are computed next.</summary>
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
        int values = AlignUp(sizeof(float) * records.Padded), codes = AlignUp(records.Padded), seen = AlignUp((records.Rows + 7) / 8);
        // The three spare slots let QuantizedWalk pad its last group of nodes to four.
        int slots = AlignUp(sizeof(int) * (records.Slots + 3));
        int required = Alignment + values + codes + seen + (2 * slots) + AlignUp(sizeof(ulong) * beam) + AlignUp(sizeof(ulong) * frontier);
        if (_memory.Length < required) _memory = GC.AllocateUninitializedArray<byte>(required + (required / 4), pinned: true);
        byte* cursor = Align(Marshal.UnsafeAddrOfPinnedArrayElement(_memory, 0));
        Query = (float*)Allocate(ref cursor, values);
        Codes = (sbyte*)Allocate(ref cursor, codes);
        Seen = (ulong*)Allocate(ref cursor, seen);
        Discovered = (int*)Allocate(ref cursor, slots);
        Pending = (int*)Allocate(ref cursor, slots);
        Beam = (ulong*)Allocate(ref cursor, AlignUp(sizeof(ulong) * beam));
        Frontier = (ulong*)cursor;
        new Span<ulong>(Beam, beam).Fill(BeamKey.None);
        new Span<ulong>(Frontier, frontier).Fill(BeamKey.None);
        new Span<byte>(Seen, seen).Clear();
    }

    /// <summary>Marks a node as visited. Returns false if it was already marked.</summary>
    public bool TryMarkSeen(int node)
    {
        ref ulong word = ref Seen[node >> 6];
        ulong bit = 1UL << node;
        if ((word & bit) != 0) return false;
        word |= bit;
        return true;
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
