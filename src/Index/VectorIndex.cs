using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Scan;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index;

/// <summary>
/// Finds the nearest rows of a <see cref="VectorSource"/> faster than a scan. Safe for any number of threads.
/// </summary>
public abstract class VectorIndex
{
    /// <summary>
    /// The cost of one distance computation in an HNSW traversal, relative to one in a scan. A traversal is slower because it reads
    /// memory in random order and keeps its candidates sorted.
    /// </summary>
    private protected const double WalkCostPerScanCost = 1.5;

    private protected VectorIndex(VectorSource source) => Source = source;

    /// <summary>The indexed vectors. Result distances are bit-identical to those of an exact scan.</summary>
    public VectorSource Source { get; }

    /// <summary>Rows 0..Count−1 are searchable. Never decreases.</summary>
    public abstract int Count { get; }

    /// <summary>Bytes of the index, without the source.</summary>
    public abstract long MemoryBytes { get; }

    /// <summary>
    /// The search cost per unit of <see cref="IndexSearch.Ef"/>, expressed as the number of floats that a scan reads in the same time.
    /// </summary>
    public virtual int FloatsPerEf => 32 * Source.Space.Dimension;

    /// <summary>The number of floats that a scan reads in about the time of this search, ignoring its filter and row limit.</summary>
    public virtual long CostOf(in IndexSearch search) => (long)search.Ef * FloatsPerEf;

    /// <summary>Whether the search would read as many rows as a scan. If so, the caller can run a parallel scan instead.</summary>
    public virtual bool ReadsEveryRow(in IndexSearch search) => false;

    /// <summary>
    /// Writes the nearest allowed rows, ordered by distance and then row. Returns their count: min(k, allowed rows), unless a range or
    /// <see cref="IndexSearch.PruneBeyond"/> excludes some. <paramref name="results"/> must hold min(k, rows).
    /// </summary>
    public abstract int Search(
        ReadOnlySpan<float> query, in IndexSearch search, HnswScratchPool pool, Span<Neighbor> results, ref SearchStats stats);

    /// <summary>
    /// Whether to scan the allowed rows instead of traversing the graph. An unfiltered traversal costs as much as scanning
    /// <paramref name="walkRows"/> rows, and a filter multiplies that cost by count / allowed. For example, with HNSW at ef 64 and M 16, a
    /// scan is cheaper if the filter allows less than 4% of a million rows, or less than 12% of 100,000 rows.
    /// </summary>
    internal static bool ChoosesScan(SearchPath path, int allowed, int count, double walkRows) =>
        path == SearchPath.Auto ? allowed <= walkRows * count / allowed : path == SearchPath.Scan;

    /// <summary>Validates a search and returns the number of results to find.</summary>
    /// <param name="count">Rows in the index.</param>
    /// <param name="limit">The exclusive row limit.</param>
    /// <param name="allowed">Rows below the limit that pass the filter.</param>
    private protected int CheckSearch(
        ReadOnlySpan<float> query, in IndexSearch search, int count, Span<Neighbor> results, out int limit, out int allowed)
    {
        limit = Math.Clamp(search.RowLimit, 0, count);
        allowed = search.Allowed is null ? limit : search.Allowed.Count(0, Math.Min(limit, search.Allowed.Length));
        int k = Math.Min(search.K, allowed);
        ArgumentOutOfRangeException.ThrowIfNotEqual(query.Length, Source.Space.Dimension, nameof(query));
        return results.Length >= k
            ? k
            : throw new ArgumentException($"expected capacity for {k} results, found {results.Length}", nameof(results));
    }

    private protected int Scan(
        ReadOnlySpan<float> query, in IndexSearch search, int k, int limit, int allowed, Span<Neighbor> results, ref SearchStats stats)
    {
        stats.ExactScans++;
        stats.DistanceComputations += allowed;
        var heap = new TopKHeap(k);
        ExactScan.Scan(Source, 0, limit, query, search.Allowed, ref heap);
        return heap.DrainSorted(results);
    }
}
