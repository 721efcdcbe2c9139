using System.Buffers;
using System.Runtime.InteropServices;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Vectors;
using MiniMilvus.Storage.Checksums;

namespace MiniMilvus.Index.Sealed;

/// <summary>
/// An immutable HNSW graph, searched in place in an array or mapped file (docs/formats/graph.md). Each node's vector is stored next to its
/// links, so a hop touches few pages.
/// <code>
/// file:    header | records | node-to-row map | norms | duplicates | upper levels
/// record:  vector | 2M level-0 links
/// </code>
/// Opening validates the structure without copying. The graph keeps the bytes and their mapping alive; they must not change.
/// </summary>
public sealed unsafe class SealedGraph : VectorIndex, IDisposable
{
    private readonly GraphLayout _layout;
    private readonly PinnedBytes _bytes;
    private readonly GraphView _view;

    private SealedGraph(VectorSource source, GraphLayout layout, PinnedBytes bytes, int*[] levels, BlockVerifier? verifier)
        : base(source)
    {
        _layout = layout;
        _bytes = bytes;
        byte* start = bytes.Pointer;
        _view = new GraphView
        {
            Records = start + GraphLayout.RecordsOffset,
            RecordBytes = layout.RecordBytes,
            LinksOffset = layout.LinksOffset,
            RowOf = (int*)(start + layout.RowsOffset),
            Norms = layout.HasNorms ? (float*)(start + layout.NormsOffset) : null,
            Duplicates = layout.HasDuplicates ? (int*)(start + layout.DuplicatesOffset) : null,
            UpperLevels = bytes.KeepLevels(levels),
            Levels = layout.Levels,
            Entry = layout.Entry,
            M = layout.M,
        };
        _view = _view with { Verifier = SealedGraphCheck.Check(layout, _view, source, verifier) };
    }

    /// <inheritdoc/>
    public override int Count => _layout.Rows;

    /// <inheritdoc/>
    public override long MemoryBytes => _layout.TotalBytes;

    /// <summary>The maximum number of neighbors per row on the upper levels.</summary>
    public int M => _layout.M;

    /// <summary>The beam width during construction.</summary>
    public int EfConstruction => _layout.EfConstruction;

    /// <summary>Opens a graph that covers the whole source, or throws <see cref="InvalidDataException"/>.</summary>
    public static SealedGraph Open(ReadOnlyMemory<byte> bytes, VectorSource source) => Open(bytes, source, verifier: null);

    /// <param name="verifier">If given, each record is verified at its first use. The header must be verified.</param>
    internal static SealedGraph Open(ReadOnlyMemory<byte> bytes, VectorSource source, BlockVerifier? verifier)
    {
        GraphLayout layout = GraphLayout.Parse(bytes.Span);
        if (layout.Metric != source.Space.Metric) throw Layouts.Malformed("metric", source.Space.Metric, layout.Metric);
        Layouts.CheckRange("dimension", source.Space.Dimension, source.Space.Dimension, layout.Dimension);
        Layouts.CheckRange("rows", source.Count, source.Count, layout.Rows);
        var pinned = new PinnedBytes(bytes);
        try
        {
            verifier?.Verify(bytes.Span[(int)layout.RowsOffset..]);
            return new SealedGraph(source, layout, pinned, SealedGraphCheck.Levels(layout, pinned.Pointer), verifier);
        }
        catch
        {
            pinned.Dispose();
            throw;
        }
    }

    /// <summary>Releases the bytes without waiting for garbage collection. No search may be running or start later.</summary>
    public void Dispose() => _bytes.Dispose();

    /// <inheritdoc/>
    public override int Search(
        ReadOnlySpan<float> query, in IndexSearch search, HnswScratchPool pool, Span<Neighbor> results, ref SearchStats stats)
    {
        ObjectDisposedException.ThrowIf(_bytes.IsDisposed, this);
        if (CheckSearch(query, search, Count, results, out int limit, out int allowed) is not (> 0 and var k)) return 0;
        int count = Count;
        int ef = Math.Min(Math.Max(search.Ef, k), count);
        if (!ChoosesScan(search.Path, allowed, count, WalkCostPerScanCost * ef * M))
        {
            HnswScratch scratch = pool.Rent();
            try
            {
                scratch.Prepare(count, ef, 2 * M, query.Length);
                scratch.RequireFullReset();
                if (Walk(query, search, allowed, limit, ef, scratch, ref stats) && scratch.BeamCount >= k
                    && (search.Path == SearchPath.Walk || !IsTrapped(query, scratch, OrderedKey.Row(scratch.Beam[k - 1]))))
                {
                    WriteResults(scratch, k, results);
                    return k;
                }
            }
            finally
            {
                pool.Return(scratch);
                GC.KeepAlive(this);
            }
        }

        // The scan is also the fallback for a walk that cost too much or found fewer than k rows.
        return Scan(query, search, k, limit, allowed, results, ref stats);
    }

    private bool IsTrapped(ReadOnlySpan<float> query, HnswScratch scratch, int lastHit) =>
        NearCopies.Fill(scratch, new(_view.RowOf, Count), query, Source, Count)
        || (*_view.Links(_view.Verified(lastHit)) is >= 0 and var nearest
            && LongVectors.Surround(_view.RowOf[lastHit], _view.RowOf[nearest], Source));

    private bool Walk(
        ReadOnlySpan<float> query, in IndexSearch search, int allowed, int limit, int ef, HnswScratch scratch, ref SearchStats stats)
    {
        Source.Space.Prepare(query, scratch.Query.AsSpan(0, query.Length));
        fixed (float* prepared = scratch.Query)
        {
            return _layout.Metric switch
            {
                MetricType.L2 => Walk(
                    new FloatNodes<L2Metric>(_view.Records, _view.RecordBytes, _view.Norms, prepared, query.Length),
                    search, allowed, limit, ef, scratch, ref stats),
                MetricType.IP => Walk(
                    new FloatNodes<InnerProductMetric>(_view.Records, _view.RecordBytes, _view.Norms, prepared, query.Length),
                    search, allowed, limit, ef, scratch, ref stats),
                _ => Walk(
                    new FloatNodes<CosineMetric>(_view.Records, _view.RecordBytes, _view.Norms, prepared, query.Length),
                    search, allowed, limit, ef, scratch, ref stats),
            };
        }
    }

    private bool Walk<TScorer>(
        TScorer scorer, in IndexSearch search, int allowed, int limit, int ef, HnswScratch scratch, ref SearchStats stats)
        where TScorer : struct, INodeScorer
    {
        var walk = new NodeWalk<TScorer>(scorer, _view, scratch);
        ulong best = walk.Descend(ref stats);
        return new BeamSearch<NodeWalk<TScorer>>(walk, ef, scratch).Run(best, search, Count, limit, allowed, ref stats);
    }

    private void WriteResults(HnswScratch scratch, int k, Span<Neighbor> results)
    {
        // The beam breaks ties by node, but results break them by row. Include all ties with the k-th result.
        ReadOnlySpan<ulong> beam = scratch.Beam;
        float kthDistance = OrderedKey.Distance(beam[k - 1]);
        int tied = k;
        while (tied < scratch.BeamCount && OrderedKey.Distance(beam[tied]).Equals(kthDistance)) tied++;
        Neighbor[]? rented = tied > k ? ArrayPool<Neighbor>.Shared.Rent(tied) : null;
        Span<Neighbor> found = rented is null ? results[..k] : rented.AsSpan(0, tied);
        for (int i = 0; i < tied; i++) found[i] = new Neighbor(_view.RowOf[OrderedKey.Row(beam[i])], OrderedKey.Distance(beam[i]));
        found.Sort();
        if (rented is null) return;
        found[..k].CopyTo(results);
        ArrayPool<Neighbor>.Shared.Return(rented);
    }
}

/// <summary>Keeps bytes alive and pinned until disposal or finalization (Q4).</summary>
internal sealed unsafe class PinnedBytes : IDisposable
{
    private readonly ReadOnlyMemory<byte> _bytes;
    private MemoryHandle _pin;
    private int** _levels;
    private int _isDisposed;

    public PinnedBytes(ReadOnlyMemory<byte> bytes)
    {
        _bytes = bytes;
        _pin = bytes.Pin();
    }

    ~PinnedBytes() => Free();

    public bool IsDisposed => Volatile.Read(ref _isDisposed) != 0;

    public byte* Pointer => (byte*)_pin.Pointer;

    /// <summary>Copies the pointers to the upper levels into native memory, which is freed with this object.</summary>
    public int** KeepLevels(int*[] levels)
    {
        _levels = (int**)NativeMemory.Alloc((nuint)Math.Max(1, levels.Length), (nuint)sizeof(int*));
        for (int i = 0; i < levels.Length; i++) _levels[i] = levels[i];
        return _levels;
    }

    public void Dispose()
    {
        Free();
        GC.SuppressFinalize(this);
    }

    private void Free()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) != 0) return;
        _pin.Dispose();
        NativeMemory.Free(_levels);
        GC.KeepAlive(_bytes);
    }
}
