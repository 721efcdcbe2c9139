using System.Buffers;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Quantized;
using MiniMilvus.Index.Quantized.Building;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Tests;

/// <summary>As the index of a merged segment goes on from those of its inputs.</summary>
public sealed class MergedLinksTests
{
    private const int Dimension = 32;
    private static readonly HnswOptions s_options = new() { EfConstruction = 200, Seed = 11 };

    [Theory, InlineData(MetricType.L2, 16), InlineData(MetricType.IP, 16), InlineData(MetricType.Cosine, 32)]
    [Trait("Speed", "Slow")]
    public async Task A_graph_of_four_that_were_merged_in_pairs_finds_as_much_as_a_new_one(MetricType metric, int m)
    {
        float[] values = Data.Uniform(1, 4000, Dimension);
        HnswOptions options = s_options with { M = m };
        using QuantizedGraph merged = await MergedAsync(0, 4000), anew = await BuildAsync(merged.Source, options);
        Assert.InRange(Recall(merged), Recall(anew) - 0.01, 1);

        async Task<QuantizedGraph> MergedAsync(int from, int end)
        {
            ContiguousVectors source = Rows(values, Enumerable.Range(from, end - from), metric);
            if (end - from <= 1000) return await BuildAsync(source, options);
            using QuantizedGraph first = await MergedAsync(from, (from + end) / 2), second = await MergedAsync((from + end) / 2, end);
            MergedLinks links = Links(source, options, first, second);
            Assert.Equal(source.Count, links.Rows);
            return QuantizedGraph.Open(await MergeAsync(links), source);
        }
    }

    [Theory]
    [InlineData("the first is the largest", 900), InlineData("the last is the largest", 900), InlineData("they alternate", 900)]
    [InlineData("few are deleted", 891), InlineData("a fifth is deleted", 720), InlineData("some are in both", 900)]
    [Trait("Speed", "Slow")]
    public async Task The_largest_input_keeps_its_lists_and_the_first_row_reaches_all(string kind, int takenOver)
    {
        float[] values = Data.Uniform(1, 1200, Dimension);
        int[] all = [.. Enumerable.Range(0, 1200)];
        int[] largest = kind switch
        {
            "the last is the largest" => all[300..],
            "they alternate" => [.. all.Where(row => row % 4 != 0)],
            _ => all[..900],
        };
        int[] other = kind == "some are in both" ? all[800..] : [.. all.Except(largest)];
        int[] left = kind switch
        {
            "few are deleted" => [.. all.Where(row => row % 100 != 0)],
            "a fifth is deleted" => [.. all.Where(row => row % 5 != 0)],
            "some are in both" => [.. largest, .. other],
            _ => all,
        };
        using QuantizedGraph first = await BuildAsync(Rows(values, largest), s_options);
        using QuantizedGraph second = await BuildAsync(Rows(values, other), s_options);
        ContiguousVectors source = Rows(values, left);
        MergedLinks links = Links(source, s_options, first, second);
        Assert.Equal(left.Distinct().Count(), links.Rows);
        Assert.Equal(takenOver, links.ChooseReusedLists().Count(taken => taken));

        ReadOnlyMemory<byte> bytes = await MergeAsync(links);
        Assert.Equal(bytes.ToArray(), (await MergeAsync(links, workers: 3)).ToArray());
        using QuantizedGraph merged = QuantizedGraph.Open(bytes, source), anew = await BuildAsync(source, s_options);
        Assert.Equal(links.Rows, ReachedFromFirst(merged));
        Assert.InRange(Recall(merged), Recall(anew) - 0.01, 1);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Links_to_deleted_rows_are_replaced()
    {
        float[] values = Data.Uniform(1, 4000, Dimension);
        using QuantizedGraph before = await BuildAsync(Rows(values, Enumerable.Range(0, 4000)), s_options);
        ContiguousVectors source = Rows(values, Enumerable.Range(0, 2000).Select(row => 2 * row));
        using QuantizedGraph repaired = QuantizedGraph.Open(await MergeAsync(Links(source, s_options, before)), source);
        using QuantizedGraph rebuilt = await BuildAsync(source, s_options);
        Assert.InRange(Recall(repaired), Recall(rebuilt) - 0.015, 1);
        Assert.InRange(Enumerable.Range(0, 2000).Average(row => Neighbors(repaired, row).Length), 31, 32);
    }

    /// <summary>Half of the rows are never replaced, so their lists are repaired in every generation.</summary>
    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Recall_does_not_decay_over_fifty_generations()
    {
        int rows = Environment.GetEnvironmentVariable("MINIMILVUS_LONG") == "1" ? 12_000 : 2000;
        var (random, values, live) = (new Random(1), Data.Uniform(1, 16 * rows, Dimension), Enumerable.Range(0, rows).ToList());
        QuantizedGraph graph = await BuildAsync(Rows(values, live), s_options);
        for (int generation = 0, next = rows; generation < 50; generation++)
        {
            int deleted = live.RemoveAll(row => row >= rows / 2 && random.Next(2) == 0);
            live.AddRange(Enumerable.Range(next, deleted));
            next += deleted;
            using QuantizedGraph input = graph;
            MergedLinks links = Links(Rows(values, live), s_options, input);
            Assert.InRange(links.ChooseReusedLists().Count(isReused => isReused), 0.99 * (rows - deleted), rows - deleted);
            graph = QuantizedGraph.Open(await MergeAsync(links), links.Source);
        }

        using QuantizedGraph repaired = graph, rebuilt = await BuildAsync(graph.Source, s_options);
        Assert.Equal(rows, ReachedFromFirst(repaired));
        Assert.InRange(Recall(repaired), Recall(rebuilt) - 0.01, 1);
    }

    /// <summary>As when the same documents are written into each: a row's old neighbors may all lie far from its new ones.</summary>
    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Inputs_that_go_through_the_same_subjects_one_by_one_are_joined_in_each()
    {
        const int Subjects = 150, RowsEach = 20, Rows = 3 * Subjects * RowsEach;
        float[] centres = Data.Uniform(3, Subjects, Dimension);
        float[] values = Around(Data.Uniform(1, Rows, Dimension), RowsEach), queries = Around(Data.Uniform(2, 300, Dimension), 1);
        ContiguousVectors source = Data.Flat(MetricType.L2, Dimension, values);
        using QuantizedGraph merged = await Merging.BuildAsync(source, s_options), anew = await BuildAsync(source, s_options);
        var (search, stats) = (new IndexSearch(10, 24) { Path = SearchPath.Walk }, default(SearchStats));
        Assert.InRange(Data.Recall(merged, queries, search, ref stats), Data.Recall(anew, queries, search, ref stats) - 0.01, 1);

        float[] Around(float[] noise, int rowsEach) =>
            [.. noise.Select((value, i) => (value / 4) + centres[(i / Dimension / rowsEach % Subjects * Dimension) + (i % Dimension)])];
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task The_first_row_reaches_all_where_it_lies_far_from_the_largest_input()
    {
        float[] values = Data.Uniform(1, 900, Dimension);
        for (int i = 0; i < 300 * Dimension; i++) values[i] += 5;
        using QuantizedGraph largest = await BuildAsync(Rows(values, Enumerable.Range(300, 600)), s_options);
        ContiguousVectors source = Rows(values, Enumerable.Range(0, 900));
        using QuantizedGraph merged = QuantizedGraph.Open(await MergeAsync(Links(source, s_options, largest)), source);
        Assert.Contains(300, Neighbors(merged, 0));
        Assert.Equal(900, ReachedFromFirst(merged));
    }

    [Fact]
    public async Task Rows_whose_neighbors_were_deleted_are_linked_again()
    {
        float[] values = Data.Uniform(1, 2000, Dimension);
        for (int i = 1800 * Dimension; i < values.Length; i++) values[i] += 2;
        using QuantizedGraph before = await BuildAsync(Rows(values, Enumerable.Range(0, 2000)), s_options);
        ContiguousVectors source = Rows(values, Enumerable.Range(0, 1800).Concat([1900, 1950, 1999]));
        MergedLinks links = Links(source, s_options, before);
        bool[] isTaken = links.ChooseReusedLists();
        Assert.InRange(isTaken.Count(taken => taken), 1790, 1800);
        Assert.DoesNotContain(true, isTaken[1800..]);
        using QuantizedGraph merged = QuantizedGraph.Open(await MergeAsync(links), source);
        Assert.Equal([1800, 1801], Neighbors(merged, 1802).Where(row => row >= 1800).Order());
    }

    [Fact]
    public async Task A_graph_that_was_growing_gives_the_rows_that_it_had_linked()
    {
        float[] values = Data.Uniform(1, 600, Dimension);
        ContiguousVectors input = Rows(values, Enumerable.Range(200, 400)), source = Rows(values, Enumerable.Range(0, 600));
        var growing = GrowingIndex.Create(input, s_options);
        growing.AddUpTo(300, rowsPerYield: 64, default);
        var written = new ArrayBufferWriter<byte>();
        growing.WriteTo(written);
        var links = new MergedLinks(source, s_options);
        Assert.Equal(300, links.Add(LinkedRows.Read(written.WrittenSpan, input, s_options), input));
        using QuantizedGraph merged = QuantizedGraph.Open(await MergeAsync(links), source);
        Assert.Equal(600, ReachedFromFirst(merged));
    }

    [Fact]
    public async Task Links_of_other_rows_or_of_other_parameters_are_not_taken()
    {
        float[] values = Data.Uniform(1, 300, Dimension);
        IEnumerable<int> all = Enumerable.Range(0, 300);
        using QuantizedGraph graph = await BuildAsync(Rows(values, all.Take(200)), s_options);
        Assert.Equal(200, Links(Rows(values, all), s_options, graph).Rows);
        Assert.Equal(0, Links(Rows(values, all), s_options with { M = 32 }, graph).Rows);
        Assert.Equal(0, Links(Rows(values, all), s_options with { EfConstruction = 300 }, graph).Rows);
        Assert.Equal(0, Links(Rows(values, all, MetricType.IP), s_options, graph).Rows);
        Assert.Equal(0, Links(Rows(values, all.Skip(200)), s_options, graph).Rows);
        graph.Dispose();
        Assert.Throws<ObjectDisposedException>(() => Links(Rows(values, all), s_options, graph));
    }

    private static ContiguousVectors Rows(float[] values, IEnumerable<int> rows, MetricType metric = MetricType.L2) =>
        Data.Flat(metric, Dimension, [.. rows.SelectMany(row => values[(row * Dimension)..((row + 1) * Dimension)])]);

    private static MergedLinks Links(VectorSource source, HnswOptions options, params QuantizedGraph[] inputs)
    {
        var links = new MergedLinks(source, options);
        foreach (QuantizedGraph input in inputs) links.Add(input);
        return links;
    }

    private static double Recall(QuantizedGraph graph)
    {
        var stats = default(SearchStats);
        return Data.Recall(graph, Data.Uniform(2, 200, Dimension), new IndexSearch(10, 24) { Path = SearchPath.Walk }, ref stats);
    }

    private static unsafe int[] Neighbors(QuantizedGraph graph, int row) =>
        [.. new ReadOnlySpan<int>(graph.Records.Links(row), graph.Records.Slots).ToArray().Where(other => other >= 0)];

    private static int ReachedFromFirst(QuantizedGraph graph)
    {
        HashSet<int> reached = [0];
        var open = new Stack<int>(reached);
        while (open.TryPop(out int row))
        {
            int[] neighbors = Neighbors(graph, row);
            Assert.Distinct(neighbors);
            foreach (int neighbor in neighbors.Where(reached.Add)) open.Push(neighbor);
        }

        return reached.Count;
    }

    private static async Task<ReadOnlyMemory<byte>> MergeAsync(MergedLinks links, int workers = 1) =>
        (await QuantizedGraphBuilder.MergeAsync(links, new Threads(), workers, default))!.Value;

    private static async Task<QuantizedGraph> BuildAsync(VectorSource source, HnswOptions options) =>
        QuantizedGraph.Open((await QuantizedGraphBuilder.BuildAsync(source, options, null, new Threads(), 1, default))!.Value, source);
}
