using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics.X86;

namespace MiniMilvus.Index.Hnsw;

/// <summary>
/// The neighbor lists of an HNSW graph, in two flat arrays: one for level 0 and one for all upper levels. Each list has a fixed number of
/// slots, and unused slots hold <see cref="End"/>. Readers need no lock, because the writer updates each slot atomically. A reader may see
/// a mix of the old and new neighbors, but each is a valid row. To grow, the graph copies its lists to a larger instance.
/// </summary>
internal sealed class GraphLinks
{
    public const int End = -1;

    private readonly int[] _baseLayer;
    private readonly int[] _upperLayers;
    private readonly int[] _upperStart;
    private readonly int[] _nextDuplicate;
    private int _duplicateCount;

    /// <param name="levels">The top level of each row; its length sets the capacity.</param>
    /// <param name="m">Slots per upper-level list.</param>
    /// <param name="previous">Existing links to copy, which must no longer change.</param>
    public GraphLinks(byte[] levels, int m, GraphLinks? previous = null)
    {
        Levels = levels;
        M = m;
        long upperSlots = 0;
        _upperStart = new int[levels.Length];
        for (int row = 0; row < levels.Length; row++)
        {
            _upperStart[row] = (int)upperSlots;
            upperSlots += (long)levels[row] * m;
            if (upperSlots > Array.MaxLength || (row + 1L) * 2 * m > Array.MaxLength)
                throw new ArgumentOutOfRangeException(nameof(m), m, $"the neighbor lists of {levels.Length} rows do not fit in one array");
        }

        _baseLayer = CopyAndExtend(levels.Length * 2 * m, previous?._baseLayer);
        _upperLayers = CopyAndExtend((int)upperSlots, previous?._upperLayers);
        _nextDuplicate = CopyAndExtend(levels.Length, previous?._nextDuplicate);
        _duplicateCount = previous?._duplicateCount ?? 0;
    }

    public byte[] Levels { get; }

    public int M { get; }

    public int Capacity => Levels.Length;

    public long MemoryBytes =>
        (long)(_baseLayer.Length + _upperLayers.Length + _upperStart.Length + _nextDuplicate.Length) * sizeof(int) + Levels.Length;

    public int Slots(int level) => level == 0 ? 2 * M : M;

    /// <summary>A row's neighbor slots. The row must exist on that level.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public Span<int> List(int row, int level) => level == 0
        ? MemoryMarshal.CreateSpan(ref Unsafe.Add(ref MemoryMarshal.GetArrayDataReference(_baseLayer), (nint)row * 2 * M), 2 * M)
        : _upperLayers.AsSpan(_upperStart[row] + (level - 1) * M, M);

    /// <summary>Prefetches the level-0 list: a row that enters the beam is likely to be expanded soon.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public unsafe void Prefetch(int row)
    {
        if (!Sse.IsSupported) return;
        ref int first = ref Unsafe.Add(ref MemoryMarshal.GetArrayDataReference(_baseLayer), (nint)row * 2 * M);
        for (int offset = 0; offset < 2 * M; offset += 16) Sse.Prefetch0(Unsafe.AsPointer(ref Unsafe.Add(ref first, offset)));
    }

    /// <summary>The number of rows chained as duplicates.</summary>
    public int DuplicateCount => Volatile.Read(ref _duplicateCount);

    /// <summary>
    /// Returns the next row with an identical vector, or <see cref="End"/>. Among identical vectors, only the first is a graph node; the
    /// others are chained to it in row order. If all were nodes, they would fill each other's neighbor lists and become disconnected from
    /// the rest of the graph.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public int NextDuplicate(int row) => Volatile.Read(ref _nextDuplicate[row]);

    public void AddDuplicate(int row, int next)
    {
        Volatile.Write(ref _nextDuplicate[row], next);
        Volatile.Write(ref _duplicateCount, _duplicateCount + 1);
    }

    private static int[] CopyAndExtend(int length, int[]? previous)
    {
        int[] slots = GC.AllocateUninitializedArray<int>(length);
        previous?.CopyTo(slots, 0);
        slots.AsSpan(previous?.Length ?? 0).Fill(End);
        return slots;
    }

    /// <summary>Counts the neighbors in a list, which must not be modified concurrently.</summary>
    public static int CountOf(ReadOnlySpan<int> list)
    {
        int end = list.IndexOf(End);
        return end < 0 ? list.Length : end;
    }
}
