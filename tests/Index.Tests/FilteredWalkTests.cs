using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Hnsw;

namespace MiniMilvus.Index.Tests;

public sealed class FilteredWalkTests
{
    private const int Rows = 4000, Dimension = 64, Queries = 100, K = 10, Ef = 32;

    /// <summary>No neighbor stands out among uniform vectors, as for a query far from a segment's topics.</summary>
    [Fact]
    public void A_few_deleted_rows_do_not_lower_the_recall_of_hard_queries()
    {
        GrowingIndex graph = Build(Data.Uniform(1, Rows, Dimension));
        float[] queries = [.. Data.Uniform(2, Queries, Dimension).Select(value => 4 * value)];
        var search = new IndexSearch(K, Ef) { Path = SearchPath.Walk };
        var stats = default(SearchStats);
        double unfiltered = Data.Recall(graph, queries, search, ref stats);
        Assert.InRange(Data.Recall(graph, queries, search with { Allowed = RowsFrom(Rows / 50) }, ref stats), unfiltered - 0.015, 1);
        Assert.InRange(stats.DistanceComputations / (2 * Queries), 1, Rows / 2);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void A_walk_among_deleted_rows_gives_up_early_and_the_scan_finds_the_rest()
    {
        float[] values = Data.Uniform(1, Rows, Dimension);
        for (int row = Rows / 2; row < Rows; row++) values[row * Dimension] += 10;
        var search = new IndexSearch(K, Ef) { Allowed = RowsFrom(Rows / 2), Path = SearchPath.Walk };
        var stats = default(SearchStats);
        Assert.Equal(1, Data.Recall(Build(values), Data.Uniform(2, Queries, Dimension), search, ref stats));
        Assert.InRange(stats.Hops / Queries, 1, Ef);
    }

    private static BitSet RowsFrom(int first)
    {
        var allowed = new BitSet(Rows);
        for (int row = first; row < Rows; row++) allowed[row] = true;
        return allowed;
    }

    private static GrowingIndex Build(float[] values)
    {
        GrowingIndex graph = GrowingIndex.Create(Data.Flat(MetricType.L2, Dimension, values), new HnswOptions());
        graph.AddUpTo(Rows, 256, default);
        return graph;
    }
}
