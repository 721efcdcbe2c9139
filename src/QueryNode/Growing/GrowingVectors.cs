using System.Buffers;
using MiniMilvus.Core;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;
using MiniMilvus.Index;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Vectors;
using MiniMilvus.QueryNode.Segments;
using MiniMilvus.Segments;

namespace MiniMilvus.QueryNode.Growing;

/// <summary>
/// One vector field of a growing segment, indexed by a graph in the background (decision 12). One writer appends, one builder extends the
/// graph, and any number of searches read, all without blocking each other.
/// <code>
/// [ LinkedRows: graph search | UnindexedRows: scan ] ← the writer appends
///                            └→ the builder advances this boundary
/// </code>
/// </summary>
/// <param name="stepRows">The size of one indexing step. A step is due when this many rows are unindexed.</param>
internal sealed class GrowingVectors(FieldId vectorField, VectorSpace space, GrowingSearch search, int stepRows)
{
    /// <summary>A backlog of this many steps, typical after a restart, is indexed in parallel.</summary>
    private const int ParallelSteps = 8;

    /// <summary>
    /// The builder yields the CPU between rows, because even a low-priority thread can delay a search for milliseconds. It yields less
    /// often as its backlog grows: the number of rows between yields is the backlog divided by this value, and at least 1.
    /// </summary>
    private const int BacklogPerYieldDivisor = 2048;

    /// <summary>The most rows inserted between two yields.</summary>
    private const int YieldRowsMax = 8;

    /// <summary>The chunk size for checksums.</summary>
    private const int ChecksumFloatsMax = 64 * 1024;

    /// <summary>A generous estimate of a serialized graph's size per row, with the default M. It sizes the output buffer.</summary>
    private const int LinkBytesPerRow = 160;

    private readonly BatchedVectors _rows = new(space);
    private readonly AsyncSignal _graphUnlocked = new();
    private GrowingIndex? _graph;
    private int _isGraphLocked;
    private int _suspendCount;
    private Func<CancellationToken, ValueTask<GrowingGraph?>>? _findSaved;
    private GrowingGraph? _saved;
    private int _awaitedRows;
    private bool _isReplayed;

    public FieldId Field => vectorField;
    public VectorSpace Space => space;
    public bool HasGraph => search.Graph is not null;

    public GraphKind Kind => new(space.Metric, search.Graph!.M, search.Graph.EfConstruction);

    /// <summary>The number of rows in the graph.</summary>
    public int LinkedRows => Graph?.Count ?? 0;

    /// <summary>The number of rows not yet in the graph.</summary>
    public int UnindexedRows => _rows.Count - LinkedRows;

    /// <summary>
    /// Whether at least two steps of rows are unindexed. Steady writes stay below that: one step is being indexed while the rows of the
    /// next arrive.
    /// </summary>
    public bool HasBacklog => HasGraph && UnindexedRows >= 2 * stepRows;

    public bool HasWork
    {
        get
        {
            Interlocked.MemoryBarrier(); // Orders the preceding append before the lock check. See UnlockGraph.
            return Volatile.Read(ref _isGraphLocked) == 0 && IsStepDue;
        }
    }

    /// <summary>The memory used by the graph and by the quantized copies of unindexed rows.</summary>
    public long IndexBytes => (Graph?.MemoryBytes ?? 0) + _rows.CodeBytes;

    private GrowingIndex? Graph => Volatile.Read(ref _graph);

    private bool IsStepDue =>
        HasGraph && Volatile.Read(ref _suspendCount) == 0 && UnindexedRows >= Math.Max(stepRows, Volatile.Read(ref _awaitedRows));

    /// <inheritdoc cref="BatchedVectors.Extend"/>
    public void Append(Column block, int firstRow, int end) => _rows.Extend(block, firstRow, end);

    /// <inheritdoc cref="BatchedVectors.MoveTo"/>
    public void MoveTo(ReadOnlyMemory<float> copy) => _rows.MoveTo(copy);

    public void MoveTo(NarrowVectorColumn copy) => _rows.MoveTo(copy);

    /// <summary>For a replayed segment: registers a lookup for its saved graph, which runs before the first indexing step.</summary>
    public void LookForSaved(Func<CancellationToken, ValueTask<GrowingGraph?>> find) => _findSaved = find;

    /// <summary>Records that replay is complete.</summary>
    public void OnReplayCompleted()
    {
        Volatile.Write(ref _isReplayed, true);
        Interlocked.Exchange(ref _awaitedRows, 0);
    }

    public void AddParts(int rows, List<VectorPart> to)
    {
        if (Math.Min(rows, _rows.Count) is > 0 and var count)
        {
            to.Add(new VectorPart(_rows, Graph, 0, count));
        }
    }

    /// <summary>Encodes the unindexed rows for scans, without taking the graph lock. This costs about 2% of indexing them.</summary>
    public void QuantizeUnindexed(CancellationToken ct)
    {
        if (HasGraph)
        {
            _rows.EncodeFrom(LinkedRows, ct);
        }
    }

    /// <summary>Locks the graph if a step is due. The caller extends the graph and then unlocks it.</summary>
    public bool TryLockGraph()
    {
        if (!IsStepDue || Interlocked.Exchange(ref _isGraphLocked, 1) != 0)
        {
            return false;
        }

        if (IsStepDue)
        {
            return true;
        }

        UnlockGraph(); // The graph was exported or extended meanwhile.
        return false;
    }

    public async ValueTask LockGraphAsync(CancellationToken ct)
    {
        for (var unlocked = _graphUnlocked.Next; Interlocked.Exchange(ref _isGraphLocked, 1) != 0; unlocked = _graphUnlocked.Next)
        {
            await unlocked.WaitAsync(ct);
        }
    }

    /// <summary>
    /// Unlocks the graph with a full fence, so that no append is missed: either the builder sees the new rows, or the writer sees the graph
    /// unlocked and queues the segment.
    /// </summary>
    public void UnlockGraph()
    {
        Interlocked.Exchange(ref _isGraphLocked, 0);
        _graphUnlocked.Pulse();
    }

    /// <summary>Looks for a saved graph, and restores it once its rows have been replayed.</summary>
    /// <returns>The number of newly indexed rows, or null if there is no usable saved graph.</returns>
    public async ValueTask<int?> TryRestoreAsync(AsyncGate restoreGate, IComputePool pool, int workers, CancellationToken ct)
    {
        if (Interlocked.Exchange(ref _findSaved, null) is { } find && await find(ct) is { } found)
        {
            _saved = found;
            // Postpone indexing until replay has delivered all rows of the saved graph, unless replay has already finished. Restoring the
            // graph is faster than indexing those rows again.
            Interlocked.Exchange(ref _awaitedRows, found.Rows);
            Interlocked.And(ref _awaitedRows, Volatile.Read(ref _isReplayed) ? 0 : -1);
            return 0;
        }

        if (Interlocked.Exchange(ref _saved, null) is not { } saved)
        {
            return null;
        }

        using var lease = await restoreGate.EnterAsync(ct);
        if (await pool.RunAsync(() => TryResumeFrom(saved), ct) is not { } graph)
        {
            return null;
        }

        try
        {
            await graph.AddUpToAsync(saved.Rows, pool, workers, ct);
            Volatile.Write(ref _graph, graph.ServesRows ? graph : null);
            return graph.ServesRows ? saved.Rows : null;
        }
        finally
        {
            FreeIfUnused(graph);
        }
    }

    /// <summary>
    /// Inserts a bounded number of rows, to keep pool jobs short, and returns the change in indexed rows. Requires the graph lock. If
    /// quantization does not suit the data, indexing restarts with a full-precision graph, and rows are scanned until it catches up.
    /// </summary>
    public async ValueTask<int> ExtendAsync(IComputePool pool, int workers, CancellationToken ct)
    {
        var (before, isParallel) = (LinkedRows, workers > 1 && UnindexedRows >= ParallelSteps * stepRows);
        var end = before + Math.Min(UnindexedRows, isParallel ? ParallelSteps * stepRows : stepRows);
        var graph = Graph ?? GrowingIndex.Create(_rows, search.Graph!);
        try
        {
            if (isParallel)
            {
                await graph.AddUpToAsync(end, pool, workers, ct);
            }
            else
            {
                var rowsPerYield = Math.Clamp(UnindexedRows / BacklogPerYieldDivisor, 1, YieldRowsMax);
                await pool.RunAsync(() => { graph.AddUpTo(end, rowsPerYield, ct); return true; }, ct);
            }

            Volatile.Write(ref _graph, graph.ServesRows ? graph : new HnswGraph(_rows, search.Graph!));
            return Graph!.Count - before;
        }
        finally
        {
            FreeIfUnused(graph);
        }
    }

    /// <summary>Called when the segment's last reference is released.</summary>
    public void Free()
    {
        Graph?.Free();
        _rows.Signs.Free();
    }

    /// <summary>Whether an index with these parameters can be built from the graph.</summary>
    public bool Meets(HnswOptions wanted) => search.Graph?.M == wanted.M && search.Graph.EfConstruction >= wanted.EfConstruction;

    /// <summary>Stops indexing and exports the graph, if there is one, for a data node to finish.</summary>
    public async ValueTask<GrowingGraph?> ExportGraphAsync(IComputePool pool, CancellationToken ct)
    {
        if (Graph is null)
        {
            return null;
        }

        Interlocked.Increment(ref _suspendCount);
        var isExported = false;
        try
        {
            var exported = await SerializeAsync(isFinal: true, pool, ct);
            isExported = true;
            return exported;
        }
        finally
        {
            Interlocked.Add(ref _suspendCount, isExported ? 0 : -1);
        }
    }

    /// <summary>Copies the graph, if there is one. Indexing resumes when the segment is offered to the builder again.</summary>
    public async ValueTask<GrowingGraph?> CopyGraphAsync(IComputePool pool, CancellationToken ct)
    {
        if (Graph is null)
        {
            return null;
        }

        Interlocked.Increment(ref _suspendCount);
        try
        {
            return await SerializeAsync(isFinal: false, pool, ct);
        }
        finally
        {
            Interlocked.Decrement(ref _suspendCount);
        }
    }

    private void FreeIfUnused(GrowingIndex graph)
    {
        if (graph != Graph)
        {
            graph.Free();
        }
    }

    /// <summary>Opens a saved graph if its checksum matches the segment's first rows.</summary>
    private GrowingIndex? TryResumeFrom(GrowingGraph saved)
    {
        try
        {
            return saved.Rows <= _rows.Count && _rows.ChecksumOf(saved.Rows) == saved.Checksum
                ? GrowingIndex.Continue(saved.Links.Span, _rows, search.Graph!)
                : null;
        }
        catch (InvalidDataException)
        {
            return null; // Possibly written by another version. The rows are reindexed.
        }
    }

    /// <summary>Waits for the running step and serializes the graph. The caller must have suspended further steps.</summary>
    private async ValueTask<GrowingGraph> SerializeAsync(bool isFinal, IComputePool pool, CancellationToken ct)
    {
        await LockGraphAsync(ct);
        try
        {
            return await pool.RunAsync(() => Serialize(isFinal, ct), ct);
        }
        finally
        {
            UnlockGraph();
        }
    }

    private GrowingGraph Serialize(bool isFinal, CancellationToken ct)
    {
        var graph = Graph!;
        if (isFinal)
        {
            QuantizeUnindexed(ct); // The remaining rows are scanned until the index is loaded.
            graph.Finish();
        }

        var bytes = new ArrayBufferWriter<byte>((int)Math.Clamp((long)graph.Count * LinkBytesPerRow, 1, Array.MaxLength));
        graph.WriteTo(bytes);
        return new GrowingGraph(graph.Count, _rows.ChecksumOf(graph.Count, ChecksumFloatsMax), bytes.WrittenMemory);
    }
}
