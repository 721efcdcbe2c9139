using System.Numerics;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Scan;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Tests;

public sealed class CodedScanTests
{
    public static TheoryData<MetricType, int> Spaces
    {
        get
        {
            var data = new TheoryData<MetricType, int>();
            foreach (MetricType metric in new[] { MetricType.L2, MetricType.IP, MetricType.Cosine })
                foreach (int dimension in new[] { 1, 7, 64, 100, 600 }) data.Add(metric, dimension);
            return data;
        }
    }

    [Theory, MemberData(nameof(Spaces))]
    public void With_codes_a_scan_finds_the_same_rows_at_the_same_distances(MetricType metric, int dimension)
    {
        int block = RowCodes.RowsFor(dimension), rows = (2 * block) + 77;
        foreach (float[] values in new[]
        {
            Data.Uniform(dimension, rows, dimension), Data.Clustered(dimension, rows, dimension), NearlyEqual(rows, dimension)
        })
        {
            BatchedVectors plain = Data.Batches(metric, dimension, values), coded = Data.Batches(metric, dimension, values);
            coded.EncodeFrom(0, CancellationToken.None);
            Assert.NotNull(coded.CodesOf(block));
            Assert.Null(coded.CodesOf(2 * block));
            var most = new BitSet(rows, value: true);
            for (int row = 0; row < rows; row += 5) most[row] = false;
            var few = new BitSet(rows);
            for (int row = 3; row < rows; row += 11) few[row] = true;
            for (int q = 0; q < 5; q++)
            {
                float[] query = q % 2 == 0 ? Data.Uniform(1000 + q, 1, dimension) : plain.Row(q * 31).ToArray();
                foreach (BitSet? allowed in new[] { null, most, few })
                {
                    Assert.Equal(ExactScan.Search(plain, query, 18, allowed), ExactScan.Search(coded, query, 18, allowed));
                    TopKHeap[] heaps = [new(9), new(9)];
                    float[] both = [.. query, .. Data.Uniform(q, 1, dimension)];
                    ExactScan.ScanBatch(plain, 50, rows - 100, both, allowed, heaps.AsSpan(0), keyBase: 7);
                    Neighbor[][] expected = [.. heaps.Select(h => h.DrainSorted())];
                    heaps = [new(9), new(9)];
                    ExactScan.ScanBatch(coded, 50, rows - 100, both, allowed, heaps.AsSpan(0), keyBase: 7);
                    Assert.Equal(expected, heaps.Select(h => h.DrainSorted()));
                }
            }
        }
    }

    [Theory, InlineData(MetricType.L2), InlineData(MetricType.IP), InlineData(MetricType.Cosine)]
    public void Codes_pass_over_nearly_all_rows_that_are_too_far(MetricType metric)
    {
        const int dimension = 128, rows = 4096;
        BatchedVectors chunk = Data.Batches(metric, dimension, Data.Uniform(1, rows, dimension));
        RowCodes codes = RowCodes.TryEncode(chunk, 0, rows)!;
        float[] query = Data.Uniform(2, 1, dimension), prepared = new float[dimension];
        chunk.Space.Prepare(query, prepared);
        float tenth = ExactScan.Search(chunk, query, 10)[^1].Distance;
        int near = 0;
        using (var coded = new CodedQuery(codes, prepared))
        {
            for (int row = 0; row < rows; row += 64) near += BitOperations.PopCount(coded.FindCandidates(row, tenth));
        }

        Assert.InRange(near, 10, 100);
    }

    [Fact]
    public void Rows_that_are_linked_lose_their_codes_and_what_is_no_number_gets_none()
    {
        const int dimension = 64;
        int block = RowCodes.RowsFor(dimension);
        float[] values = Data.Uniform(1, 3 * block, dimension);
        values[block * dimension] = float.NaN;
        BatchedVectors chunk = Data.Batches(MetricType.L2, dimension, values);
        chunk.EncodeFrom(0, CancellationToken.None);
        Assert.Null(chunk.CodesOf(block));
        long two = chunk.CodeBytes;
        chunk.EncodeFrom(block + 1, CancellationToken.None);
        Assert.Null(chunk.CodesOf(0));
        Assert.NotNull(chunk.CodesOf(2 * block));
        Assert.Equal(two / 2, chunk.CodeBytes);
    }

    /// <summary>
    /// One far row makes the steps of the codes large; the others differ by less than a step, so that their codes cannot tell them apart.
    /// </summary>
    private static float[] NearlyEqual(int rows, int dimension)
    {
        float[] values = Data.Uniform(5, rows, dimension);
        for (int i = dimension; i < values.Length; i++) values[i] = 0.5f + (0.001f * values[i]);
        return values;
    }
}
