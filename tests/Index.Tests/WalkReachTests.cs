using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Quantized;
using MiniMilvus.Index.Quantized.Building;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Vectors;
using Xunit;

namespace MiniMilvus.Index.Tests;

public sealed class WalkReachTests
{
    private const int Rows = 4_000, Dimension = 64, K = 10;

    [Theory, InlineData(6), InlineData(12), InlineData(24)]
    [Trait("Speed", "Slow")]
    public async Task Distances_grow_as_the_dimension_in_which_rows_lie_tells(int intrinsic)
    {
        using QuantizedGraph graph = await BuildAsync(Flat(intrinsic));
        Assert.InRange(graph.Snapshot.Growth, 1.5 / intrinsic, 3.0 / intrinsic);
    }

    [Theory, InlineData(MetricType.L2), InlineData(MetricType.Cosine)]
    [Trait("Speed", "Slow")]
    public async Task Rows_without_a_vector_do_not_count(MetricType metric)
    {
        float[] values = Flat(12);
        using QuantizedGraph all = await BuildAsync(values, metric);
        // Zeros stand in their place; here they lie where a row in so many is looked at.
        for (int row = 0; row < Rows; row++)
        {
            if (row % 125 < 40) values.AsSpan(row * Dimension, Dimension).Clear();
        }

        using QuantizedGraph some = await BuildAsync(values, metric);
        Assert.InRange(some.Snapshot.Growth, 0.7 * all.Snapshot.Growth, 1.4 * all.Snapshot.Growth);
    }

    [Fact]
    public async Task A_search_whose_answers_stand_out_ends_early()
    {
        float[] values = Flat(16);
        for (int row = 0; row < K; row++)
        {
            for (int i = 0; i < 16; i++) values[(row * Dimension) + i] = 0.5f + (row * 0.002f);
        }

        using QuantizedGraph graph = await BuildAsync(values);
        long standingOut = Measured(graph, values.AsSpan(0, Dimension)), usual = 0;
        for (int row = Rows - 20; row < Rows; row++) usual += Measured(graph, values.AsSpan(row * Dimension, Dimension));
        Assert.True(standingOut < 0.6 * usual / 20, $"{standingOut} distances, of other queries {usual / 20}");
    }

    private static long Measured(QuantizedGraph graph, ReadOnlySpan<float> query)
    {
        var stats = default(SearchStats);
        var results = new Neighbor[K];
        Assert.Equal(K, graph.Search(query, new IndexSearch(K, 64) { Path = SearchPath.Walk }, new HnswScratchPool(), results, ref stats));
        return stats.DistanceComputations;
    }

    /// <summary>Rows that are evenly spread in the first values, and zero in all others.</summary>
    private static float[] Flat(int intrinsic)
    {
        float[] inner = Data.Uniform(1, Rows, intrinsic), values = new float[Rows * Dimension];
        for (int row = 0; row < Rows; row++) inner.AsSpan(row * intrinsic, intrinsic).CopyTo(values.AsSpan(row * Dimension));
        return values;
    }

    private static async Task<QuantizedGraph> BuildAsync(float[] values, MetricType metric = MetricType.L2)
    {
        ContiguousVectors source = Data.Flat(metric, Dimension, values);
        ReadOnlyMemory<byte>? made = await QuantizedGraphBuilder.BuildAsync(source, new HnswOptions(), null, new Threads(), 2, default);
        return QuantizedGraph.Open(made!.Value, source);
    }
}
