using System.Numerics;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Quantized;
using MiniMilvus.Index.Quantized.Building;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Tests;

/// <summary>As the index of a merged segment goes on from that of its oldest input.</summary>
public sealed class SealedLinksTests
{
    private const int Dimension = 64;
    private static readonly HnswOptions s_options = new() { EfConstruction = 80, Seed = 11 };

    [Theory, InlineData(MetricType.L2, 16), InlineData(MetricType.IP, 16), InlineData(MetricType.Cosine, 32)]
    public async Task A_graph_that_went_on_three_times_finds_as_much_as_a_new_one(MetricType metric, int m)
    {
        float[] values = Data.Uniform(1, 4000, Dimension), queries = Data.Uniform(2, 200, Dimension);
        HnswOptions options = s_options with { M = m };
        QuantizedGraph graph = await BuildAsync(Data.Flat(metric, Dimension, values[..(500 * Dimension)]), options, null);
        foreach (int rows in (int[])[1500, 3000, 4000])
        {
            ContiguousVectors source = Data.Flat(metric, Dimension, values[..(rows * Dimension)]);
            using QuantizedGraph before = graph;
            LinkedRows? links = SealedLinks.Take(before, source, options);
            Assert.Equal(before.Count, links?.Rows);
            graph = await BuildAsync(source, options, links);
        }

        using QuantizedGraph continued = graph, anew = await BuildAsync(graph.Source, options, null);
        Assert.InRange(Recall(continued), Recall(anew) - 0.02, 1);

        double Recall(QuantizedGraph of)
        {
            var stats = default(SearchStats);
            return Data.Recall(of, queries, new IndexSearch(10, 32) { Path = SearchPath.Walk }, ref stats);
        }
    }

    [Theory, InlineData("clusters"), InlineData("copies"), InlineData("one in the middle")]
    public async Task Each_linked_row_but_the_first_is_kept_by_one_earlier_row(string kind)
    {
        const int rows = 1500;
        float[] values = kind == "clusters" ? Data.Clustered(1, rows, Dimension) : Data.Uniform(1, rows, Dimension);
        int[] copies = kind == "copies" ? [.. Enumerable.Range(1, rows / 10).Select(i => i * 7)] : [];
        foreach (int copy in copies) values.AsSpan((copy - 3) * Dimension, Dimension).CopyTo(values.AsSpan(copy * Dimension));
        // It is the nearest of nearly all.
        for (int i = 0; kind == "one in the middle" && i < Dimension; i++)
            values[i] = values.Where((_, at) => at % Dimension == i).Average();
        ContiguousVectors source = Data.Flat(MetricType.L2, Dimension, values);
        using QuantizedGraph graph = await BuildAsync(source, s_options, null);
        LinkedRows links = SealedLinks.Take(graph, source, s_options)!;
        var kept = Enumerable.Range(0, rows).SelectMany(row => Enumerable.Range(0, links.Slots)
            .Where(slot => ((links.Kept[row] >> slot) & 1) == 1).Select(slot => (Parent: row, Child: links.Of(row)[slot]))).ToList();
        Assert.Equal(Enumerable.Range(1, rows - 1).Except(copies), kept.Select(k => k.Child).Order());
        Assert.All(kept, k => Assert.InRange(k.Parent, 0, k.Child - 1));
        Assert.All(links.Kept, slots => Assert.InRange(BitOperations.PopCount(slots), 0, links.Slots - 1));
    }

    [Fact]
    public async Task Links_of_other_rows_or_of_other_parameters_are_not_taken()
    {
        float[] values = Data.Uniform(1, 300, Dimension);
        ContiguousVectors all = Data.Flat(MetricType.L2, Dimension, values);
        using QuantizedGraph graph = await BuildAsync(Data.Flat(MetricType.L2, Dimension, values[..(200 * Dimension)]), s_options, null);
        Assert.NotNull(SealedLinks.Take(graph, all, s_options));
        Assert.Null(SealedLinks.Take(graph, all, s_options with { M = 32 }));
        Assert.Null(SealedLinks.Take(graph, all, s_options with { EfConstruction = 200 }));
        Assert.Null(SealedLinks.Take(graph, Data.Flat(MetricType.IP, Dimension, values), s_options));
        Assert.Null(SealedLinks.Take(graph, Data.Flat(MetricType.L2, Dimension, values[..(199 * Dimension)]), s_options));
        float[] withoutOne = [.. values[..(199 * Dimension)], .. values[(200 * Dimension)..]];
        Assert.Null(SealedLinks.Take(graph, Data.Flat(MetricType.L2, Dimension, withoutOne), s_options));
        graph.Dispose();
        Assert.Throws<ObjectDisposedException>(() => SealedLinks.Take(graph, all, s_options));
    }

    private static async Task<QuantizedGraph> BuildAsync(VectorSource source, HnswOptions options, LinkedRows? begun) =>
        QuantizedGraph.Open((await QuantizedGraphBuilder.BuildAsync(source, options, begun, new Threads(), 1, default))!.Value, source);
}
