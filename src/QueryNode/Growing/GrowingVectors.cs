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
/// The vectors of one field of a growing segment, and the graph that follows them in the background (decision 12). One writer appends, one
/// builder extends the graph, any number of searches read; none of them waits for another.
/// </summary>
/// <param name="vectorField">The field.</param>
/// <param name="space">Metric and dimension.</param>
/// <param name="search">How they are searched.</param>
/// <param name="stepRows">The graph is extended when so many rows wait for it.</param>
internal sealed class GrowingVectors(FieldId vectorField, VectorSpace space, GrowingSearch search, int stepRows)
{
    /// <summary>Where so many steps wait, after a restart above all, several threads share them.</summary>
    private const int SharedSteps = 8;

    /// <summary>
    /// A thread that only computes may keep its processor until the kernel's next tick, some milliseconds, while a search waits, however
    /// nice it is. So it offers the processor after each row; for each so many rows that wait it links one more before it does.
    /// </summary>
    private const int WaitingRowsPerExtraLink = 2048;

    /// <summary>Rows that are linked at most before the processor is offered.</summary>
    private const int YieldRowsMax = 8;

    /// <summary>Floats that are checked at once.</summary>
    private const int ChecksumFloatsMax = 64 * 1024;

    /// <summary>What a row takes in an exported graph with the usual M, and some more.</summary>
    private const int LinkBytesPerRow = 160;

    private readonly BatchedVectors _rows = new(space);
    private readonly AsyncSignal _freed = new();
    private GrowingIndex? _graph;
    private int _isGraphLocked;
    private int _isBeingCoded;
    private int _holds;
    private Func<CancellationToken, ValueTask<GrowingGraph?>>? _findSaved;
    private GrowingGraph? _saved;
    private int _awaitedRows;
    private bool _isReplayed;

    public FieldId Field => vectorField;
    public VectorSpace Space => space;
    public bool HasGraph => search.Graph is not null;

    /// <summary>How the graph is built.</summary>
    public GraphKind Kind => new(space.Metric, search.Graph!.M, search.Graph.EfConstruction);

    public int LinkedRows => Graph?.Count ?? 0;

    /// <summary>Rows that the graph does not link yet.</summary>
    public int WaitingRows => _rows.Count - LinkedRows;

    /// <summary>Whether a builder that comes now finds something to do.</summary>
    public bool HasWork
    {
        get
        {
            Interlocked.MemoryBarrier(); // between the rows just written and whether somebody is at them, see UnlockGraph
            return Volatile.Read(ref _isGraphLocked) == 0 && HasStep;
        }
    }

    /// <summary>Bytes beside the rows: the graph, and what helps to scan the rows that it does not link yet.</summary>
    public long IndexBytes => (Graph?.MemoryBytes ?? 0) + _rows.CodeBytes;

    private GrowingIndex? Graph => Volatile.Read(ref _graph);

    private bool HasStep =>
        HasGraph && Volatile.Read(ref _holds) == 0 && WaitingRows >= Math.Max(stepRows, Volatile.Read(ref _awaitedRows));

    /// <param name="values">Row after row.</param>
    /// <param name="valid">Which rows have a vector; null = all.</param>
    public void Append(ReadOnlyMemory<float> values, bool[]? valid = null) => _rows.Append(values, valid);

    public void Append(NarrowVectorColumn rows) => _rows.Append(rows);

    /// <inheritdoc cref="BatchedVectors.MoveTo"/>
    public void MoveTo(ReadOnlyMemory<float> copy) => _rows.MoveTo(copy);

    public void MoveTo(NarrowVectorColumn copy) => _rows.MoveTo(copy);

    /// <summary>The rows were there before, and may have a graph: it is looked for when the first ones are to be linked.</summary>
    public void LookForSaved(Func<CancellationToken, ValueTask<GrowingGraph?>> find) => _findSaved = find;

    /// <summary>All rows that were there before are here.</summary>
    public void Replayed()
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

    /// <summary>
    /// Helps scans with the rows that wait, whoever has taken them. A step of the graph takes a quarter of a second, this a millisecond for
    /// ten thousand rows.
    /// </summary>
    public void EncodeWaiting(CancellationToken ct)
    {
        if (HasGraph && Interlocked.Exchange(ref _isBeingCoded, 1) == 0)
        {
            try
            {
                _rows.EncodeFrom(Graph?.Count ?? 0, ct);
            }
            finally
            {
                Volatile.Write(ref _isBeingCoded, 0);
            }
        }
    }

    /// <summary>Whoever takes them extends the graph, and gives them back.</summary>
    public bool TryLockGraph()
    {
        if (!HasStep || Interlocked.Exchange(ref _isGraphLocked, 1) != 0)
        {
            return false;
        }

        if (HasStep)
        {
            return true;
        }

        UnlockGraph(); // Given away, or extended, meanwhile.
        return false;
    }

    /// <summary>
    /// With a fence: rows that came while they were taken are seen by whoever gives them back, or their writer sees that they are free.
    /// </summary>
    public void UnlockGraph()
    {
        Interlocked.Exchange(ref _isGraphLocked, 0);
        _freed.Pulse();
    }

    /// <summary>Looks for a saved graph, and goes on from it when its rows are here.</summary>
    /// <returns>Null when there is none to wait for, else how many more rows are linked than before.</returns>
    public async ValueTask<int?> TryTakeOverAsync(AsyncGate turns, IComputePool pool, int workers, CancellationToken ct)
    {
        if (Interlocked.Exchange(ref _findSaved, null) is { } find && await find(ct) is { } found)
        {
            _saved = found;
            // Its rows come from the log, faster than anybody could link them.
            Interlocked.Exchange(ref _awaitedRows, found.Rows);
            Interlocked.And(ref _awaitedRows, Volatile.Read(ref _isReplayed) ? 0 : -1);
            return 0;
        }

        if (Interlocked.Exchange(ref _saved, null) is not { } saved)
        {
            return null;
        }

        using var turn = await turns.EnterAsync(ct);
        if (await pool.RunAsync(() => TryGoOnFrom(saved), ct) is not { } graph)
        {
            return null;
        }

        await graph.AddUpToAsync(saved.Rows, pool, workers, ct);
        if (!graph.ServesRows)
        {
            return null;
        }

        Volatile.Write(ref _graph, graph);
        return saved.Rows;
    }

    /// <summary>
    /// Links the next rows, for whoever has taken them; returns how many more are linked than before. Bounded, so that one job of the pool
    /// is short. Where codes do not serve the rows, a graph over whole vectors begins with the first row, and they are scanned until it has
    /// them.
    /// </summary>
    public async ValueTask<int> ExtendAsync(IComputePool pool, int workers, CancellationToken ct)
    {
        var (before, isShared) = (LinkedRows, workers > 1 && WaitingRows >= SharedSteps * stepRows);
        var end = before + Math.Min(WaitingRows, isShared ? SharedSteps * stepRows : stepRows);
        var graph = Graph ?? (search.IsWhole ? new HnswGraph(_rows, search.Graph!) : GrowingIndex.Create(_rows, search.Graph!));
        if (isShared)
        {
            await graph.AddUpToAsync(end, pool, workers, ct);
        }
        else
        {
            var rowsPerYield = Math.Clamp(WaitingRows / WaitingRowsPerExtraLink, 1, YieldRowsMax);
            await pool.RunAsync(() => { graph.AddUpTo(end, rowsPerYield, ct); return true; }, ct);
        }

        Volatile.Write(ref _graph, graph.ServesRows ? graph : new HnswGraph(_rows, search.Graph!));
        return Graph!.Count - before;
    }

    /// <summary>
    /// The graph as far as it has come, if it is as good as what is wanted, for a data node to go on with: no further row is linked here.
    /// </summary>
    public async ValueTask<GrowingGraph?> ExportGraphAsync(HnswOptions wanted, IComputePool pool, CancellationToken ct)
    {
        if (Graph is null || search.Graph!.M != wanted.M || search.Graph.EfConstruction < wanted.EfConstruction)
        {
            return null;
        }

        Interlocked.Increment(ref _holds);
        var isGiven = false;
        try
        {
            var given = await WriteAsync(isLast: true, pool, ct);
            isGiven = true;
            return given;
        }
        finally
        {
            Interlocked.Add(ref _holds, isGiven ? 0 : -1);
        }
    }

    /// <summary>
    /// The graph as far as it has come; null when nothing is linked. It grows on when the segment is offered to the builder again.
    /// </summary>
    public async ValueTask<GrowingGraph?> CopyGraphAsync(IComputePool pool, CancellationToken ct)
    {
        if (Graph is null)
        {
            return null;
        }

        Interlocked.Increment(ref _holds);
        try
        {
            return await WriteAsync(isLast: false, pool, ct);
        }
        finally
        {
            Interlocked.Decrement(ref _holds);
        }
    }

    /// <summary>A saved graph of the first rows, if it is of these very rows.</summary>
    private GrowingIndex? TryGoOnFrom(GrowingGraph saved)
    {
        try
        {
            return saved.Rows <= _rows.Count && _rows.ChecksumOf(saved.Rows) == saved.Checksum
                && GrowingIndex.Continue(saved.Links.Span, _rows, search.Graph!) is var graph && (graph is HnswGraph || !search.IsWhole)
                    ? graph
                    : null;
        }
        catch (InvalidDataException)
        {
            return null; // Of another build, say; the rows are linked again.
        }
    }

    /// <summary>For whoever holds back further steps: waits for the one that runs.</summary>
    private async ValueTask<GrowingGraph> WriteAsync(bool isLast, IComputePool pool, CancellationToken ct)
    {
        for (var freed = _freed.Next; Interlocked.Exchange(ref _isGraphLocked, 1) != 0; freed = _freed.Next)
        {
            await freed.WaitAsync(ct);
        }

        try
        {
            return await pool.RunAsync(() => Write(isLast, ct), ct);
        }
        finally
        {
            UnlockGraph();
        }
    }

    private GrowingGraph Write(bool isLast, CancellationToken ct)
    {
        var graph = Graph!;
        if (isLast)
        {
            EncodeWaiting(ct); // The rest is scanned until the index is here.
            graph.Finish();
        }

        var bytes = new ArrayBufferWriter<byte>((int)Math.Clamp((long)graph.Count * LinkBytesPerRow, 1, Array.MaxLength));
        graph.WriteTo(bytes);
        return new GrowingGraph(graph.Count, _rows.ChecksumOf(graph.Count, ChecksumFloatsMax), bytes.WrittenMemory);
    }
}
