using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Quantized;
using MiniMilvus.Index.Quantized.Building;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Scan;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Tests;

/// <summary>Q19: a row is all zeros until it is verified, so a search that skips the verification gets other results.</summary>
[Trait("Speed", "Slow")]
public sealed class MappedVectorsTests
{
    private const int Rows = 1000, Dimension = 64, K = 10;
    private readonly float[] _query = Data.Uniform(99, 1, Dimension);
    private int _verified;

    [Theory, InlineData(1), InlineData(3), InlineData(100)]
    public void Scan_verifies_exactly_the_allowed_rows(int stride)
    {
        var (plain, mapped) = Create(MetricType.Cosine, seed: 1);
        var allowed = Every(stride, Rows);
        Assert.Equal(ExactScan.Search(plain, _query, K, allowed), ExactScan.Search(mapped, _query, K, allowed));
        Assert.Equal(allowed.Count(), _verified);
        Assert.Equal(plain.ChecksumOf(Rows), mapped.ChecksumOf(Rows));
        Assert.Equal(plain.InverseNorms, mapped.InverseNorms);
    }

    [Theory, InlineData(MetricType.Cosine), InlineData(MetricType.L2)]
    public async Task Graphs_that_are_reranked_together_read_few_rows_and_find_the_same(MetricType metric)
    {
        var (queue, search, stats) = (new RerankQueue(), new IndexSearch(K, 64) { Path = SearchPath.Walk }, default(SearchStats));
        var (alone, together, results, graphs) = (new TopKHeap(K), new TopKHeap(K), new Neighbor[K], new List<QuantizedGraph>());
        for (var seed = 0; seed < 8; seed++, queue.KeyBase += Rows)
        {
            var (plain, mapped) = Create(metric, seed);
            var file = await BuildAsync(plain);
            graphs.AddRange(QuantizedGraph.Open(file, plain), QuantizedGraph.Open(file, mapped));
            Assert.Equal(K, graphs[^2].Search(_query, search, new(), results, ref stats));
            Array.ForEach(results, hit => alone.Push(queue.KeyBase + hit.Key, hit.Distance));
            Assert.Equal(0, graphs[^1].Search(_query, search with { Reranking = queue }, new(), results, ref stats));
        }

        Assert.InRange(Interlocked.Exchange(ref _verified, 0), 0, 8 * Rows / 20);
        queue.Finish(graphs[0].Source.Space, _query, float.PositiveInfinity, ref together, ref stats);
        Assert.Equal(alone.DrainSorted(), together.DrainSorted());
        Assert.InRange(_verified, K, 3 * K);
        graphs.ForEach(graph => graph.Dispose());
    }

    [Theory, InlineData(MetricType.Cosine), InlineData(MetricType.IP)]
    public async Task Filtered_scan_by_sign_bits_keeps_its_recall(MetricType metric)
    {
        var source = Data.Flat(metric, 256, Data.Uniform(1, 3000, 256));
        using var graph = QuantizedGraph.Open(await BuildAsync(source), source);
        var stats = default(SearchStats);
        Assert.InRange(Data.Recall(graph, Data.Uniform(2, 50, 256), new(K, 64) { Allowed = Every(2, 3000) }, ref stats), 0.99, 1);
        Assert.Equal(0, stats.Hops);
    }

    private static async Task<ReadOnlyMemory<byte>> BuildAsync(VectorSource source) =>
        (await QuantizedGraphBuilder.BuildAsync(source, new HnswOptions { EfConstruction = 32 }, null, new Threads(), 2, default))!.Value;

    private static BitSet Every(int stride, int rows)
    {
        var allowed = new BitSet(rows);
        for (var row = 0; row < rows; row += stride) allowed[row] = true;
        return allowed;
    }

    private (VectorSource Plain, VectorSource Mapped) Create(MetricType metric, int seed)
    {
        var (values, revealed) = (Data.Uniform(seed, Rows, Dimension), new float[Rows * Dimension]);
        var column = new FloatVectorColumn(new(1), Dimension, revealed);
        column.VerifyOnUse(new(new bool[Rows], row =>
        {
            _verified++;
            Array.Copy(values, row * Dimension, revealed, row * Dimension, Dimension);
            return row..(row + 1);
        }));
        return (Data.Flat(metric, Dimension, values), new MappedVectors(metric, column, column));
    }
}
