using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Tests;

/// <summary>Searches of a graph of codes that want no rows beyond a distance: those of a range, and of one segment among several.</summary>
public sealed class FarthestTests
{
    private const int Rows = 4000, Dimension = 64, Queries = 40, K = 30, Near = 3;

    [Theory]
    [InlineData(MetricType.L2, 1)]
    [InlineData(MetricType.IP, 1)]
    [InlineData(MetricType.Cosine, 1)]
    [InlineData(MetricType.L2, 2)]
    [InlineData(MetricType.Cosine, 10)]
    [Trait("Speed", "Slow")]
    public void The_same_rows_are_found_up_to_there_and_few_beyond_are_measured(MetricType metric, int rowsPerAllowed)
    {
        ContiguousVectors source = Data.Flat(metric, Dimension, Data.Uniform(1, Rows, Dimension));
        GrowingIndex graph = GrowingIndex.Create(source, new HnswOptions());
        graph.AddUpTo(Rows, Rows, default);
        var allowed = new BitSet(Rows);
        for (int row = 0; row < Rows; row += rowsPerAllowed) allowed[row] = true;
        var (pool, search) = (new HnswScratchPool(), new IndexSearch(K, K) { Allowed = allowed });
        SearchStats whole = default, cut = default;
        foreach (float[] query in Data.Uniform(2, Queries, Dimension).Chunk(Dimension))
        {
            Neighbor[] all = new Neighbor[K], near = new Neighbor[K];
            graph.Search(query, search, pool, all, ref whole);
            int found = graph.Search(query, search with { Farthest = all[Near - 1].Distance }, pool, near, ref cut);
            Assert.InRange(found, Near + 1, K);
            Assert.Equal(all[..Near], near[..Near]);
        }

        Assert.Equal((whole.Hops, whole.ExactScans), (cut.Hops, cut.ExactScans));
        Assert.InRange(whole.DistanceComputations - cut.DistanceComputations, Queries * K / 2, long.MaxValue);
    }
}
