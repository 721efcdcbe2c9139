using System.Numerics.Tensors;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Quantized.Building;

/// <summary>The quantizer's training statistics.</summary>
/// <param name="Centroid">The sample mean, excluding unusually long vectors. For COSINE, the mean of normalized vectors.</param>
/// <param name="Spread">The sample's mean squared distance to the centroid.</param>
/// <param name="Length">The median norm, ignoring near-zero vectors.</param>
/// <param name="SquaredLengthMax">The largest squared norm of any row; infinity if a row's squared norm is not finite.</param>
/// <param name="Shift">See <see cref="Origin"/>. It is 0 for L2 and COSINE.</param>
internal sealed record RowStatistics(float[] Centroid, float Spread, float Length, float SquaredLengthMax, float Shift = 0)
{
    private const int SampledRowsMax = 16_384;

    // A vector counts as zero below this fraction of the 90th-percentile squared norm.
    private const float ZeroThreshold = 1e-4f;

    // A vector is an outlier above this multiple of the median squared norm.
    private const float OutlierThreshold = 16;

    // The quantizer stays valid while the squared distance that the centroid has moved is at most this fraction of Spread.
    private const float DriftMax = 1 / 16f;

    /// <summary>
    /// The point from which norms are measured. Moving all rows by one vector does not change their ranking by inner product, but a graph
    /// needs rows of similar norms: otherwise every row links to the few longest ones.
    /// </summary>
    public float[] Origin { get; } = [.. Centroid.Select(value => value * Shift)];

    /// <param name="rows">The number of leading rows to use.</param>
    public static RowStatistics Of(VectorSource source, int rows, CooperativeYield yielder = default)
    {
        float squaredNormMax = SquaredLengthMaxOf(source, 0, rows, null, yielder);
        if (!float.IsFinite(squaredNormMax)) return new RowStatistics([], 0, 0, float.PositiveInfinity);
        int dimension = source.Space.Dimension, step = Math.Max(1, rows / SampledRowsMax);
        bool isCosine = source.Space.Metric == MetricType.Cosine;
        (int Row, float Square)[] sampled =
        [
            .. Enumerable.Range(0, (rows + step - 1) / step)
                .Select(i => (i * step, InnerProduct.Compute(source.Row(i * step), source.Row(i * step)))),
        ];
        if (sampled.Any(s => !source.IsAbsent(s.Row))) sampled = [.. sampled.Where(s => !source.IsAbsent(s.Row))];
        float[] squares = [.. sampled.Select(s => s.Square).Order()];
        // Exclude near-zero vectors from the median, because applications use them as placeholders.
        squares = [.. squares.SkipWhile(s => s <= squares[squares.Length * 9 / 10] * ZeroThreshold)];
        float median = squares.Length == 0 ? 0 : squares[squares.Length / 2];
        var sums = new double[dimension];
        (int counted, double total) = (0, 0);
        foreach ((int row, float squaredNorm) in sampled)
        {
            if (!isCosine && squaredNorm > OutlierThreshold * median) continue;
            float factor = isCosine ? source.InverseNorms[row] : 1;
            ReadOnlySpan<float> vector = source.Row(row);
            for (int i = 0; i < dimension; i++) sums[i] += vector[i] * factor;
            total += isCosine ? 1 : squaredNorm;
            counted++;
        }

        float[] centroid = [.. sums.Select(s => (float)(s / counted))];
        float spread = (float)Math.Max(0, (total / counted) - InnerProduct.Compute(centroid, centroid));
        var statistics = new RowStatistics(centroid, spread, isCosine ? 1 : MathF.Sqrt(median), isCosine ? 1 : squaredNormMax);
        if (source.Space.Metric != MetricType.IP || ChooseShift(source, sampled, centroid) is not (> 0 and var shift)) return statistics;
        statistics = new RowStatistics(centroid, spread, 0, 0, shift);
        median = sampled.Select(s => L2Squared.Compute(source.Row(s.Row), statistics.Origin)).Order().ElementAt(sampled.Length / 2);
        return statistics with { Length = MathF.Sqrt(median), SquaredLengthMax = SquaredLengthMaxOf(source, 0, rows, statistics, yielder) };
    }

    /// <summary>
    /// Finds the s that minimizes the variance of |x − s·c|² = |x|² − 2s x·c + constant, by linear regression. Returns 0 if that would not
    /// halve the variance.
    /// </summary>
    private static float ChooseShift(VectorSource source, (int Row, float Square)[] sampled, float[] centroid)
    {
        double[] squares = [.. sampled.Select(s => (double)s.Square)];
        double[] products = [.. sampled.Select(s => 2.0 * InnerProduct.Compute(source.Row(s.Row), centroid))];
        TensorPrimitives.Subtract(squares, squares.Average(), squares);
        TensorPrimitives.Subtract(products, products.Average(), products);
        double covariance = TensorPrimitives.Dot<double>(squares, products);
        double shift = Math.Clamp(covariance / TensorPrimitives.SumOfSquares<double>(products), 0, 1);
        return shift * covariance > TensorPrimitives.SumOfSquares<double>(squares) / 2 ? (float)shift : 0;
    }

    /// <summary>Whether the centroid has moved little enough to keep the quantizer.</summary>
    public bool IsValidFor(RowStatistics current) => L2Squared.Compute(Centroid, current.Centroid) <= DriftMax * current.Spread;

    /// <summary>The largest squared norm in a range of rows, or infinity if one of them is not finite.</summary>
    public static float SquaredLengthMaxOf(VectorSource source, int from, int end, RowStatistics? statistics, CooperativeYield yielder)
    {
        float[] origin = statistics?.Origin ?? new float[source.Space.Dimension];
        float squaredNormMax = 0;
        for (int row = from; row < end; row++)
        {
            float squaredNorm = source.IsAbsent(row) ? 0 : L2Squared.Compute(source.Row(row), origin);
            if (!float.IsFinite(squaredNorm)) return float.PositiveInfinity;
            squaredNormMax = Math.Max(squaredNormMax, squaredNorm);
            yielder.After(row);
        }

        return squaredNormMax;
    }
}
