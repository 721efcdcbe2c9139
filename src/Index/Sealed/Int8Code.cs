using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Sealed;

/// <summary>
/// Scalar quantization (Milvus: SQ8): value ≈ midpoint of its dimension + scale · code. All dimensions share one scale, so a distance is an
/// integer sum, identical at any SIMD width. For cosine, vectors are normalized first.
/// </summary>
internal sealed class Int8Code
{
    private const int CodeMax = 127;

    // If the full range exceeds OutlierFactor times the typical range, quantize only RangeMargin times the typical range.
    private const float OutlierFactor = 16;
    private const float RangeMargin = 4;

    // The largest magnitude of a quantized query value for L2. It keeps a sum of 32768 squared differences within 32 bits.
    private const int L2QueryMax = 230;

    // The largest magnitude of a quantized query value for IP and cosine. It keeps a sum of 32768 products within 31 bits.
    private const int ProductQueryMax = 500;

    public Int8Code(MetricType metric, float[] midpoints, float scale)
    {
        Metric = metric;
        Midpoints = midpoints;
        Scale = scale;
    }

    public MetricType Metric { get; }

    public float[] Midpoints { get; }

    public float Scale { get; }

    /// <summary>
    /// Fits each dimension's range, ignoring non-finite values. Extreme outliers are clamped to preserve resolution for the other rows;
    /// reranking corrects their distances.
    /// </summary>
    public static Int8Code Train(VectorSource source, int rows)
    {
        int dimension = source.Space.Dimension;
        float[] low = new float[dimension], high = new float[dimension], vector = new float[dimension];
        Array.Fill(low, float.PositiveInfinity);
        Array.Fill(high, float.NegativeInfinity);
        for (int row = 0; row < rows; row++)
        {
            source.Space.Prepare(source.Row(row), vector);
            for (int i = 0; i < dimension; i++)
            {
                if (!float.IsFinite(vector[i])) continue;
                low[i] = Math.Min(low[i], vector[i]);
                high[i] = Math.Max(high[i], vector[i]);
            }
        }

        var midpoints = new float[dimension];
        float halfRangeMax = 0;
        for (int i = 0; i < dimension; i++)
        {
            if (low[i] > high[i]) continue;
            midpoints[i] = (low[i] / 2) + (high[i] / 2);
            halfRangeMax = Math.Max(halfRangeMax, Math.Min(float.MaxValue, (high[i] / 2) - (low[i] / 2)));
        }

        (float[] typicalMidpoints, float halfRange) = TypicalRange(source, rows);
        return halfRange > 0 && halfRangeMax > OutlierFactor * halfRange
            ? new Int8Code(source.Space.Metric, typicalMidpoints, RangeMargin * halfRange / CodeMax)
            : new Int8Code(source.Space.Metric, midpoints, halfRangeMax / CodeMax);
    }

    /// <summary>
    /// Estimates each dimension's value range from a sample, ignoring the most extreme values. Returns the ranges' midpoints and half the
    /// width of the widest range, or zeros if there are too few rows.
    /// </summary>
    private static (float[] Midpoints, float HalfRange) TypicalRange(VectorSource source, int rows)
    {
        const int sampleSize = 1000, trimmed = 2; // Trim only a few values, so that a small, distant cluster stays in range.
        int dimension = source.Space.Dimension, count = Math.Min(rows, sampleSize);
        float[] midpoints = new float[dimension], vector = new float[dimension];
        if (count < sampleSize) return (midpoints, 0);
        var values = new float[dimension][];
        for (int i = 0; i < dimension; i++) values[i] = new float[count];
        for (int n = 0; n < count; n++)
        {
            source.Space.Prepare(source.Row((int)((long)n * rows / count)), vector);
            for (int i = 0; i < dimension; i++) values[i][n] = float.IsFinite(vector[i]) ? vector[i] : 0;
        }

        float halfRange = 0;
        for (int i = 0; i < dimension; i++)
        {
            Array.Sort(values[i]);
            float low = values[i][trimmed], high = values[i][^(trimmed + 1)];
            midpoints[i] = (low / 2) + (high / 2);
            halfRange = Math.Max(halfRange, (high / 2) - (low / 2));
        }

        return (midpoints, halfRange);
    }

    /// <summary>Quantizes a vector and zeroes the padding.</summary>
    public void Encode(ReadOnlySpan<float> vector, Span<sbyte> code)
    {
        float inverseNorm = Metric == MetricType.Cosine ? InnerProduct.InverseNorm(vector) : 1;
        code.Clear();
        for (int i = 0; i < vector.Length; i++) code[i] = (sbyte)Quantize((vector[i] * inverseNorm) - Midpoints[i], Scale, CodeMax);
    }

    /// <summary>
    /// Quantizes a query and returns the constants in distance ≈ <c>Base + Factor · sum</c>. For L2, the sum is over the squared
    /// differences of the codes, so the query uses the rows' scale. For other metrics, the sum is the codes' dot product, the query gets
    /// its own finer scale, and Base accounts for the midpoints.
    /// </summary>
    public (float Base, float Factor) Prepare(ReadOnlySpan<float> prepared, Span<short> query)
    {
        query.Clear();
        if (Metric == MetricType.L2)
        {
            for (int i = 0; i < prepared.Length; i++) query[i] = (short)Quantize(prepared[i] - Midpoints[i], Scale, L2QueryMax);
            return (0, Scale * Scale);
        }

        float largest = 0, midpointProduct = 0;
        for (int i = 0; i < prepared.Length; i++)
        {
            if (float.IsFinite(prepared[i])) largest = Math.Max(largest, Math.Abs(prepared[i]));
            midpointProduct += prepared[i] * Midpoints[i];
        }

        float step = largest / ProductQueryMax;
        for (int i = 0; i < prepared.Length; i++) query[i] = (short)Quantize(prepared[i], step, ProductQueryMax);
        return (-midpointProduct, -step * Scale);
    }

    private static int Quantize(float value, float step, int max)
    {
        if (!(step > 0) || float.IsNaN(value)) return 0;
        return (int)Math.Clamp(MathF.Round(value / step), -max, max);
    }
}
