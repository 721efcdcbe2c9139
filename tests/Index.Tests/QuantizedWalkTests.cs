using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Tests;

public sealed class QuantizedWalkTests
{
    [Theory, InlineData(MetricType.L2), InlineData(MetricType.IP), InlineData(MetricType.Cosine)]
    [Trait("Speed", "Slow")]
    public void Sign_bits_spare_most_int8_distances(MetricType metric)
    {
        var embeddings = new Embeddings(384);
        GrowingIndex graph = GrowingIndex.Create(Data.Flat(metric, 384, Embeddings.Many(3000, _ => embeddings.Next())), new HnswOptions());
        graph.AddUpTo(3000, 256, default);
        var stats = default(SearchStats);
        Assert.InRange(Data.Recall(graph, Embeddings.Many(50, _ => embeddings.Next()), new IndexSearch(10, 64), ref stats), 0.99, 1);
        Assert.InRange(stats.DistanceComputations, stats.Hops, 4 * stats.Hops); // A hop sees about 12 new nodes.
    }

    [Theory, InlineData(16, 16), InlineData(16, 32), InlineData(65, 32)]
    [Trait("Speed", "Slow")]
    public void All_rows_are_found_where_as_many_are_asked_for(int dimension, int m)
    {
        foreach (int rows in (int[])[1, 2, 7, 8, 9, 64, 65, 300])
        {
            foreach (int copies in (int[])[0, rows / 2, rows - 1])
            {
                float[] values = Data.Uniform(1, rows, dimension);
                float[] last = values[^dimension..];
                for (int row = 0; row < copies; row++) last.CopyTo(values, row * dimension);
                ContiguousVectors source = Data.Flat(MetricType.L2, dimension, values);
                GrowingIndex graph = GrowingIndex.Create(source, new HnswOptions { M = m });
                graph.AddUpTo(rows, 8, default);
                var (found, stats) = (new Neighbor[rows], default(SearchStats));
                var search = new IndexSearch(rows, rows) { Path = SearchPath.Walk };
                Assert.Equal(rows, graph.Search(source.Row(rows / 2), search, new HnswScratchPool(1), found, ref stats));
                Assert.Equal(Enumerable.Range(0, rows).Select(row => (long)row), found.Select(n => n.Key).Order());
                Assert.Equal(0, stats.ExactScans);
            }
        }
    }
}
