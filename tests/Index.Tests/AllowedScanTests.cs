using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Quantized;
using MiniMilvus.Index.Quantized.Building;
using MiniMilvus.Index.Quantized.Kernels;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Scan;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Tests;

/// <summary>Searches among so few allowed rows of a graph of codes that all of them are measured, by their codes.</summary>
public sealed class AllowedScanTests
{
    private const int Rows = 4000, Queries = 40, K = 10;
    private readonly HnswScratchPool _pool = new();

    [Theory, MemberData(nameof(Kernels.All), MemberType = typeof(Kernels))]
    [Trait("Speed", "Slow")]
    public async Task The_answer_is_that_of_an_exact_scan(InstructionSet kernels)
    {
        foreach (MetricType metric in new[] { MetricType.L2, MetricType.IP, MetricType.Cosine })
        {
            foreach (int dimension in new[] { 33, 128 })
            {
                ContiguousVectors source = Data.Flat(metric, dimension, Data.Clustered(1, Rows, dimension));
                using QuantizedGraph graph = await BuildAsync(kernels, source);
                var random = new Random(5);
                var allowed = new BitSet(Rows - 3);
                for (int row = 0; row < allowed.Length; row++) allowed[row] = random.Next(10) == 0;
                (int same, int scans) = Compare(graph, source, Data.Clustered(2, Queries, dimension), allowed);
                Assert.Equal((Queries, 0), (same, scans));
            }
        }
    }

    /// <summary>More rows than the beam holds are as near as the last one: codes cannot choose among them.</summary>
    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Where_codes_do_not_tell_the_nearest_rows_whole_vectors_do()
    {
        float[] values = Data.Clustered(1, Rows, 64);
        for (int row = 0; row < Rows; row += 4) values.AsSpan(0, 64).CopyTo(values.AsSpan(row * 64));
        ContiguousVectors source = Data.Flat(MetricType.L2, 64, values);
        using QuantizedGraph graph = await BuildAsync(InstructionSets.Chosen, source);
        var allowed = new BitSet(Rows);
        for (int row = 0; row < Rows; row += 2) allowed[row] = true;
        (int same, int scans) = Compare(graph, source, [.. Enumerable.Repeat(values[..64], Queries).SelectMany(v => v)], allowed);
        Assert.Equal((Queries, Queries), (same, scans));
    }

    private (int Same, int ExactScans) Compare(QuantizedGraph graph, ContiguousVectors source, float[] queries, BitSet allowed)
    {
        int dimension = source.Space.Dimension, same = 0;
        var found = new Neighbor[K];
        var stats = default(SearchStats);
        for (int q = 0; q < Queries; q++)
        {
            ReadOnlySpan<float> query = queries.AsSpan(q * dimension, dimension);
            int count = graph.Search(query, new IndexSearch(K, 200) { Allowed = allowed }, _pool, found, ref stats);
            same += found.AsSpan(0, count).SequenceEqual(ExactScan.Search(source, query, K, allowed)) ? 1 : 0;
        }

        Assert.Equal(0, stats.Hops);
        return (same, stats.ExactScans);
    }

    private static async Task<QuantizedGraph> BuildAsync(InstructionSet kernels, ContiguousVectors source)
    {
        var options = new HnswOptions { M = 8, EfConstruction = 40 };
        ReadOnlyMemory<byte>? made = await QuantizedGraphBuilder.BuildAsync(kernels, source, options, null, new Threads(), 2, default);
        return QuantizedGraph.Open(kernels, made!.Value, source);
    }
}
