using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Quantized.Kernels;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Scan;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Tests;

[Trait("Speed", "Slow")]
public sealed class SignScanTests
{
    private const int Rows = (2 * SignBlock.Rows) + 77, K = 10, Queries = 20;
    private static readonly MetricType[] s_metrics = [MetricType.L2, MetricType.IP, MetricType.Cosine];

    [Theory]
    [InlineData("uniform", 1), InlineData("uniform", 7), InlineData("uniform", 100), InlineData("uniform", 3072)]
    [InlineData("offset", 100), InlineData("uneven dimensions", 100), InlineData("uneven rows", 100), InlineData("drift", 100)]
    [InlineData("signs", 64), InlineData("near copies", 100), InlineData("equal", 100), InlineData("sparse", 100)]
    [InlineData("tiny", 100), InlineData("huge", 100), InlineData("one huge row", 100), InlineData("zeros", 100)]
    public void Recall_stays_high_on_hard_data_and_distances_are_exact(string kind, int dimension)
    {
        float[] values = Generate(kind, dimension, Rows + Queries);
        float[] queries = values[(Rows * dimension)..];
        BitSet most = new(Rows, value: true), few = new(Rows - 500);
        for (int row = 0; row < Rows; row += 5) most[row] = false;
        for (int row = 3; row < few.Length; row += 23) few[row] = true;
        foreach (MetricType metric in s_metrics)
        {
            BatchedVectors source = Data.Batches(metric, dimension, values[..(Rows * dimension)]);
            foreach (BitSet? allowed in new[] { null, most, few })
            {
                TopKHeap[] exact = Heaps(), found = Heaps();
                ExactScan.ScanBatch(source, 50, Rows - 60, queries, allowed, exact, keyBase: 7);
                SignScan.ScanBatch(source, 50, Rows - 60, queries, allowed, found, keyBase: 7, ef: 64, InstructionSets.Chosen);
                int hits = exact.Zip(found, (a, b) => a.DrainSorted().Intersect(b.DrainSorted()).Count()).Sum();
                Assert.True(hits >= 0.98 * K * Queries, $"{metric}: {hits} of {K * Queries}");
            }
        }
    }

    [Theory, InlineData("uniform"), InlineData("offset")]
    public void Most_rows_are_pruned_with_every_instruction_set(string kind)
    {
        const int dimension = 128, rows = 16 * SignBlock.Rows;
        float[] values = Generate(kind, dimension, rows + Queries), queries = values[(rows * dimension)..];
        foreach (MetricType metric in s_metrics)
        {
            var source = new ContiguousVectors(new(metric, dimension), values.AsMemory(0, rows * dimension));
            TopKHeap[] exact = Heaps();
            ExactScan.ScanBatch(source, 0, rows, queries, null, exact);
            Neighbor[] nearest = [.. exact.Select(heap => heap.DrainSorted()[0])];
            foreach (InstructionSet kernels in InstructionSets.Available)
            {
                TopKHeap[] found = Heaps();
                Assert.InRange(SignScan.ScanBatch(source, 0, rows, queries, null, found, 0, ef: K, kernels) / Queries, K, rows / 5);
                Assert.Equal(nearest, found.Select(heap => heap.DrainSorted()[0]));
            }
        }
    }

    [Fact]
    public void Codes_cover_only_complete_blocks_of_unindexed_rows()
    {
        BatchedVectors source = Data.Batches(MetricType.L2, 384, Data.Uniform(1, Rows, 384));
        source.EncodeFrom(0, default);
        Assert.Equal(57, source.CodeBytes / source.Signs.CountIn(0, Rows));
        source.EncodeFrom(SignBlock.Rows + 1, default);
        Assert.Equal((0, SignBlock.Rows), (source.Signs.CountIn(0, SignBlock.Rows), source.Signs.CountIn(0, Rows)));
        source.EncodeFrom(0, default); // The graph is being rebuilt.
        Assert.Equal(2 * SignBlock.Rows, source.Signs.CountIn(0, Rows));
    }

    private static TopKHeap[] Heaps() => [.. Enumerable.Range(0, Queries).Select(_ => new TopKHeap(K))];

    private static float[] Generate(string kind, int dimension, int rows)
    {
        float[] noise = Data.Uniform(dimension, rows, dimension);
        Func<float, int, int, float> valueOf = kind switch
        {
            "offset" => (x, _, _) => 10 + x,
            "uneven dimensions" => (x, _, i) => i == 0 ? 1000 * x : x,
            "uneven rows" => (x, row, _) => x * (1 << (row % 11)),
            "drift" => (x, row, _) => x + (row / 100f),
            "signs" => (_, row, i) => MathF.CopySign(1, noise[(row % 300 * dimension) + i]),
            "near copies" => (x, row, i) => noise[(row % 30 * dimension) + i] + (x / 100),
            "equal" => (_, _, i) => noise[i],
            "sparse" => (x, _, _) => x > 0.9f ? x : 0,
            "tiny" => (x, _, _) => x * 1e-20f,
            "huge" => (x, _, _) => x * 1e18f,
            "one huge row" => (x, row, _) => row == 1101 ? x * 1e30f : x,
            "zeros" => (x, row, _) => row % 3 == 0 ? 0 : x,
            _ => (x, _, _) => x,
        };
        return [.. noise.Select((x, at) => valueOf(x, at / dimension, at % dimension))];
    }
}
