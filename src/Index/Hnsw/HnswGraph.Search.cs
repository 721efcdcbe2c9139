using System.Buffers;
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
        // If the array is shorter than k, exclude rows inserted after it was sized, because they would not fit.
        var search = new IndexSearch(k, ef) { Allowed = allowed, RowLimit = results.Length < k ? results.Length : int.MaxValue };
        int found = Search(query, search, pool, results, ref stats);
        return found == results.Length ? results : results[..found];
    }

    /// <inheritdoc/>
    public override int Search(
        ReadOnlySpan<float> query, in IndexSearch search, HnswScratchPool pool, Span<Neighbor> results, ref SearchStats stats)
    {
        // The order of these reads matters. The writer publishes a new entry point after the count that includes it, so reading the entry
        // point first guarantees entry < count. If the graph was still empty at that moment, start at row 0, from which every row is
        // reachable. Read the links last, so that they cover every counted row.
        int entry = Math.Max(0, Volatile.Read(ref _entry)), count = Count;
        GraphLinks links = Volatile.Read(ref _links);
        using MemoryHandle? pin = links.Memory.TryPin();
        if (pin is null && links != Volatile.Read(ref _links)) return Search(query, search, pool, results, ref stats);
        if (CheckSearch(query, search, count, results, out int limit, out int allowed) is not (> 0 and var k)) return 0;
        // Without a filter, treat the graph as ending at the caller's row limit. Otherwise, newer rows would count as filtered out and
        // force the slower filtered search.
        if (search.Allowed is null && entry < limit) count = limit;
        int ef = Math.Min(Math.Max(search.Ef, k), count);
        if (pin is not null && !ChoosesScan(search.Path, allowed, count, WalkCostPerScanCost * ef * Options.M))
        {
            HnswScratch scratch = pool.Rent();
            try
            {
                scratch.Prepare(count, ef, links.Slots(0), query.Length);
                Source.Space.Prepare(query, scratch.Query);
                var traversal = new Traversal(links, entry, count, limit, ef, allowed, search, scratch);
                bool complete = Source.Space.Metric switch
                {
                    MetricType.L2 => Traverse<L2Metric>(traversal, ref stats),
                    MetricType.IP => Traverse<InnerProductMetric>(traversal, ref stats),
                    _ => Traverse<CosineMetric>(traversal, ref stats),
                };
                if (complete && scratch.BeamCount >= k && OrderedKey.Row(scratch.Beam[k - 1]) is var last
                    && (search.Path == SearchPath.Walk || !(NearCopies.Fill(scratch, [], query, Source, count)
                        || LongVectors.Surround(last, links.List(last, 0)[0], Source))))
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

        // Scan if that was chosen above, if the graph was freed, or if its search exceeded its budget or found fewer than k rows.
        return Scan(query, search, k, limit, allowed, results, ref stats);
    }

    private bool Traverse<TMetric>(in Traversal traversal, ref SearchStats stats) where TMetric : struct, IMetric
    {
        int dimension = Source.Space.Dimension;
        ref readonly float query = ref traversal.Scratch.Query[0];
        using BatchedRows rows = Source.View();
        return TryGetContiguous(out ReadOnlySpan<float> values)
            ? Traverse(
                new Scorer<ContiguousRows, TMetric>(new ContiguousRows(values, dimension), Source.InverseNorms, in query, dimension),
                traversal, ref stats)
            : Traverse(
                new Scorer<BatchedRows, TMetric>(rows, Source.InverseNorms, in query, dimension),
                traversal, ref stats);
    }

    private static bool Traverse<TRows, TMetric>(in Scorer<TRows, TMetric> scorer, in Traversal traversal, ref SearchStats stats)
        where TRows : struct, IRowView, allows ref struct
        where TMetric : struct, IMetric
    {
        (HnswScratch scratch, GraphLinks links) = (traversal.Scratch, traversal.Links);
        stats.DistanceComputations++;
        ulong best = OrderedKey.Pack(scorer.ToRow(traversal.Entry), traversal.Entry);
        for (int level = links.Levels[traversal.Entry]; level > 0; level--)
            best = GraphWalk.Descend(scorer, links, level, traversal.Count, best, ref stats);
        return new BeamSearch<GrowingLevel<TRows, TMetric>>(new(scorer, links, 0, traversal.Count, scratch), traversal.Ef, scratch)
            .Run(best, traversal.Search, traversal.Count, traversal.Limit, traversal.Allowed, ref stats);
    }

    private readonly record struct Traversal(
        GraphLinks Links, int Entry, int Count, int Limit, int Ef, int Allowed, IndexSearch Search, HnswScratch Scratch);
}
