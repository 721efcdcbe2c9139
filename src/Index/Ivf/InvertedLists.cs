using System.Buffers;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Scan;
using MiniMilvus.Index.Sealed;
using MiniMilvus.Index.Vectors;
using MiniMilvus.Storage.Checksums;

namespace MiniMilvus.Index.Ivf;

/// <summary>
/// An inverted file index (Jégou, Douze, Schmid 2011; Milvus: IVF_FLAT). Each vector is stored in the list of its nearest centroid, and a
/// search probes only the lists nearest to the query.
/// <code>
/// query ─┬─► centroid 0: rows 2 5 9 ─┬─► top k
///        └─► centroid 1: rows 0 4 7 ─┘
///            centroid 2: rows 1 3 6 8    (not probed)
/// </code>
/// The serialized index is validated when opened and then searched in place, so its array or memory-mapped file must not change.
/// </summary>
public sealed class InvertedLists : VectorIndex
{
    /// <summary>The default nprobe of Milvus.</summary>
    private const int ProbesDefault = 8;

    /// <summary>By default, at least 1/16 of the lists are probed.</summary>
    private const int DefaultProbeDivisor = 16;

    private readonly ReadOnlyMemory<byte> _bytes;
    private readonly ListsLayout _layout;
    private readonly BlockVerifier? _verifier;

    private InvertedLists(VectorSource source, ReadOnlyMemory<byte> bytes, ListsLayout layout, BlockVerifier? verifier)
        : base(source) => (_bytes, _layout, _verifier) = (bytes, layout, verifier);

    /// <inheritdoc/>
    public override int Count => _layout.Rows;

    /// <summary>The number of lists.</summary>
    public int Lists => _layout.Lists;

    /// <inheritdoc/>
    public override long MemoryBytes => _layout.TotalBytes;

    /// <summary>Whether the bytes start with this format's magic number.</summary>
    public static bool IsInvertedLists(ReadOnlySpan<byte> bytes) => bytes.StartsWith(ListsLayout.Magic);

    /// <summary>
    /// Opens an index of the source's rows. Throws <see cref="InvalidDataException"/> if the bytes are malformed, or if their metric,
    /// dimension or row count differs from the source's.
    /// </summary>
    public static InvertedLists Open(ReadOnlyMemory<byte> bytes, VectorSource source) => Open(bytes, source, verifier: null);

    /// <param name="verifier">If given, the vectors of a list are verified when it is first probed. The header must be verified.</param>
    internal static InvertedLists Open(ReadOnlyMemory<byte> bytes, VectorSource source, BlockVerifier? verifier)
    {
        ListsLayout layout = ListsLayout.Parse(bytes.Span, verifier);
        if (layout.Metric != source.Space.Metric) throw Layouts.Malformed("metric", source.Space.Metric, layout.Metric);
        Layouts.CheckRange("dimension", source.Space.Dimension, source.Space.Dimension, layout.Dimension);
        Layouts.CheckRange("rows", source.Count, source.Count, layout.Rows);
        return new InvertedLists(source, bytes, layout, verifier);
    }

    /// <summary>Probes the requested number of lists, or more for a filtered or range search (<see cref="ProbeEffort"/>).</summary>
    public override int Search(
        ReadOnlySpan<float> query, in IndexSearch search, HnswScratchPool pool, Span<Neighbor> results, ref SearchStats stats)
    {
        if (CheckSearch(query, search, Count, results, out int limit, out int allowed) is not (> 0 and var k)) return 0;
        int probes = EffectiveProbes(search.Options.Probes), probedRows = RowsOf(search.Options.Probes);
        if (search.Path == SearchPath.Scan || (search.Path == SearchPath.Auto && allowed <= probedRows))
            return Scan(query, search, k, limit, allowed, results, ref stats);
        float[] prepared = ArrayPool<float>.Shared.Rent(query.Length);
        try
        {
            Source.Space.Prepare(query, prepared.AsSpan(0, query.Length));
            var heap = new TopKHeap(k);
            var effort = new ProbeEffort(probes, k, isRange: search.Farthest < float.PositiveInfinity);
            switch (Source.Space.Metric)
            {
                case MetricType.L2:
                    Probe<L2Metric, L2Metric>(prepared, search, limit, effort, ref heap, ref stats);
                    break;
                case MetricType.IP:
                    Probe<InnerProductMetric, InnerProductMetric>(prepared, search, limit, effort, ref heap, ref stats);
                    break;
                default:
                    Probe<CosineMetric, InnerProductMetric>(prepared, search, limit, effort, ref heap, ref stats);
                    break;
            }

            return heap.DrainSorted(results);
        }
        finally
        {
            ArrayPool<float>.Shared.Return(prepared);
        }
    }

    /// <summary>Estimates how many rows a search scans.</summary>
    /// <param name="probes">The number of lists to probe (nprobe), or 0 for the default.</param>
    public int RowsOf(int probes) => (int)((long)Count * EffectiveProbes(probes) / Lists);

    public override long CostOf(in IndexSearch search) => (long)RowsOf(search.Options.Probes) * _layout.Dimension;

    public override bool ReadsEveryRow(in IndexSearch search) => RowsOf(search.Options.Probes) >= Math.Min(Count, search.RowLimit);

    private int EffectiveProbes(int requested) =>
        Math.Min(Lists, requested > 0 ? requested : Math.Max(ProbesDefault, Lists / DefaultProbeDivisor));

    private void Probe<TMetric, TCentroidMetric>(
        float[] query, in IndexSearch search, int limit, ProbeEffort effort, ref TopKHeap heap, ref SearchStats stats)
        where TMetric : struct, IMetric
        where TCentroidMetric : struct, IMetric
    {
        if (search.Allowed is not null)
            Probe<TMetric, TCentroidMetric, RowsInBelow>(
                query, new RowsInBelow(search.Allowed, limit), effort, search.Farthest, ref heap, ref stats);
        else if (limit < Count)
            Probe<TMetric, TCentroidMetric, RowsBelow>(query, new RowsBelow(limit), effort, search.Farthest, ref heap, ref stats);
        else Probe<TMetric, TCentroidMetric, AllRows>(query, default, effort, search.Farthest, ref heap, ref stats);
    }

    private void Probe<TMetric, TCentroidMetric, TFilter>(
        float[] query, TFilter filter, ProbeEffort effort, float radius, ref TopKHeap heap, ref SearchStats stats)
        where TMetric : struct, IMetric
        where TCentroidMetric : struct, IMetric
        where TFilter : struct, IRowFilter
    {
        using MemoryHandle pin = _bytes.Pin(); // Keeps the file mapped during the search.
        ReadOnlySpan<byte> bytes = _bytes.Span;
        int dimension = _layout.Dimension;
        ReadOnlySpan<int> starts = ListsLayout.Section<int>(bytes, _layout.StartsAt, Lists + 1);
        ReadOnlySpan<int> rows = ListsLayout.Section<int>(bytes, _layout.RowsAt, Count);
        ReadOnlySpan<float> norms = ListsLayout.Section<float>(bytes, _layout.NormsAt, _layout.HasNorms ? Count : 0);
        ReadOnlySpan<float> floats = ListsLayout.Section<float>(bytes, _layout.VectorsAt, Count * dimension);
        var vectors = new ContiguousRows(floats, dimension);
        var scorer = new Scorer<ContiguousRows, TMetric>(vectors, norms, in query[0], dimension);
        using ListOrder order = ListOrder.Of<TCentroidMetric>(
            ListsLayout.Section<float>(bytes, ListsLayout.CentroidsAt, Lists * dimension), Lists, in query[0], dimension);
        while (!effort.CanStop(heap.Count) && order.TryNext(out int list))
        {
            (int from, int to) = (starts[list], starts[list + 1]);
            if (from == to) continue; // An empty list does not count as a probe.
            _verifier?.Verify(floats[(from * dimension)..(to * dimension)]);
            int scoredRows = ScanList(scorer, rows, from, to, filter, radius, ref heap, out bool hasHit);
            effort.Add(to - from, scoredRows, hasHit);
            stats.Hops++;
            stats.DistanceComputations += scoredRows;
        }

        stats.DistanceComputations += Lists;
    }

    /// <summary>Offers the allowed rows of a list to the heap and returns their count.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static int ScanList<TMetric, TFilter>(
        in Scorer<ContiguousRows, TMetric> scorer, ReadOnlySpan<int> rows, int from, int to, TFilter filter, float radius,
        ref TopKHeap heap, out bool hasHit)
        where TMetric : struct, IMetric
        where TFilter : struct, IRowFilter
    {
        int at = from;
        float threshold = Math.Min(heap.Threshold, radius);
        hasHit = false;
        for (; typeof(TFilter) == typeof(AllRows) && at + 4 <= to; at += 4)
        {
            Vector128<float> distances = scorer.ToRows(at, at + 1, at + 2, at + 3);
            if (Vector128.GreaterThanAll(distances, Vector128.Create(threshold))) continue;
            for (int lane = 0; lane < 4; lane++) hasHit |= !(distances[lane] > threshold) && heap.Push(rows[at + lane], distances[lane]);
            threshold = Math.Min(heap.Threshold, radius);
        }

        int scoredRows = at - from;
        for (; at < to; at++)
        {
            if (!filter.Allows(rows[at])) continue;
            scoredRows++;
            float distance = scorer.ToRow(at);
            if (distance > threshold) continue;
            hasHit |= heap.Push(rows[at], distance);
            threshold = Math.Min(heap.Threshold, radius);
        }

        return scoredRows;
    }
}
