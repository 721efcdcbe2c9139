using System.Buffers;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Quantized;
using MiniMilvus.Index.Quantized.Building;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Scan;
using MiniMilvus.Index.Sealed;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Tests;

/// <summary>Kinds of data on which a plain graph search misses most neighbors.</summary>
[Trait("Speed", "Slow")]
public sealed class HardDataTests
{
    private const int Rows = 6000, Texts = 60, Queries = 50, K = 10;

    [Theory, InlineData(MetricType.Cosine, 1e-4f), InlineData(MetricType.L2, 1e-4f), InlineData(MetricType.IP, 0.02f)]
    public async Task Near_copies_do_not_trap_a_search(MetricType metric, float noise)
    {
        var data = new Embeddings(64);
        float[][] texts = [.. Enumerable.Range(0, Texts).Select(_ => data.Next())];
        float[] rows = Embeddings.Many(Rows, row => data.Near(texts[row * Texts / Rows], noise));
        await AssertRecallAsync(Data.Flat(metric, 64, rows), data.Next);
    }

    [Theory, InlineData(64, 16, 0.5f), InlineData(64, 48, 10f), InlineData(12, 16, 2f)]
    public async Task Common_offset_does_not_affect_inner_products(int dimension, int m, float offset)
    {
        var data = new Embeddings(dimension);
        float[] rows = [.. Embeddings.Many(Rows, _ => data.Next()).Select(value => value + offset)];
        await AssertRecallAsync(Data.Flat(MetricType.IP, dimension, rows), data.Next, m);
    }

    [Theory, InlineData(8, 16), InlineData(100, 16), InlineData(100, 48)]
    public async Task Excluded_long_vectors_do_not_hide_the_others(int count, int m)
    {
        var (data, allowed) = (new Embeddings(64), new BitSet(Rows));
        allowed.SetRange(count, Rows - count);
        float[] rows = Embeddings.Many(Rows, row => [.. data.Next().Select(value => row < count ? 20 * value : value)]);
        await AssertRecallAsync(Data.Flat(MetricType.IP, 64, rows), data.Next, m, allowed);
    }

    [Fact]
    public async Task One_wide_dimension_does_not_hide_the_others()
    {
        var data = new Embeddings(64);
        await AssertRecallAsync(Data.Flat(MetricType.L2, 64, Embeddings.Many(Rows, _ => Next())), Next);
        float[] Next() => [.. data.Next().Select((value, i) => i == 3 ? 300 * value : value)];
    }

    [Theory, InlineData(64, -1f), InlineData(67, -1f), InlineData(64, 0f), InlineData(384, 2f)]
    public void Copies_of_two_valued_vectors_are_recognized(int dimension, float other)
    {
        float[] distinct = [.. Data.Uniform(1, 500, dimension).Select(value => value > 0 ? 1 : other)];
        var equal = new EqualRows();
        equal.Add(Data.Flat(MetricType.L2, dimension, [.. distinct, .. distinct]), 1000);
        Assert.Equal(Enumerable.Range(0, 1000).Select(row => row % 500), equal.First);
    }

    [Fact]
    public void Saved_links_that_lead_through_duplicates_are_not_used()
    {
        float[] values = Data.Uniform(1, 600, 64);
        byte[] saved = [.. GrowingQuantizedTests.Links(Data.Flat(MetricType.L2, 64, values), 600)];
        for (int row = 1; row < 580; row++) values.AsSpan(0, 64).CopyTo(values.AsSpan(row * 64));
        GrowingIndex graph = GrowingIndex.Continue(saved, Data.Flat(MetricType.L2, 64, values), new HnswOptions());
        graph.AddUpTo(600, 256, default);
        var stats = default(SearchStats);
        Assert.Equal(1, Data.Recall(graph, values[..64], new IndexSearch(600, 600) { Path = SearchPath.Walk }, ref stats));
        Assert.Equal(0, stats.ExactScans);
    }

    /// <summary>Checks the graph while it grows, after a restart and as a file, with the fallback that a query node uses.</summary>
    private static async Task AssertRecallAsync(ContiguousVectors source, Func<float[]> nextQuery, int m = 16, BitSet? allowed = null)
    {
        var options = new HnswOptions { M = m, EfConstruction = 100 };
        GrowingIndex growing = GrowingIndex.Create(source, options);
        for (int part = 1; part <= 4; part++) growing.AddUpTo(Rows * part / 4, 256, default);
        if (!growing.ServesRows) growing = HnswGraph.Build(source, options, default);
        var saved = new ArrayBufferWriter<byte>();
        growing.WriteTo(saved);
        GrowingIndex restored = GrowingIndex.Continue(saved.WrittenSpan, source, options);
        restored.AddUpTo(Rows, 256, default);
        VectorIndex file = growing is HnswGraph fallback
            ? SealedGraph.Open(fallback.Seal(), source)
            : QuantizedGraph.Open((await QuantizedGraphBuilder.BuildAsync(
                source, options, LinkedRows.Read(saved.WrittenSpan, source, options), new Threads(), 1, default))!.Value, source);

        Assert.All([growing, restored, file], graph =>
        {
            (int hits, Neighbor[] found, SearchStats stats) = (0, new Neighbor[K], default);
            for (int q = 0; q < Queries; q++)
            {
                float[] query = nextQuery();
                var search = new IndexSearch(K, 64) { Allowed = allowed };
                Assert.Equal(K, graph.Search(query, search, new HnswScratchPool(1), found, ref stats));
                float kth = ExactScan.Search(source, query, K, allowed)[^1].Distance;
                hits += found.Count(neighbor => neighbor.Distance <= kth);
            }

            Assert.InRange((double)hits / (Queries * K), allowed is null ? 0.95 : 0.98, 1);
        });
    }
}
