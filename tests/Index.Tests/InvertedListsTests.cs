using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Ivf;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Scan;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Tests;

public sealed class InvertedListsTests
{
    private const int Rows = 6000, Queries = 60, K = 10, Dimension = 24;
    private readonly HnswScratchPool _pool = new();

    [Theory, InlineData(MetricType.L2), InlineData(MetricType.IP), InlineData(MetricType.Cosine)]
    [Trait("Speed", "Slow")]
    public async Task A_few_lists_hold_the_nearest_and_more_lists_hold_more_of_them(MetricType metric)
    {
        float[] values = Data.Uniform(1, Rows, Dimension), queries = Data.Uniform(2, Queries, Dimension);
        for (int row = 0; row < Rows; row++) values[row * Dimension] *= 3; // lengths differ
        InvertedLists lists = await BuildAsync(Data.Flat(metric, Dimension, values), 100);
        Assert.Equal(100, lists.Lists);
        (double last, long measured) = (0, 0);
        foreach (int probes in (int[])[1, 10, 30, 100])
        {
            var stats = new SearchStats();
            double recall = Data.Recall(lists, queries,
                new IndexSearch(K, 1) { Path = SearchPath.Walk, Options = new() { Probes = probes } }, ref stats);
            Assert.Equal(0, stats.ExactScans);
            Assert.Equal(probes * Queries, stats.Hops);
            Assert.True(recall > last && stats.DistanceComputations > measured, $"{probes} lists: recall {recall} after {last}");
            Assert.True(
                recall > 2.0 * probes / 100 || probes > 10, $"{probes} of 100 lists: recall {recall}, hardly better than any lists");
            (last, measured) = (recall, stats.DistanceComputations);
        }

        Assert.Equal(1, last);
    }

    [Theory, InlineData(MetricType.L2, 24), InlineData(MetricType.IP, 7), InlineData(MetricType.Cosine, 130)]
    [Trait("Speed", "Slow")]
    public async Task Each_row_is_in_the_list_whose_centre_is_nearest(MetricType metric, int dimension)
    {
        ContiguousVectors source = Data.Flat(metric, dimension, Data.Uniform(1, 2000, dimension));
        byte[] bytes = await ListsBuilder.BuildAsync(source, new IvfOptions { Lists = 45 }, new Threads(), 2, default);
        ListsLayout layout = ListsLayout.Parse(bytes);
        int[] starts = ListsLayout.Section<int>(bytes.AsSpan(), layout.StartsAt, 46)
            .ToArray(), rows = ListsLayout.Section<int>(bytes.AsSpan(), layout.RowsAt, 2000).ToArray();
        float[] centres = ListsLayout.Section<float>(bytes.AsSpan(), ListsLayout.CentroidsAt, 45 * dimension).ToArray();
        for (int list = 0; list < 45; list++)
        {
            foreach (int row in rows[starts[list]..starts[list + 1]])
            {
                double[] distances = [.. Enumerable.Range(0, 45).Select(c => Enumerable.Range(0, dimension).Sum(i =>
                    metric == MetricType.L2
                        ? Math.Pow(source.Row(row)[i] - centres[(c * dimension) + i], 2)
                        : -(double)source.Row(row)[i] * centres[(c * dimension) + i]))];
                Assert.True(distances[list] <= distances.Min() + 1e-4,
                    $"row {row}: list {list} at {distances[list]}, the nearest at {distances.Min()}");
            }
        }
    }

    [Fact]
    public async Task Clusters_are_found_so_the_lists_that_are_scanned_by_default_have_nearly_all()
    {
        InvertedLists lists = await BuildAsync(Data.Flat(MetricType.L2, Dimension, Data.Clustered(1, Rows, Dimension)), 100);
        var stats = new SearchStats();
        double recall = Data.Recall(lists, Data.Clustered(2, Queries, Dimension), new IndexSearch(K, 1), ref stats);
        Assert.True(recall >= 0.98, $"recall {recall}");
        Assert.InRange(stats.DistanceComputations, Queries * 100, Queries * Rows / 4);
    }

    [Theory]
    [InlineData(0.01, false), InlineData(0.1, false), InlineData(0.5, false), InlineData(0.01, true), InlineData(0.1, true),
        InlineData(0.5, true)]
    [Trait("Speed", "Slow")]
    public async Task A_filter_makes_no_answer_worse(double passRate, bool correlated)
    {
        float[] values = Data.Clustered(1, Rows, Dimension);
        InvertedLists lists = await BuildAsync(Data.Flat(MetricType.L2, Dimension, values), 100);
        var random = new Random(5);
        float[] sorted = [.. Enumerable.Range(0, Rows).Select(row => values[row * Dimension]).Order()];
        var allowed = new BitSet(Rows);
        for (int row = 0; row < Rows; row++)
            allowed[row] = correlated ? values[row * Dimension] < sorted[(int)(passRate * Rows)] : random.NextDouble() < passRate;
        foreach (SearchPath path in new[] { SearchPath.Auto, SearchPath.Walk })
        {
            var stats = new SearchStats();
            double recall = Data.Recall(
                lists, Data.Clustered(2, Queries, Dimension), new IndexSearch(K, 1) { Path = path, Allowed = allowed }, ref stats);
            Assert.True(recall >= 0.95, $"{path}: recall {recall}");
        }
    }

    [Theory, InlineData(MetricType.L2, false), InlineData(MetricType.IP, false), InlineData(MetricType.Cosine, false),
        InlineData(MetricType.L2, true)]
    [Trait("Speed", "Slow")]
    public async Task A_range_search_goes_on_until_lists_have_nothing_in_the_range(MetricType metric, bool filtered)
    {
        ContiguousVectors source = Data.Flat(metric, Dimension, Data.Uniform(1, Rows, Dimension));
        InvertedLists lists = await BuildAsync(source, 100);
        BitSet? allowed = filtered ? new BitSet(Rows) : null;
        for (int row = 0; filtered && row < Rows; row += 5) allowed![row] = true;
        (int wanted, int found) = (0, 0);
        long measured = 0;
        for (int q = 0; q < Queries / 3; q++)
        {
            float[] query = Data.Uniform(50 + q, 1, Dimension);
            Neighbor[] nearest = ExactScan.Search(source, query, 200, allowed);
            var (results, stats) = (new Neighbor[1000], new SearchStats());
            var search = new IndexSearch(1000, 1) { Farthest = nearest[^1].Distance, Allowed = allowed, Path = SearchPath.Walk };
            int count = lists.Search(query, search, _pool, results, ref stats);
            Assert.True(results.AsSpan(0, count).IndexOfAnyExcept(nearest) < 0, "a row beyond the range");
            (wanted, found, measured) = (wanted + nearest.Length, found + count, measured + stats.DistanceComputations);
        }

        Assert.True(found >= 0.95 * wanted, $"{found} of {wanted} rows in range");
        Assert.True(measured < Queries / 3 * Rows || metric != MetricType.L2 || filtered, "every row was measured");
    }

    [Theory, InlineData(MetricType.L2, false), InlineData(MetricType.L2, true), InlineData(MetricType.Cosine, true)]
    [Trait("Speed", "Slow")]
    public async Task Lists_are_as_good_far_from_the_origin_and_beside_many_copies_of_one_row(MetricType metric, bool copies)
    {
        // Places in one town, as degrees; or directions, and a tenth of the rows a placeholder.
        int dimension = copies ? Dimension : 2;
        float[] values = copies
            ? Data.Clustered(1, Rows, dimension)
            : [.. Data.Uniform(1, Rows, 2).Select((v, i) => (i % 2 == 0 ? 52.5f : 13.4f) + (0.05f * v))];
        for (int row = 0; copies && row < Rows; row += 10) values.AsSpan(row * dimension, dimension).Fill(metric == MetricType.L2 ? 0 : 1);
        float[] queries = copies
            ? Data.Clustered(2, Queries, dimension)
            : [.. Data.Uniform(2, Queries, 2).Select((v, i) => (i % 2 == 0 ? 52.5f : 13.4f) + (0.05f * v))];
        byte[] bytes = await ListsBuilder.BuildAsync(
            Data.Flat(metric, dimension, values), new IvfOptions { Lists = 100 }, new Threads(), 2, default);
        int[] starts = ListsLayout.Section<int>(bytes.AsSpan(), ListsLayout.Parse(bytes).StartsAt, 101).ToArray();
        Assert.InRange(Enumerable.Range(0, 100).Count(list => starts[list] < starts[list + 1]), 95, 100);
        var stats = new SearchStats();
        double recall = Data.Recall(InvertedLists.Open(bytes, Data.Flat(metric, dimension, values)), queries,
            new IndexSearch(K, 1) { Path = SearchPath.Walk }, ref stats);
        Assert.True(recall >= 0.98, $"recall {recall}");
        Assert.InRange(stats.Hops, 1, Queries * 10);
    }

    [Fact]
    public async Task All_rows_that_may_be_found_are_found_when_so_many_are_wanted()
    {
        InvertedLists lists = await BuildAsync(Data.Flat(MetricType.L2, Dimension, Data.Clustered(1, Rows, Dimension)), 100);
        float[] query = Data.Uniform(3, 1, Dimension);
        foreach (int limit in new[] { 0, 1, 100, Rows - 1, Rows, Rows + 5 })
        {
            foreach (int k in new[] { 1, 1000, Rows + 9 })
            {
                var results = new Neighbor[Math.Min(k, Rows)];
                var stats = new SearchStats();
                int count = lists.Search(
                    query, new IndexSearch(k, 1) { RowLimit = limit, Path = SearchPath.Walk, Options = new() { Probes = 1 } },
                    _pool, results, ref stats);
                Assert.Equal(Math.Min(k, Math.Min(limit, Rows)), count);
                Assert.Equal(count, results[..count].DistinctBy(n => n.Key).Count(n => n.Key < limit));
            }
        }
    }

    [Theory, InlineData(0), InlineData(1), InlineData(39), InlineData(90)]
    public async Task Few_rows_make_few_lists_and_are_all_found(int rows)
    {
        InvertedLists lists = await BuildAsync(Data.Flat(MetricType.Cosine, 3, Data.Uniform(1, rows, 3)), 128);
        Assert.Equal(Math.Max(1, rows / 40), lists.Lists);
        var (results, stats) = (new Neighbor[100], new SearchStats());
        Assert.Equal(
            rows, lists.Search(new float[] { 1, 2, 3 }, new IndexSearch(100, 1) { Path = SearchPath.Walk }, _pool, results, ref stats));
    }

    [Theory, InlineData(MetricType.L2), InlineData(MetricType.IP), InlineData(MetricType.Cosine)]
    [Trait("Speed", "Slow")]
    public async Task The_number_of_workers_changes_no_byte_and_equal_or_wild_rows_do_no_harm(MetricType metric)
    {
        float[] values = Data.Uniform(1, Rows, Dimension);
        for (int row = 0; row < Rows; row += 2) values.AsSpan(0, Dimension).CopyTo(values.AsSpan(row * Dimension));
        values.AsSpan(Dimension, Dimension).Clear();
        values.AsSpan(3 * Dimension, Dimension).Fill(2e38f);
        values.AsSpan(5 * Dimension, Dimension).Fill(float.NaN);
        ContiguousVectors source = Data.Flat(metric, Dimension, values);
        var pool = new Threads();
        byte[] expected = await ListsBuilder.BuildAsync(source, new IvfOptions { Lists = 70 }, pool, 1, default);
        foreach (int workers in (int[])[2, 5])
        {
            byte[] found = await ListsBuilder.BuildAsync(source, new IvfOptions { Lists = 70 }, pool, workers, default);
            Assert.True(expected.AsSpan().SequenceEqual(found), $"{workers} workers");
        }

        Assert.True(pool.MostAtOnce > 1, "no two workers were at work at once");
        var (results, stats) = (new Neighbor[Rows], new SearchStats());
        Assert.Equal(
            Rows, InvertedLists.Open(expected, source).Search(
                values.AsSpan(7 * Dimension, Dimension), new IndexSearch(Rows, 1) { Path = SearchPath.Walk }, _pool, results, ref stats));
        Assert.Equal(Rows, results.DistinctBy(n => n.Key).Count());
    }

    [Fact]
    public async Task Where_the_cut_runs_through_rows_at_one_distance_the_lowest_rows_are_found()
    {
        var random = new Random(7);
        ContiguousVectors source = Data.Flat(MetricType.L2, 3, [.. Enumerable.Range(0, 800 * 3).Select(_ => (float)random.Next(6))]);
        InvertedLists lists = await BuildAsync(source, 20);
        for (int q = 0; q < 40; q++)
        {
            float[] query = [random.Next(12), random.Next(6), random.Next(6)];
            var (results, stats) = (new Neighbor[K], new SearchStats());
            Assert.Equal(K, lists.Search(query,
                new IndexSearch(K, 1) { Path = SearchPath.Walk, Options = new() { Probes = 20 } }, _pool, results, ref stats));
            Assert.Equal(ExactScan.Search(source, query, K), results);
        }
    }

    [Fact]
    public async Task A_cancelled_build_ends_and_leaves_nobody_at_work()
    {
        using var stop = new CancellationTokenSource();
        var pool = new Threads { Before = job => { if (job == 4) stop.Cancel(); } };
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() =>
            ListsBuilder.BuildAsync(
                Data.Flat(MetricType.L2, Dimension, Data.Uniform(1, Rows, Dimension)), new IvfOptions(), pool, 2, stop.Token));
        Assert.Equal(0, pool.AtWork);
    }

    [Fact]
    public async Task Lists_have_their_documented_bytes_and_another_version_is_refused_by_name()
    {
        ContiguousVectors source = Data.Flat(MetricType.Cosine, 2, [3, 4, 0, 2]);
        byte[] bytes = await ListsBuilder.BuildAsync(source, new IvfOptions(), new Threads(), 1, default);
        byte[] golden = File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "Golden", "lists-1.bin"));
        Assert.Equal(Convert.ToHexString(golden), Convert.ToHexString(bytes));
        Assert.Equal(2, InvertedLists.Open(golden, source).Count);
        golden[8] = 2;
        Assert.Contains("version: expected 1, found 2",
            Assert.Throws<InvalidDataException>(() => InvertedLists.Open(golden, source)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Lists_of_other_rows_every_truncation_and_damaged_numbers_are_refused()
    {
        float[] values = Data.Uniform(1, 300, 8);
        ContiguousVectors source = Data.Flat(MetricType.L2, 8, values);
        byte[] bytes = await ListsBuilder.BuildAsync(source, new IvfOptions(), new Threads(), 1, default);
        Assert.Contains(
            "rows: expected 299, found 300", Refused(bytes, Data.Flat(MetricType.L2, 8, values[8..])), StringComparison.Ordinal);
        Assert.Contains("metric: expected IP, found L2", Refused(bytes, Data.Flat(MetricType.IP, 8, values)), StringComparison.Ordinal);
        for (int length = 0; length < bytes.Length; length += length < 300 ? 1 : 61) Refused(bytes.AsMemory(0, length), source);
        ListsLayout layout = ListsLayout.Parse(bytes);
        Assert.Contains("start of list 3", Damaged(layout.StartsAt + 12, 0), StringComparison.Ordinal);
        Assert.Contains("end of the last list", Damaged(layout.StartsAt + (4 * layout.Lists), 200), StringComparison.Ordinal);
        Assert.Contains(
            "row at position 9: expected 0..299, found 200000000", Damaged(layout.RowsAt + 36, 200_000_000), StringComparison.Ordinal);
        Assert.Contains("expected each row once", Damaged(layout.RowsAt + 36, BitConverter.ToInt32(bytes, (int)layout.RowsAt)),
            StringComparison.Ordinal);

        string Damaged(long at, int value)
        {
            byte[] damaged = (byte[])bytes.Clone();
            BitConverter.TryWriteBytes(damaged.AsSpan((int)at), value);
            return Refused(damaged, source);
        }

        static string Refused(ReadOnlyMemory<byte> bytes, VectorSource source) =>
            Assert.Throws<InvalidDataException>(() => InvertedLists.Open(bytes, source)).Message;
    }

    private static async Task<InvertedLists> BuildAsync(VectorSource source, int lists) =>
        InvertedLists.Open(await ListsBuilder.BuildAsync(source, new IvfOptions { Lists = lists }, new Threads(), 3, default), source);
}
