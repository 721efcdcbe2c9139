using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Hnsw;

public sealed partial class HnswGraph
{
    /// <summary>Returns the k nearest allowed rows, best first; fewer only when fewer are allowed.</summary>
    public Neighbor[] Search(ReadOnlySpan<float> query, int k, int ef, BitSet? allowed, HnswScratchPool pool, ref SearchStats stats)
    {
        var results = new Neighbor[Math.Min(k, Count)];
        var search = new IndexSearch(k, ef) { Allowed = allowed, RowLimit = results.Length < k ? results.Length : int.MaxValue };
        int found = Search(query, search, pool, results, ref stats);
        return found == results.Length ? results : results[..found];
    }

    /// <inheritdoc/>
    public override int Search(
        ReadOnlySpan<float> query, in IndexSearch search, HnswScratchPool pool, Span<Neighbor> results, ref SearchStats stats)
    {
        // Read the entry point first, so that it is below the count (see Add). If there is no entry point yet, start at row 0, which
        // reaches every row added since. Read the links last, so that they cover every counted row.
        int entry = Math.Max(0, Volatile.Read(ref _entry)), count = Count;
        GraphLinks links = Volatile.Read(ref _links);
        if (Wanted(query, search, count, results, out int limit, out int allowed) is not (> 0 and var k)) return 0;
        // Rows inserted after the caller's snapshot must not turn this into a filtered search.
        if (search.Allowed is null && entry < limit) count = limit;
        int ef = Math.Min(Math.Max(search.Ef, k), count);
        if (!ChoosesScan(search.Path, allowed, count, WalkCostPerScanCost * ef * Options.M))
        {
            HnswScratch scratch = pool.Rent();
            try
            {
                scratch.Prepare(count, ef, links.Slots(0), query.Length);
                Source.Space.Prepare(query, scratch.Query);
                var walk = new Walk(links, entry, count, limit, ef, allowed, search, scratch);
                bool complete = Source.Space.Metric switch
                {
                    MetricType.L2 => Run<L2Metric>(walk, ref stats),
                    MetricType.IP => Run<InnerProductMetric>(walk, ref stats),
                    _ => Run<CosineMetric>(walk, ref stats),
                };
                if (complete && scratch.BeamCount >= k)
                {
                    for (int i = 0; i < k; i++)
                        results[i] = new Neighbor(OrderedKey.Row(scratch.Beam[i]), OrderedKey.Distance(scratch.Beam[i]));
                    return k;
                }
            }
            finally
            {
                pool.Return(scratch);
            }
        }

        // The scan is also the fallback for a walk that cost too much or found fewer than k rows.
        return Scan(query, search, k, limit, allowed, results, ref stats);
    }

    private bool Run<TMetric>(in Walk walk, ref SearchStats stats) where TMetric : struct, IMetric
    {
        int dimension = Source.Space.Dimension;
        ref readonly float query = ref walk.Scratch.Query[0];
        using BatchedRows rows = Source.View();
        return TryGetContiguous(out ReadOnlySpan<float> values)
            ? Run(
                new Measure<ContiguousRows, TMetric>(new ContiguousRows(values, dimension), Source.InverseNorms, in query, dimension),
                walk, ref stats)
            : Run(
                new Measure<BatchedRows, TMetric>(rows, Source.InverseNorms, in query, dimension),
                walk, ref stats);
    }

    private static bool Run<TRows, TMetric>(in Measure<TRows, TMetric> measure, in Walk walk, ref SearchStats stats)
        where TRows : struct, IRowView, allows ref struct
        where TMetric : struct, IMetric
    {
        (HnswScratch scratch, GraphLinks links) = (walk.Scratch, walk.Links);
        stats.DistanceComputations++;
        ulong best = OrderedKey.Pack(measure.ToRow(walk.Entry), walk.Entry);
        for (int level = links.Levels[walk.Entry]; level > 0; level--)
            best = GraphWalk.Descend(measure, links, level, walk.Count, best, ref stats);
        return new BeamSearch<GrowingLevel<TRows, TMetric>>(new(measure, links, 0, walk.Count, scratch), walk.Ef, scratch)
            .Run(best, walk.Search, walk.Count, walk.Limit, walk.Allowed, ref stats);
    }

    private readonly record struct Walk(
        GraphLinks Links, int Entry, int Count, int Limit, int Ef, int Allowed, IndexSearch Search, HnswScratch Scratch);
}
