using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Quantized;
using MiniMilvus.Index.Quantized.Building;
using MiniMilvus.Index.Quantized.Kernels;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Scan;
using MiniMilvus.Index.Sealed;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Tests;

public sealed class QuantizedGraphTests
{
    private const int Rows = 3000, Queries = 60, K = 10;
    private static readonly HnswOptions s_options = new() { EfConstruction = 100 };

    /// <summary>For all filters.</summary>
    private static readonly Lazy<Task<QuantizedGraph>> s_clustered =
        new(() => BuildAsync(Data.Flat(MetricType.L2, 64, Data.Clustered(1, Rows, 64))));

    private readonly HnswScratchPool _pool = new();

    /// <summary>Beside the graph of whole vectors, with the same M, efConstruction and ef.</summary>
    [Theory]
    [InlineData(MetricType.L2, 64, "clustered"), InlineData(MetricType.IP, 100, "uniform"), InlineData(MetricType.Cosine, 33, "uniform")]
    [InlineData(MetricType.L2, 64, "zeros and ones"), InlineData(MetricType.L2, 96, "one large value")]
    [InlineData(MetricType.L2, 64, "far from zero"), InlineData(MetricType.IP, 64, "all lengths")]
    [InlineData(MetricType.Cosine, 64, "zero vectors"), InlineData(MetricType.L2, 64, "a long row")]
    [InlineData(MetricType.L2, 64, "drifting"), InlineData(MetricType.IP, 64, "mostly zero vectors")]
    [InlineData(MetricType.IP, 64, "clustered", Explicit = true), InlineData(MetricType.Cosine, 64, "clustered", Explicit = true)]
    [InlineData(MetricType.L2, 100, "uniform", Explicit = true), InlineData(MetricType.Cosine, 100, "uniform", Explicit = true)]
    [InlineData(MetricType.L2, 16, "clustered", Explicit = true), InlineData(MetricType.L2, 128, "gaussian", Explicit = true)]
    [InlineData(MetricType.Cosine, 64, "zeros and ones", Explicit = true)]
    [InlineData(MetricType.IP, 96, "one large value", Explicit = true)]
    [InlineData(MetricType.Cosine, 64, "all lengths", Explicit = true), InlineData(MetricType.L2, 64, "all lengths", Explicit = true)]
    [InlineData(MetricType.L2, 64, "mostly zero vectors", Explicit = true)]
    [Trait("Speed", "Slow")]
    public async Task It_finds_as_many_of_the_nearest_as_a_graph_of_whole_vectors(MetricType metric, int dimension, string kind)
    {
        ContiguousVectors source = Data.Flat(metric, dimension, Made(kind, 1, Rows, dimension));
        float[] queries = Made(kind, 2, Queries, dimension);
        using QuantizedGraph graph = await BuildAsync(source), merged = await Merging.BuildAsync(source, s_options);
        using SealedGraph whole = SealedGraph.Open(HnswGraph.Build(source, s_options, default).Seal(), source);
        var search = new IndexSearch(K, 64) { Path = SearchPath.Walk };
        SearchStats stats = default, other = default;
        double found = ByDistance(graph, queries, search, ref stats), expected = ByDistance(whole, queries, search, ref other);
        // Of 600 neighbors, a share is known to about two hundredths.
        Assert.True(found >= Math.Min(0.98, expected - 0.025), $"recall {found}, of whole vectors {expected}");
        found = ByDistance(merged, queries, search, ref stats);
        Assert.True(found >= Math.Min(0.98, expected - 0.025), $"recall {found} after a merge, of whole vectors {expected}");
        Assert.Equal(0, stats.ExactScans);
    }

    [Theory, InlineData(65), InlineData(129), InlineData(768), InlineData(1100), InlineData(4000)]
    [Trait("Speed", "Slow")]
    public async Task Any_dimension_is_searched(int dimension)
    {
        using QuantizedGraph graph = await BuildAsync(Data.Flat(MetricType.L2, dimension, Data.Clustered(1, 600, dimension, 5)));
        var stats = default(SearchStats);
        double recall = Data.Recall(
            graph, Data.Clustered(2, 20, dimension, 5), new IndexSearch(K, 64) { Path = SearchPath.Walk }, ref stats);
        Assert.True(recall >= 0.95, $"recall {recall}");
    }

    [Theory, InlineData(0.01, false), InlineData(0.1, false), InlineData(0.5, false), InlineData(0.01, true), InlineData(0.1, true),
        InlineData(0.5, true)]
    [Trait("Speed", "Slow")]
    public async Task Recall_holds_under_filters_that_follow_the_vectors_and_under_those_that_do_not(double passRate, bool correlated)
    {
        const int dimension = 64;
        QuantizedGraph graph = await s_clustered.Value;
        float[] values = Data.Clustered(1, Rows, dimension);
        var random = new Random(5);
        float[] sorted = [.. Enumerable.Range(0, Rows).Select(row => values[row * dimension]).Order()];
        var allowed = new BitSet(Rows);
        for (int row = 0; row < Rows; row++) allowed[row] = correlated
            ? values[row * dimension] < sorted[(int)(passRate * Rows)]
            : random.NextDouble() < passRate;
        foreach (SearchPath path in new[] { SearchPath.Auto, SearchPath.Walk })
        {
            var stats = default(SearchStats);
            double recall = Data.Recall(
                graph, Data.Clustered(2, Queries, dimension), new IndexSearch(K, 64) { Path = path, Allowed = allowed }, ref stats);
            Assert.True(recall >= 0.95, $"{path}: recall {recall}");
        }
    }

    [Theory, MemberData(nameof(Kernels.All), MemberType = typeof(Kernels))]
    [Trait("Speed", "Slow")]
    public async Task Copies_of_one_vector_are_all_found_lowest_rows_first(InstructionSet kernels)
    {
        foreach (MetricType metric in new[] { MetricType.L2, MetricType.Cosine }) await FindCopiesAsync(kernels, metric);
    }

    private async Task FindCopiesAsync(InstructionSet kernels, MetricType metric)
    {
        const int dimension = 64;
        int rows = Kernels.RowsFor(kernels, Rows);
        float[] values = Data.Uniform(1, rows, dimension);
        for (int row = 0; row < rows; row += 2) values.AsSpan(dimension * 10, dimension).CopyTo(values.AsSpan(row * dimension));
        ContiguousVectors source = Data.Flat(metric, dimension, values);
        using QuantizedGraph graph = await BuildAsync(source, kernels);
        var results = new Neighbor[100];
        var stats = default(SearchStats);
        var allowed = new BitSet(rows, value: true);
        allowed[10] = allowed[0] = false;
        foreach (BitSet? filter in new[] { null, allowed })
        {
            Assert.Equal(
                100, graph.Search(values.AsSpan(0, dimension), new IndexSearch(100, 100) { Path = SearchPath.Walk, Allowed = filter },
                    _pool, results, ref stats));
            Assert.Equal(ExactScan.Search(source, values.AsSpan(0, dimension), 100, filter), results);
        }

        Assert.Equal(0, stats.ExactScans);
    }

    [Theory, MemberData(nameof(Kernels.All), MemberType = typeof(Kernels))]
    [Trait("Speed", "Slow")]
    public async Task Every_row_is_found_by_its_own_vector_and_a_wide_search_finds_all(InstructionSet kernels)
    {
        const int dimension = 64;
        int rows = Kernels.RowsFor(kernels, Rows);
        ContiguousVectors source = Data.Flat(MetricType.L2, dimension, Data.Clustered(1, rows, dimension, 12));
        using QuantizedGraph graph = await BuildAsync(source, kernels);
        var stats = default(SearchStats);
        var all = new Neighbor[rows];
        for (int row = 0; row < rows; row++)
        {
            graph.Search(source.Row(row), new IndexSearch(1, 64) { Path = SearchPath.Walk }, _pool, all, ref stats);
            Assert.Equal(row, all[0].Key);
        }

        Assert.Equal(rows, graph.Search(source.Row(7), new IndexSearch(rows, rows) { Path = SearchPath.Walk }, _pool, all, ref stats));
        Assert.Equal(ExactScan.Search(source, source.Row(7), rows), all);
        Assert.Equal(0, stats.ExactScans);
    }

    [Theory, InlineData(1), InlineData(2), InlineData(11), InlineData(70)]
    public async Task Few_rows_are_answered_with_all_that_there_are(int rows)
    {
        using QuantizedGraph graph = await BuildAsync(Data.Flat(MetricType.Cosine, 64, Data.Uniform(1, rows, 64)));
        var stats = default(SearchStats);
        foreach (SearchPath path in Enum.GetValues<SearchPath>())
            Assert.Equal(
                rows, graph.Search(Data.Uniform(2, 1, 64), new IndexSearch(100, 1) { Path = path }, _pool, new Neighbor[100], ref stats));
    }

    [Fact]
    public async Task A_row_limit_hides_later_rows()
    {
        using QuantizedGraph graph = await BuildAsync(Data.Flat(MetricType.L2, 64, Data.Uniform(1, Rows, 64)));
        foreach (int limit in new[] { 0, 1, 5, 100, Rows - 1, Rows, Rows + 5 })
        {
            var results = new Neighbor[K];
            var stats = default(SearchStats);
            int count = graph.Search(
                Data.Uniform(3, 1, 64), new IndexSearch(K, 64) { RowLimit = limit, Path = SearchPath.Walk }, _pool, results, ref stats);
            Assert.Equal(Math.Min(K, limit), count);
            Assert.All(results[..count], n => Assert.True(n.Key < limit));
        }
    }

    [Fact]
    public async Task A_graph_searched_with_each_kind_of_registers_finds_the_same()
    {
        ContiguousVectors source = Data.Flat(MetricType.L2, 100, Data.Clustered(1, 1500, 100));
        using QuantizedGraph graph = await BuildAsync(source);
        var stats = default(SearchStats);
        Neighbor[] plain = new Neighbor[K], wide = new Neighbor[K];
        int searches = 0, same = 0;
        for (int q = 0; q < Queries; q++)
        {
            float[] query = Data.Clustered(q, 1, 100);
            var search = new IndexSearch(K, 64) { Path = SearchPath.Walk };
            graph.Snapshot.Search<ScalarKernels>(query, search, K, 1500, 1500, _pool, plain, ref stats);
            foreach (InstructionSet kernels in InstructionSets.Available)
            {
                graph.Snapshot.Search(kernels, query, search, K, 1500, 1500, _pool, wide, ref stats);
                same += plain.SequenceEqual(wide) ? 1 : 0;
                searches++;
            }
        }

        Assert.InRange(same, searches * 9 / 10, searches); // Sums differ in their last bits.
    }

    private static Task<QuantizedGraph> BuildAsync(ContiguousVectors source) => BuildAsync(source, InstructionSets.Chosen);

    private static async Task<QuantizedGraph> BuildAsync(ContiguousVectors source, InstructionSet kernels)
    {
        ReadOnlyMemory<byte>? made = await QuantizedGraphBuilder.BuildAsync(kernels, source, s_options, null, new Threads(), 2, default);
        Assert.NotNull(made);
        return QuantizedGraph.Open(kernels, made.Value, source);
    }

    /// <summary>Recall that counts whoever is as near as the k-th: where many rows are equally far, any of them is right.</summary>
    private double ByDistance(VectorIndex index, float[] queries, IndexSearch search, ref SearchStats stats)
    {
        int dimension = index.Source.Space.Dimension, hits = 0;
        var results = new Neighbor[K];
        for (int q = 0; q < Queries; q++)
        {
            ReadOnlySpan<float> query = queries.AsSpan(q * dimension, dimension);
            int count = index.Search(query, search, _pool, results, ref stats);
            float last = ExactScan.Search(index.Source, query, K)[^1].Distance;
            hits += results.Take(count).Count(n => n.Distance <= last);
        }

        return hits / (double)(Queries * K);
    }

    private static float[] Made(string kind, int seed, int rows, int dimension)
    {
        var random = new Random(seed);
        float[] values = kind == "clustered" ? Data.Clustered(seed, rows, dimension) : Data.Uniform(seed, rows, dimension);
        for (int i = 0; i < values.Length; i++)
        {
            int row = i / dimension;
            values[i] = kind switch
            {
                "gaussian" => MathF.Sqrt(-2 * MathF.Log(1 - random.NextSingle())) * MathF.Cos(2 * MathF.PI * random.NextSingle()),
                "zeros and ones" => values[i] > 0.5f ? 1 : 0,
                "one large value" => i % dimension == 3 ? 100 * values[i] : values[i],
                "far from zero" => values[i] + 1000,
                "all lengths" => values[i] * (1 + (row % 10)),
                "zero vectors" => row % 3 == 0 && seed == 1 ? 0 : values[i],
                "mostly zero vectors" => row % 3 != 0 && seed == 1 ? 0 : values[i],
                "a long row" => row == 5 && seed == 1 ? values[i] * 1e6f : values[i],
                "drifting" => values[i] + (3f * row / rows),
                _ => values[i],
            };
        }

        return values;
    }
}
