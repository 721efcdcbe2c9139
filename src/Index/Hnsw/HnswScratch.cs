using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using MiniMilvus.Index.Quantized;

namespace MiniMilvus.Index.Hnsw;

/// <summary>
/// The working memory of one search: visited set, sorted beam, candidate heap and buffers. Not thread-safe. It grows to fit the largest
/// search and then stops allocating.
/// </summary>
internal sealed class HnswScratch
{
    /// <summary>Up to this many visited rows are tracked in a list, so that a reset need not clear the whole visited bitmap.</summary>
    private const int TrackedRowsMax = 4096;
    private readonly int[] _trackedRows = new int[TrackedRowsMax];
    private ulong[] _visited = [];
    private int _visitedCount;

    /// <summary>The nearest nodes found so far, as sorted keys that each pack a distance and a node.</summary>
    public ulong[] Beam { get; private set; } = [];

    public int BeamCount { get; set; }

    /// <summary>The visited bitmap, for searches that set bits directly; see <see cref="RequireFullReset"/>.</summary>
    public Span<ulong> Seen => _visited;

    /// <summary>The neighbors of the current node whose distances have yet to be computed.</summary>
    public int[] Pending { get; private set; } = [];

    public float[] Query { get; private set; } = [];

    public PriorityQueue<int, ulong> Candidates { get; } = new();

    public QuantizedScratch Quantized { get; } = new();

    public void Prepare(int rows, int ef, int slots, int dimension)
    {
        Reset();
        int words = (rows + 63) >> 6;
        if (_visited.Length < words) _visited = new ulong[words + words / 4]; // Headroom avoids reallocating every 64 rows.
        if (Beam.Length < ef) Beam = new ulong[ef];
        if (Pending.Length < slots) Pending = new int[slots];
        if (Query.Length < dimension) Query = new float[dimension];
    }

    /// <summary>Clears the beam, the candidate heap and the visited bitmap.</summary>
    public void Reset()
    {
        if (_visitedCount > TrackedRowsMax) Array.Clear(_visited);
        else foreach (int row in _trackedRows.AsSpan(0, _visitedCount)) _visited[row >> 6] = 0;
        _visitedCount = 0;
        BeamCount = 0;
        Candidates.Clear();
    }

    /// <summary>
    /// Makes the next reset clear the whole visited bitmap. A search that sets bits through <see cref="Seen"/> must call this, because
    /// those rows are not tracked.
    /// </summary>
    public void RequireFullReset() => _visitedCount = TrackedRowsMax + 1;

    /// <summary>Marks a row as visited. Returns false if it was already visited.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool TryMark(int row)
    {
        ref ulong word = ref _visited[row >> 6];
        ulong bit = 1UL << row;
        if ((word & bit) != 0) return false;
        word |= bit;
        if (_visitedCount < TrackedRowsMax) _trackedRows[_visitedCount] = row;
        _visitedCount = Math.Min(_visitedCount + 1, TrackedRowsMax + 1);
        return true;
    }

    /// <summary>
    /// Inserts a key into the sorted beam and returns its position. If the beam already has ef keys, the farthest key is dropped; if that
    /// is the new key, the result is −1.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public int Insert(ulong key, int ef)
    {
        ulong[] beam = Beam;
        int count = BeamCount;
        if (count == ef)
        {
            if (key >= beam[ef - 1]) return -1;
            count--;
        }

        // Branchless binary search, because the comparisons are unpredictable.
        ref ulong first = ref MemoryMarshal.GetArrayDataReference(beam);
        int low = 0;
        for (int rest = count; rest > 0;)
        {
            int half = (rest + 1) >> 1;
            bool isBelow = Unsafe.Add(ref first, low + half - 1) < key;
            low += -Unsafe.As<bool, byte>(ref isBelow) & half; // Adds half if isBelow, otherwise 0.
            rest = isBelow ? rest - half : half - 1;
        }

        beam.AsSpan(low, count - low).CopyTo(beam.AsSpan(low + 1));
        beam[low] = key;
        BeamCount = count + 1;
        return low;
    }
}

/// <summary>
/// A thread-safe pool of search workspaces. It retains a bounded number (one per concurrent search is enough) and allocates when empty, so
/// renting never blocks.
/// </summary>
public sealed class HnswScratchPool
{
    private readonly HnswScratch?[] _free;

    /// <summary>Creates a pool.</summary>
    public HnswScratchPool(int retainedMax = 16)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(retainedMax, 1);
        _free = new HnswScratch?[retainedMax];
    }

    internal HnswScratch Rent()
    {
        for (int i = 0; i < _free.Length; i++)
        {
            if (_free[i] is not null && Interlocked.Exchange(ref _free[i], null) is { } scratch) return scratch;
        }

        return new HnswScratch();
    }

    internal void Return(HnswScratch scratch)
    {
        for (int i = 0; i < _free.Length; i++)
        {
            if (_free[i] is null && Interlocked.CompareExchange(ref _free[i], scratch, null) is null) return;
        }
    }
}
