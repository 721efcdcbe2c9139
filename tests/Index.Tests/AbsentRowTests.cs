using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Quantized;
using MiniMilvus.Index.Quantized.Building;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Sealed;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Tests;

/// <summary>Rows without a vector have zeros in its place. No search may find them, and none should pay for them.</summary>
public sealed class AbsentRowTests
{
    private const int Rows = 3000, Dimension = 64;
    private static readonly HnswOptions s_options = new() { EfConstruction = 80, Seed = 11 };

    [Fact]
    public void Only_the_first_zeros_without_a_vector_are_in_the_chain_of_equal_rows()
    {
        const int Count = 7;
        float[] values = Data.Uniform(1, Count, Dimension);
        foreach (int zeros in (int[])[1, 2, 3, 5, 6]) values.AsSpan(zeros * Dimension, Dimension).Clear();
        var equal = new EqualRows();
        equal.Add(Flat(MetricType.L2, values, [true, false, false, true, true, false, true]), Count);
        Assert.Equal([0, 1, 1, 1, 4, 4, 1], equal.First[..Count]);
        Assert.Equal([-1, -1, -1, 1, -1, -1, 3], equal.Before[..Count]);
    }

    [Theory]
    [InlineData(MetricType.L2, "growing"), InlineData(MetricType.Cosine, "growing")]
    [InlineData(MetricType.L2, "sealed"), InlineData(MetricType.IP, "sealed"), InlineData(MetricType.Cosine, "sealed")]
    [InlineData(MetricType.L2, "merged"), InlineData(MetricType.Cosine, "merged")]
    [Trait("Speed", "Slow")]
    public async Task Search_among_them_finds_every_row_that_has_a_vector_and_no_other(MetricType metric, string kind)
    {
        float[] values = Data.Clustered(1, Rows, Dimension), queries = Data.Clustered(2, 50, Dimension);
        var (valid, present) = (new bool[Rows], new BitSet(Rows));
        for (int row = 0; row < Rows; row++)
        {
            valid[row] = present[row] = row > 0 && row * 7919 % 101 < 50;
            if (!valid[row]) values.AsSpan(row * Dimension, Dimension).Clear();
        }

        VectorIndex index = await BuildAsync(Flat(metric, values, valid), kind);
        var stats = default(SearchStats);
        Assert.InRange(Data.Recall(index, queries, s_search with { Allowed = present }, ref stats), 0.95, 1);
        var all = new Neighbor[present.Count()];
        var every = new IndexSearch(all.Length, all.Length) { Path = SearchPath.Walk, Allowed = present };
        Assert.Equal(all.Length, index.Search(queries.AsSpan(0, Dimension), every, new HnswScratchPool(), all, ref stats));
        Assert.Equal((0, all.Length), (stats.ExactScans, all.DistinctBy(n => n.Key).Count(n => valid[n.Key])));
    }

    /// <summary>A vector of zeros is one, where somebody gave it.</summary>
    [Theory, InlineData(16), InlineData(4)]
    public async Task Rows_that_have_zeros_for_a_vector_are_found(int dimension)
    {
        float[] values = Data.Uniform(1, Rows, dimension);
        var (valid, present) = (new bool[Rows], new BitSet(Rows));
        for (int row = 0; row < Rows; row++)
        {
            if (row % 3 > 0) values.AsSpan(row * dimension, dimension).Clear();
            valid[row] = present[row] = row % 3 == 0 || row % 300 == 2;
        }

        var source = new ContiguousVectors(new VectorSpace(MetricType.L2, dimension), values) { Valid = valid };
        GrowingIndex growing = GrowingIndex.Create(source, s_options);
        growing.AddUpTo(Rows / 2, 8, default);
        await growing.AddUpToAsync(Rows, new Threads(), 2, default);
        AssertFound(growing);
        if (growing is HnswGraph whole)
        {
            Assert.Equal(10, whole.Links.DuplicateCount);
            using SealedGraph graph = SealedGraph.Open(whole.Seal(), source);
            AssertFound(graph);
        }

        void AssertFound(VectorIndex index)
        {
            var found = new Neighbor[10];
            var stats = default(SearchStats);
            index.Search(new float[dimension], s_search with { Allowed = present }, new HnswScratchPool(), found, ref stats);
            Assert.Equal(Enumerable.Range(0, 10).Select(i => new Neighbor((300 * i) + 2, 0)), found);
        }
    }

    private static readonly IndexSearch s_search = new(10, 64) { Path = SearchPath.Walk };

    private static ContiguousVectors Flat(MetricType metric, float[] values, bool[] valid) =>
        new(new VectorSpace(metric, Dimension), values) { Valid = valid };

    private static async Task<VectorIndex> BuildAsync(ContiguousVectors source, string kind)
    {
        if (kind == "merged") return await Merging.BuildAsync(source, s_options);
        if (kind == "growing")
        {
            GrowingIndex growing = GrowingIndex.Create(source, s_options);
            await growing.AddUpToAsync(source.Count, new Threads(), 2, default);
            return growing;
        }

        ReadOnlyMemory<byte>? made = await QuantizedGraphBuilder.BuildAsync(source, s_options, null, new Threads(), 2, default);
        return QuantizedGraph.Open(made!.Value, source);
    }
}
