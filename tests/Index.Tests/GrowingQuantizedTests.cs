using System.Buffers;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Quantized.Building;
using MiniMilvus.Index.Quantized.Kernels;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Scan;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Tests;

/// <summary>A graph of codes over rows that still arrive.</summary>
public sealed class GrowingQuantizedTests
{
    private const int Rows = 2500, Dimension = 64, K = 10;
    private static readonly HnswOptions s_options = new() { EfConstruction = 80, Seed = 11 };
    private static readonly IndexSearch s_search = new(K, 64) { Path = SearchPath.Walk };
    private readonly HnswScratchPool _pool = new();

    /// <summary>Codes were fitted to the first rows of each room; what comes later is longer, or lies elsewhere.</summary>
    [Theory]
    [InlineData(MetricType.L2, "clustered"), InlineData(MetricType.IP, "clustered"), InlineData(MetricType.Cosine, "clustered")]
    [InlineData(MetricType.L2, "drifting"), InlineData(MetricType.Cosine, "drifting"), InlineData(MetricType.IP, "growing longer")]
    [Trait("Speed", "Slow")]
    public void Graph_finds_the_nearest_at_every_stage_of_its_growth(MetricType metric, string kind)
    {
        float[] values = Made(kind, 1, Rows), queries = Made(kind, 2, Rows);
        BatchedVectors source = Data.Batches(metric, Dimension, values);
        GrowingIndex graph = GrowingIndex.Create(source, s_options);
        foreach (int end in (int[])[1, 2, 40, 300, 1100, 1800, Rows])
        {
            graph.AddUpTo(end, 8, default);
            Assert.Equal(end, graph.Count);
            Assert.True(graph.ServesRows);
            var stats = default(SearchStats);
            // Queries lie where the last rows do.
            float[] last = queries[(Math.Max(0, end - 40) * Dimension)..(end * Dimension)];
            Assert.InRange(Recall(graph, last, ref stats), 0.95, 1);
            Assert.Equal(0, stats.ExactScans);
            var (random, near) = (new BitSet(Rows), new BitSet(Rows));
            for (int row = 0; row < Rows; row++)
                (random[row], near[row]) = (row * 7919 % 101 < 30, values[row * Dimension] < values[(row * Dimension) + 1]);
            Assert.InRange(Recall(graph, last, ref stats, random), 0.95, 1);
            Assert.InRange(Recall(graph, last, ref stats, near), 0.95, 1);
        }
    }

    [Fact]
    public void Every_row_can_be_reached_while_the_graph_grows()
    {
        // In tight clusters the choice of diverse neighbors cuts most links; a hub is the nearest of all others.
        float[] values = Data.Clustered(1, Rows, Dimension, 6);
        for (int row = 1; row < 400; row++) values.AsSpan(row * Dimension, Dimension).Clear();
        for (int row = 1; row < 400; row++) values[(row * Dimension) + (row % Dimension)] = 1 + (row / (float)Dimension);
        values.AsSpan(0, Dimension).Clear();
        BatchedVectors source = Data.Batches(MetricType.L2, Dimension, values);
        GrowingIndex graph = GrowingIndex.Create(source, s_options);
        var stats = default(SearchStats);
        for (int end = 100; end <= Rows; end += 600)
        {
            graph.AddUpTo(end, 8, default);
            var all = new Neighbor[end];
            var search = new IndexSearch(end, end) { Path = SearchPath.Walk };
            Assert.Equal(end, graph.Search(source.Row(end / 2), search, _pool, all, ref stats));
            Assert.Equal(end, all.DistinctBy(n => n.Key).Count());
        }

        Assert.Equal(0, stats.ExactScans);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Readers_beside_the_writers_find_the_nearest_rows_of_their_snapshot_with_true_distances()
    {
        float[] values = Data.Clustered(1, 3 * Rows, Dimension);
        var source = new BatchedVectors(new VectorSpace(MetricType.L2, Dimension));
        GrowingIndex graph = GrowingIndex.Create(source, s_options);
        source.Append(values.AsMemory(0, 200 * Dimension));
        graph.AddUpTo(200, 8, default);
        Task growing = GrowAsync();
        int searches = 0, hits = 0;
        for (int seed = 0; !growing.IsCompleted || seed < 20; seed++)
        {
            float[] query = Data.Clustered(seed + 5, 1, Dimension);
            int known = graph.Count;
            var found = new Neighbor[K];
            var stats = default(SearchStats);
            Assert.Equal(K, graph.Search(query, s_search with { RowLimit = known }, _pool, found, ref stats));
            Neighbor[] truth = Scan(source, query, known);
            Assert.All(found, n => Assert.True(n.Key < known && n.Distance >= truth[0].Distance));
            foreach (Neighbor n in found.IntersectBy(truth.Select(t => t.Key), n => n.Key)) Assert.Contains(n, truth);
            hits += found.Intersect(truth).Count();
            searches++;
        }

        await growing;
        Assert.Equal(3 * Rows, graph.Count);
        Assert.True(hits >= 0.95 * K * searches, $"recall {hits} of {K * searches}");

        async Task GrowAsync()
        {
            while (source.Count < 3 * Rows)
            {
                source.Append(values.AsMemory(source.Count * Dimension, 365 * Dimension));
                await graph.AddUpToAsync(source.Count, new Threads(), 2, default);
            }
        }
    }

    [Theory, MemberData(nameof(Kernels.All), MemberType = typeof(Kernels))]
    [Trait("Speed", "Slow")]
    public void Filters_limits_and_copies_hold_while_the_graph_grows(InstructionSet kernels)
    {
        int rows = Kernels.RowsFor(kernels, Rows);
        float[] values = Data.Uniform(1, rows, Dimension);
        for (int row = 0; row < rows; row += 5) values.AsSpan(10 * Dimension, Dimension).CopyTo(values.AsSpan(row * Dimension));
        BatchedVectors source = Data.Batches(MetricType.L2, Dimension, values);
        GrowingIndex graph = GrowingIndex.Create(kernels, source, s_options);
        var allowed = new BitSet(rows, value: true);
        for (int row = 0; row < rows; row += 3) allowed[row] = false;
        for (int end = rows / 5; end <= rows; end += 2 * rows / 5)
        {
            graph.AddUpTo(end, 8, default);
            foreach (int limit in (int[])[end, end - 1, end / 2])
            {
                foreach (BitSet? filter in (BitSet?[])[null, allowed])
                {
                    var (found, stats) = (new Neighbor[20], default(SearchStats));
                    var search = new IndexSearch(20, 100) { Path = SearchPath.Walk, RowLimit = limit, Allowed = filter };
                    int count = graph.Search(source.Row(10), search, _pool, found, ref stats);
                    Assert.Equal(Scan(source, source.Row(10), limit, filter, 20), found[..count]);
                }
            }
        }
    }

    [Theory, InlineData("clusters tighter than a step"), InlineData("not a number"), InlineData("a jump")]
    [Trait("Speed", "Slow")]
    public void Graph_stops_at_rows_that_codes_do_not_serve(string kind)
    {
        float[] values = Data.Uniform(1, 4096, Dimension), centres = Data.Uniform(2, 8, Dimension);
        for (int i = 0; i < values.Length; i++)
        {
            int row = i / Dimension;
            if (kind == "clusters tighter than a step") values[i] = centres[i % centres.Length] + (1e-5f * values[i]);
            else if (kind == "a jump" && row >= 2048) values[i] += 5000;
        }

        if (kind == "not a number") values[3000 * Dimension] = float.NaN;
        GrowingIndex graph = GrowingIndex.Create(Data.Flat(MetricType.L2, Dimension, values), s_options);
        for (int end = 1024; end <= 4096 && graph.ServesRows; end += 1024) graph.AddUpTo(end, 8, default);
        Assert.False(graph.ServesRows);
        int count = graph.Count;
        graph.AddUpTo(4096, 8, default);
        Assert.Equal(count, graph.Count);
    }

    [Fact]
    public async Task Cancelled_writer_leaves_a_whole_graph_and_goes_on()
    {
        BatchedVectors source = Data.Batches(MetricType.L2, Dimension, Data.Clustered(1, Rows, Dimension));
        GrowingIndex graph = GrowingIndex.Create(source, s_options);
        graph.AddUpTo(900, 8, default);
        foreach (int job in (int[])[2, 5, 9, 14])
        {
            using var stop = new CancellationTokenSource();
            var pool = new Threads { Before = at => { if (at == job) stop.Cancel(); } };
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => graph.AddUpToAsync(Rows, pool, 2, stop.Token));
            Assert.Equal(0, pool.AtWork);
        }

        Assert.InRange(graph.Count, 900, Rows - 1);
        await graph.AddUpToAsync(Rows, new Threads(), 2, default);
        var stats = default(SearchStats);
        Assert.InRange(Recall(graph, Data.Clustered(2, 60, Dimension), ref stats), 0.95, 1);
        Assert.Equal(0, stats.ExactScans);
    }

    [Fact]
    public void Graph_goes_on_from_the_links_that_another_one_wrote()
    {
        ContiguousVectors source = Data.Flat(MetricType.L2, Dimension, Data.Uniform(1, 900, Dimension));
        byte[] written = Links(source, 700);
        GrowingIndex graph = GrowingIndex.Continue(written, source, s_options);
        Assert.Throws<ArgumentOutOfRangeException>(() => graph.AddUpTo(699, 8, default));
        graph.AddUpTo(700, 8, default);
        Assert.Equal(written, Written(graph));
        graph.AddUpTo(900, 8, default);
        Assert.Equal(900, graph.Count);
        var stats = default(SearchStats);
        Assert.InRange(Recall(graph, Data.Uniform(2, 60, Dimension), ref stats), 0.95, 1);
        Assert.Equal(0, stats.ExactScans);
    }

    [Fact]
    public void Damaged_links_are_refused()
    {
        ContiguousVectors source = Data.Flat(MetricType.L2, Dimension, Data.Uniform(1, 100, Dimension));
        byte[] bytes = Links(source, 80);
        Assert.Equal(80, LinkedRows.Read(bytes, source, s_options).Rows);
        Assert.False(LinkedRows.IsLinkedRows(bytes.AsSpan(1)));
        for (int length = 0; length < bytes.Length; length += 997)
            Assert.Throws<InvalidDataException>(() => LinkedRows.Read(bytes.AsSpan(0, length), source, s_options));
        Assert.Throws<InvalidDataException>(() => LinkedRows.Read(bytes, source, s_options with { M = 32 }));
        ContiguousVectors fewer = Data.Flat(MetricType.L2, Dimension, Data.Uniform(1, 79, Dimension));
        Assert.Throws<InvalidDataException>(() => LinkedRows.Read(bytes, fewer, s_options));
        bytes[^1] = 1;
        Assert.Throws<InvalidDataException>(() => LinkedRows.Read(bytes, source, s_options));
    }

    internal static byte[] Links(VectorSource source, int rows, HnswOptions? options = null)
    {
        GrowingIndex graph = GrowingIndex.Create(source, options ?? s_options);
        graph.AddUpTo(rows, 8, default);
        return Written(graph);
    }

    private static byte[] Written(GrowingIndex graph)
    {
        var written = new ArrayBufferWriter<byte>();
        graph.WriteTo(written);
        return written.WrittenSpan.ToArray();
    }

    private double Recall(GrowingIndex graph, float[] queries, ref SearchStats stats, BitSet? allowed = null)
    {
        int hits = 0, wanted = 0;
        for (int q = 0; q < queries.Length / Dimension; q++)
        {
            ReadOnlySpan<float> query = queries.AsSpan(q * Dimension, Dimension);
            var found = new Neighbor[K];
            Neighbor[] truth = Scan(graph.Source, query, graph.Count, allowed);
            Assert.Equal(truth.Length, graph.Search(query, s_search with { Allowed = allowed }, _pool, found, ref stats));
            hits += found.Intersect(truth).Count();
            wanted += truth.Length;
        }

        return wanted == 0 ? 1 : hits / (double)wanted;
    }

    private static Neighbor[] Scan(VectorSource source, ReadOnlySpan<float> query, int rows, BitSet? allowed = null, int k = K)
    {
        var heap = new TopKHeap(k);
        ExactScan.Scan(source, 0, rows, query, allowed, ref heap);
        return heap.DrainSorted();
    }

    private static float[] Made(string kind, int seed, int rows)
    {
        float[] values = Data.Clustered(seed, rows, Dimension);
        for (int i = 0; i < values.Length; i++)
        {
            int row = i / Dimension;
            values[i] = kind switch
            {
                "drifting" => values[i] + (8f * row / rows),
                "growing longer" => values[i] * (1 + (row / 100f)),
                _ => values[i],
            };
        }

        return values;
    }
}
