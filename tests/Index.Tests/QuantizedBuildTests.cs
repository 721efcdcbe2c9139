using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Quantized;
using MiniMilvus.Index.Quantized.Building;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Sealed;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Tests;

public sealed class QuantizedBuildTests
{
    private const int Rows = 2000, Dimension = 64, K = 10;
    private static readonly HnswOptions s_options = new() { EfConstruction = 80, Seed = 11 };

    [Theory, InlineData(MetricType.L2, 0), InlineData(MetricType.IP, 700), InlineData(MetricType.Cosine, 0)]
    [Trait("Speed", "Slow")]
    public async Task The_number_of_workers_changes_no_byte(MetricType metric, int begun)
    {
        ContiguousVectors source = Data.Flat(metric, Dimension, WithTwins(Data.Clustered(1, Rows, Dimension)));
        LinkedRows? links = begun == 0 ? null : LinkedRows.Read(GrowingQuantizedTests.Links(source, begun), source, s_options);
        var pool = new Threads();
        byte[] expected = await BytesAsync(source, s_options, links, pool, 1);
        foreach (int workers in (int[])[2, 5])
        {
            byte[] found = await BytesAsync(source, s_options, links, pool, workers);
            Assert.True(expected.AsSpan().SequenceEqual(found), $"{workers} workers");
        }

        Assert.True(pool.MostAtOnce > 1, "no two workers were at work at once");
        byte[] other = await BytesAsync(source, s_options with { Seed = 12 }, links, pool, 1);
        Assert.False(expected.AsSpan(128).SequenceEqual(other.AsSpan(128)));
    }

    /// <summary>As a data node goes on with what a query node has begun.</summary>
    [Theory, InlineData(1), InlineData(900), InlineData(Rows)]
    public async Task It_goes_on_from_a_graph_of_the_first_rows(int begun)
    {
        ContiguousVectors source = Data.Flat(MetricType.L2, Dimension, WithTwins(Data.Clustered(1, Rows, Dimension)));
        LinkedRows links = LinkedRows.Read(GrowingQuantizedTests.Links(source, begun), source, s_options);
        byte[] bytes = await BytesAsync(source, s_options, links, new Threads(), 2);
        using QuantizedGraph made = QuantizedGraph.Open(bytes, source);
        if (begun == Rows) AssertSameLinks(links, bytes);
        var stats = default(SearchStats);
        Assert.InRange(
            Data.Recall(made, Data.Clustered(2, 60, Dimension), new IndexSearch(K, 64) { Path = SearchPath.Walk }, ref stats), 0.95, 1);
        Assert.Equal(0, stats.ExactScans);
    }

    [Theory, InlineData(128, 0.5), InlineData(768, 0.33)]
    [Trait("Speed", "Slow")]
    public async Task Its_bytes_stay_within_a_share_of_those_of_a_graph_of_whole_vectors(int dimension, double shareMax)
    {
        ContiguousVectors source = Data.Flat(MetricType.L2, dimension, Data.Clustered(1, 1000, dimension));
        var whole = new HnswGraph(source, s_options);
        await whole.AddUpToAsync(source.Count, new Threads(), 1, default);
        byte[] bytes = await BytesAsync(source, s_options, null, new Threads(), 1);
        Assert.InRange((double)bytes.Length / whole.Seal().Length, 0, shareMax);
    }

    [Fact]
    public async Task A_row_is_linked_to_one_on_its_other_side_though_more_near_ones_than_a_list_holds_lie_on_this_side()
    {
        const int crowd = 60, lone = crowd, last = crowd + 1;
        float[] values = [.. Data.Uniform(1, crowd + 2, Dimension).Select(value => value / 2)];
        for (int row = 0; row < crowd; row++) values[row * Dimension] += 4;
        values.AsSpan(lone * Dimension).Clear();
        values[lone * Dimension] = -7;
        ContiguousVectors source = Data.Flat(MetricType.L2, Dimension, values);
        byte[] bytes = await BytesAsync(source, s_options with { EfConstruction = 200 }, null, new Threads(), 1);
        Assert.Contains(lone, Links(bytes, last));
    }

    [Theory]
    [InlineData("clusters tighter than a step"), InlineData("not a number"), InlineData("few values"), InlineData("many links")]
    public async Task Rows_that_codes_do_not_serve_are_left_to_whole_vectors(string kind)
    {
        int dimension = kind == "few values" ? 15 : Dimension;
        float[] values = Data.Uniform(1, Rows, dimension);
        if (kind == "not a number") values[777] = float.NaN;
        for (int i = 0; kind == "clusters tighter than a step" && i < values.Length; i++)
            values[i] = Data.Uniform(i / dimension % 8, 1, dimension)[i % dimension] + (1e-5f * values[i]);
        Assert.Null(
            await QuantizedGraphBuilder.BuildAsync(Data.Flat(MetricType.L2, dimension, values),
                kind == "many links" ? s_options with { M = 48 } : s_options, null, new Threads(), 1, default));
    }

    [Fact]
    public async Task A_build_that_is_cancelled_or_fails_has_no_worker_left_when_it_ends()
    {
        ContiguousVectors source = Data.Flat(MetricType.L2, Dimension, Data.Uniform(1, Rows, Dimension));
        using var stop = new CancellationTokenSource();
        var pool = new Threads { Before = job => { if (job == 40) stop.Cancel(); } };
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => QuantizedGraphBuilder.BuildAsync(source, s_options, null, pool, 3, stop.Token));
        Assert.Equal(0, pool.AtWork);
        pool = new Threads { Before = job => { if (job == 41) throw new InvalidDataException("injected"); } };
        await Assert.ThrowsAsync<InvalidDataException>(() => QuantizedGraphBuilder.BuildAsync(source, s_options, null, pool, 3, default));
        Assert.Equal(0, pool.AtWork);
    }

    [Fact]
    public async Task A_file_has_its_documented_header_and_another_version_is_refused_by_name()
    {
        float[] values = [.. Enumerable.Range(0, 128).Select(i => i < 64 ? 1f : 2f)];
        ContiguousVectors source = Data.Flat(MetricType.L2, 64, values);
        byte[] golden = await File.ReadAllBytesAsync(Path.Combine(AppContext.BaseDirectory, "Golden", "graph-3.bin"));
        byte[] made = await BytesAsync(source, new HnswOptions { Seed = 0x0102030405060708 }, null, new Threads(), 1);
        Assert.Equal(Convert.ToHexString(golden[..128]), Convert.ToHexString(made[..128]));
        Assert.Equal(golden.Length, made.Length);
        var stats = default(SearchStats);
        var found = new Neighbor[2];
        using QuantizedGraph graph = QuantizedGraph.Open(golden, source);
        Assert.Equal(
            2, graph.Search(values.AsSpan(64), new IndexSearch(2, 8) { Path = SearchPath.Walk }, new HnswScratchPool(), found, ref stats));
        Assert.Equal([new Neighbor(1, 0), new Neighbor(0, 64)], found);
        golden[8] = 4;
        Assert.Contains("version: expected 3, found 4",
            Assert.Throws<InvalidDataException>(() => QuantizedGraph.Open(golden, source)).Message, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Damaged_bytes_are_refused_or_give_a_graph_that_is_safe_to_search()
    {
        ContiguousVectors source = Data.Flat(MetricType.L2, Dimension, WithTwins(Data.Clustered(1, 300, Dimension)));
        byte[] bytes = await BytesAsync(source, s_options, null, new Threads(), 1);
        QuantizedLayout layout = QuantizedLayout.Parse(bytes);
        for (int length = 0; length < bytes.Length; length += length < 300 ? 1 : 1013)
            Assert.Throws<InvalidDataException>(() => QuantizedGraph.Open(bytes.AsMemory(0, length), source));
        var random = new Random(1);
        var pool = new HnswScratchPool();
        int refused = 0;
        for (int round = 0; round < 1500; round++)
        {
            byte[] damaged = [.. bytes];
            int list = (int)layout.ListsOffset + (random.Next(300) * layout.ListBytes);
            for (int i = random.Next(1, 4); i > 0; i--)
                damaged[random.Next(4) switch
                {
                    0 => random.Next(128), 1 =>
                        list + random.Next(layout.ListBytes), 2 => (int)layout.DuplicatesOffset + random.Next(1200),
                        _ => random.Next(bytes.Length)
                }] =
                    (byte)random.Next(256);
            try
            {
                var stats = default(SearchStats);
                var found = new Neighbor[K];
                Assert.Equal(
                    K, QuantizedGraph.Open(damaged, source).Search(
                        Data.Uniform(round, 1, Dimension), new IndexSearch(K, 20) { Path = SearchPath.Walk }, pool, found, ref stats));
                Assert.Equal(K, found.DistinctBy(n => n.Key).Count());
            }
            catch (InvalidDataException)
            {
                refused++;
            }
        }

        Assert.InRange(refused, 300, 1400);
    }

    private static async Task<byte[]> BytesAsync(
        ContiguousVectors source, HnswOptions options, LinkedRows? begun, Threads pool, int workers)
    {
        ReadOnlyMemory<byte>? made = await QuantizedGraphBuilder.BuildAsync(source, options, begun, pool, workers, default);
        Assert.NotNull(made);
        return made.Value.ToArray();
    }

    private static void AssertSameLinks(LinkedRows links, byte[] bytes)
    {
        for (int row = 0; row < Rows; row++) Assert.Equal(links.Of(row).ToArray(), Links(bytes, row));
    }

    private static unsafe int[] Links(byte[] bytes, int row)
    {
        using var pinned = new PinnedBytes(bytes);
        QuantizedLayout layout = QuantizedLayout.Parse(bytes);
        var records = new QuantizedRecords(layout, pinned.Pointer, layout.Rows);
        return new ReadOnlySpan<int>(records.Links(row), records.Slots).ToArray();
    }

    private static float[] WithTwins(float[] values)
    {
        for (int row = 100; row < values.Length / Dimension; row += 50) values.AsSpan((row - 1 - (row % 3)) * Dimension, Dimension)
            .CopyTo(values.AsSpan(row * Dimension));
        return values;
    }
}
