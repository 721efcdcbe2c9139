using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics.X86;

namespace MiniMilvus.Index.Hnsw;

/// <summary>
/// Adjacency lists in two flat arrays, which are copied when the graph outgrows them. A list ends at <see cref="End"/> or at its last slot.
/// Readers need no lock: the writer replaces one aligned int at a time, so a reader may see a mix of the old and new lists, but every entry
/// is an inserted row.
/// </summary>
internal sealed class GraphLinks
{
    public const int End = -1;

    private readonly int[] _baseLayer;
    private readonly int[] _upper;
    private readonly int[] _upperStart;
    private readonly int[] _duplicates;
    private int _duplicateCount;

    /// <param name="levels">The top level of each row; its length sets the capacity.</param>
    /// <param name="m">Slots per upper-level list.</param>
    /// <param name="before">Existing links to copy, which must no longer change.</param>
    public GraphLinks(byte[] levels, int m, GraphLinks? before = null)
    {
        Levels = levels;
        M = m;
        long upper = 0;
        _upperStart = new int[levels.Length];
        for (int row = 0; row < levels.Length; row++)
        {
            _upperStart[row] = (int)upper;
            upper += (long)levels[row] * m;
            if (upper > Array.MaxLength || (row + 1L) * 2 * m > Array.MaxLength)
                throw new ArgumentOutOfRangeException(nameof(m), m, $"expected lists of {levels.Length} rows to fit one array");
        }

        _baseLayer = CopyAndExtend(levels.Length * 2 * m, before?._baseLayer);
        _upper = CopyAndExtend((int)upper, before?._upper);
        _duplicates = CopyAndExtend(levels.Length, before?._duplicates);
        _duplicateCount = before?._duplicateCount ?? 0;
    }

    public byte[] Levels { get; }

    public int M { get; }

    public int Capacity => Levels.Length;

    public long MemoryBytes =>
        (long)(_baseLayer.Length + _upper.Length + _upperStart.Length + _duplicates.Length) * sizeof(int) + Levels.Length;

    public int Slots(int level) => level == 0 ? 2 * M : M;

    /// <summary>A row's neighbor slots. The row must exist on that level.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public Span<int> List(int row, int level) => level == 0
        ? MemoryMarshal.CreateSpan(ref Unsafe.Add(ref MemoryMarshal.GetArrayDataReference(_baseLayer), (nint)row * 2 * M), 2 * M)
        : _upper.AsSpan(_upperStart[row] + (level - 1) * M, M);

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
    /// The next row with an identical vector, or <see cref="End"/>. Only the first such row is a graph node; the rest form an
    /// ascending chain. As nodes, they would fill each other's lists and become disconnected.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public int NextDuplicate(int row) => Volatile.Read(ref _duplicates[row]);

    public void AddDuplicate(int row, int next)
    {
        Volatile.Write(ref _duplicates[row], next);
        Volatile.Write(ref _duplicateCount, _duplicateCount + 1);
    }

    private static int[] CopyAndExtend(int length, int[]? before)
    {
        int[] slots = GC.AllocateUninitializedArray<int>(length);
        before?.CopyTo(slots, 0);
        slots.AsSpan(before?.Length ?? 0).Fill(End);
        return slots;
    }

    /// <summary>Counts the neighbors in a list, which must not be modified concurrently.</summary>
    public static int CountOf(ReadOnlySpan<int> list)
    {
        int end = list.IndexOf(End);
        return end < 0 ? list.Length : end;
    }
}
