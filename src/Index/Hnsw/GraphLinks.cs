using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics.X86;
using MiniMilvus.Core.Memory;

namespace MiniMilvus.Index.Hnsw;

/// <summary>
/// The neighbor lists of an HNSW graph, in one native chunk: first level 0, then all upper levels. Each list has a fixed number of
/// slots, and unused slots hold <see cref="End"/>. Readers need no lock, because the writer updates each slot atomically. A reader may see
/// a mix of the old and new neighbors, but each is a valid row. To grow, the graph copies its lists to a larger instance.
/// </summary>
internal sealed unsafe class GraphLinks
{
    public const int End = -1;

    private readonly int* _baseLayer, _upperLayers, _nextDuplicate;
    private readonly int _upperSlots;
    private readonly int[] _upperStart;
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
            if (upperSlots + (row + 1L) * (2 * m + 1) > Array.MaxLength)
                throw new ArgumentOutOfRangeException(nameof(m), m, $"the neighbor lists of {levels.Length} rows do not fit in one array");
        }

        _upperSlots = (int)upperSlots;
        Memory = new NativeChunk<int>(Capacity * (2 * m + 1) + _upperSlots);
        Memory.GetSpan().Fill(End);
        _baseLayer = Memory.Pointer;
        _upperLayers = _baseLayer + Capacity * 2 * m;
        _nextDuplicate = _upperLayers + _upperSlots;
        if (previous is null) return;
        previous.BaseLayer.CopyTo(BaseLayer);
        previous.UpperLayers.CopyTo(UpperLayers);
        previous.NextDuplicates.CopyTo(NextDuplicates);
        _duplicateCount = previous._duplicateCount;
    }

    /// <summary>The graph's writer owns it. Any other user of the lists must pin it.</summary>
    public NativeChunk<int> Memory { get; }

    public byte[] Levels { get; }

    public int M { get; }

    public int Capacity => Levels.Length;

    public long MemoryBytes => Memory.Bytes + (long)_upperStart.Length * sizeof(int) + Levels.Length;

    private Span<int> BaseLayer => new(_baseLayer, Capacity * 2 * M);

    private Span<int> UpperLayers => new(_upperLayers, _upperSlots);

    private Span<int> NextDuplicates => new(_nextDuplicate, Capacity);

    public int Slots(int level) => level == 0 ? 2 * M : M;

    /// <summary>A row's neighbor slots. The row must exist on that level.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public Span<int> List(int row, int level) => level == 0
        ? new Span<int>(_baseLayer + (nint)row * 2 * M, 2 * M)
        : UpperLayers.Slice(_upperStart[row] + (level - 1) * M, M);

    /// <summary>Prefetches the level-0 list: a row that enters the beam is likely to be expanded soon.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Prefetch(int row)
    {
        if (!Sse.IsSupported) return;
        int* first = _baseLayer + (nint)row * 2 * M;
        for (int offset = 0; offset < 2 * M; offset += 16) Sse.Prefetch0(first + offset);
    }

    /// <summary>The number of rows chained as duplicates.</summary>
    public int DuplicateCount => Volatile.Read(ref _duplicateCount);

    /// <summary>
    /// Returns the next row with an identical vector, or <see cref="End"/>. Among identical vectors, only the first is a graph node; the
    /// others are chained to it in row order. If all were nodes, they would fill each other's neighbor lists and become disconnected from
    /// the rest of the graph.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public int NextDuplicate(int row) => Volatile.Read(ref NextDuplicates[row]);

    public void AddDuplicate(int row, int next)
    {
        Volatile.Write(ref NextDuplicates[row], next);
        Volatile.Write(ref _duplicateCount, _duplicateCount + 1);
    }

    /// <summary>Counts the neighbors in a list, which must not be modified concurrently.</summary>
    public static int CountOf(ReadOnlySpan<int> list)
    {
        int end = list.IndexOf(End);
        return end < 0 ? list.Length : end;
    }
}
