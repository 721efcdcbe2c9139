using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Hnsw;

/// <summary>
/// Traverses a growing graph. Rows at or above <c>limit</c> are ignored: they were inserted after the search began, so their memory may
/// not be published yet.
/// </summary>
internal static class GraphWalk
{
    /// <summary>Greedy descent on one upper level: moves to the best neighbor until none is better.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static ulong Descend<TRows, TMetric>(
        in Scorer<TRows, TMetric> scorer, GraphLinks links, int level, int limit, ulong best, ref SearchStats stats)
        where TRows : struct, IRowView, allows ref struct
        where TMetric : struct, IMetric
    {
        while (true)
        {
            ulong previousBest = best;
            ReadOnlySpan<int> list = links.List(OrderedKey.Row(best), level);
            stats.Hops++;
            for (int i = 0; i < list.Length; i++)
            {
                int row = list[i];
                if (row < 0) break;
                if (row >= limit) continue;
                stats.DistanceComputations++;
                best = Math.Min(best, OrderedKey.Pack(scorer.ToRow(row), row));
            }

            if (best == previousBest) return best;
        }
    }
}

/// <summary>
/// One level of a growing graph, with the distances from one query to its nodes. Node numbers equal row numbers. Rows at or above
/// <c>limit</c> are ignored.
/// </summary>
internal readonly ref struct GrowingLevel<TRows, TMetric>(
    Scorer<TRows, TMetric> scorer, GraphLinks links, int level, int limit, HnswScratch scratch) : IGraphLevel
    where TRows : struct, IRowView, allows ref struct
    where TMetric : struct, IMetric
{
    private readonly Scorer<TRows, TMetric> _scorer = scorer;

    public bool HasDuplicates => links.DuplicateCount > 0;

    public int NextDuplicate(int node) => links.NextDuplicate(node) is var next && next < limit ? next : GraphLinks.End;

    public int RowOf(int node) => node;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public float DistanceTo(int node) => _scorer.ToRow(node);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public Vector128<float> DistancesTo(int a, int b, int c, int d) => _scorer.ToRows(a, b, c, d);

    public void PrefetchLinks(int node) => links.Prefetch(node);

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public int CollectUnvisited(int node)
    {
        int count = 0;
        int[] pending = scratch.Pending;
        ReadOnlySpan<int> list = links.List(node, level);
        for (int i = 0; i < list.Length; i++)
        {
            int neighbor = list[i];
            if (neighbor < 0) break;
            if (neighbor >= limit || !scratch.TryMark(neighbor)) continue;
            pending[count++] = neighbor;
            _scorer.Prefetch(neighbor);
        }

        return count;
    }
}
