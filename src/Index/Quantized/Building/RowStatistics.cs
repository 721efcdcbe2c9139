using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Quantized.Building;

/// <summary>The quantizer's training statistics.</summary>
/// <param name="Centroid">The sample mean, excluding unusually long vectors. For COSINE, the mean of normalized vectors.</param>
/// <param name="Spread">The sample's mean squared distance to the centroid.</param>
/// <param name="Length">The median norm, ignoring near-zero vectors.</param>
/// <param name="SquaredLengthMax">The maximum over all rows; infinite if any is not finite.</param>
internal sealed record RowStatistics(float[] Centroid, float Spread, float Length, float SquaredLengthMax)
{
    private const int SampledRowsMax = 16_384;

    // A vector counts as zero below this fraction of the 90th-percentile squared norm.
    private const float ZeroThreshold = 1e-4f;

    // A vector is an outlier above this multiple of the median squared norm.
    private const float OutlierThreshold = 16;

    // The tolerated squared shift of the centroid, relative to the spread.
    private const float DriftMax = 1 / 16f;

    /// <param name="rows">The number of leading rows to use.</param>
    public static RowStatistics Of(VectorSource source, int rows, CooperativeYield yielder = default)
    {
        float longest = SquaredLengthMaxOf(source, 0, rows, yielder);
        if (!float.IsFinite(longest)) return new RowStatistics([], 0, 0, float.PositiveInfinity);
        int dimension = source.Space.Dimension, step = Math.Max(1, rows / SampledRowsMax);
        bool isCosine = source.Space.Metric == MetricType.Cosine;
        (int Row, float Square)[] sampled =
        [
            .. Enumerable.Range(0, (rows + step - 1) / step)
                .Select(i => (i * step, InnerProduct.Compute(source.Row(i * step), source.Row(i * step)))),
        ];
        float[] squares = [.. sampled.Select(s => s.Square).Order()];
        // Missing vectors are stored as zeros.
        squares = [.. squares.SkipWhile(s => s <= squares[squares.Length * 9 / 10] * ZeroThreshold)];
        float median = squares.Length == 0 ? 0 : squares[squares.Length / 2];
        var sums = new double[dimension];
        (int counted, double total) = (0, 0);
        foreach ((int row, float square) in sampled)
        {
            if (!isCosine && square > OutlierThreshold * median) continue;
            float factor = isCosine ? source.InverseNorms[row] : 1;
            ReadOnlySpan<float> vector = source.Row(row);
            for (int i = 0; i < dimension; i++) sums[i] += vector[i] * factor;
            total += isCosine ? 1 : square;
            counted++;
        }

        float[] centroid = [.. sums.Select(s => (float)(s / counted))];
        float spread = (float)Math.Max(0, (total / counted) - InnerProduct.Compute(centroid, centroid));
        return new RowStatistics(centroid, spread, isCosine ? 1 : MathF.Sqrt(median), isCosine ? 1 : longest);
    }

    /// <summary>Whether the centroid has moved little enough to keep the quantizer.</summary>
    public bool IsValidFor(RowStatistics others) => L2Squared.Compute(Centroid, others.Centroid) <= DriftMax * others.Spread;

    /// <summary>Returns infinity if any row is not finite.</summary>
    public static float SquaredLengthMaxOf(VectorSource source, int from, int end, CooperativeYield yielder = default)
    {
        float longest = 0;
        for (int row = from; row < end; row++)
        {
            float square = InnerProduct.Compute(source.Row(row), source.Row(row));
            if (!float.IsFinite(square)) return float.PositiveInfinity;
            longest = Math.Max(longest, square);
            yielder.After(row);
        }

        return longest;
    }
}
