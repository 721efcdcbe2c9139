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

    // The L2 query limit, in steps: keeps the sum of 32768 squares within 32 bits.
    private const int L2QueryMax = 230;

    // The IP and cosine query limit: keeps the sum of 32768 products within 31 bits.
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
        float widest = 0;
        for (int i = 0; i < dimension; i++)
        {
            if (low[i] > high[i]) continue;
            midpoints[i] = (low[i] / 2) + (high[i] / 2);
            widest = Math.Max(widest, Math.Min(float.MaxValue, (high[i] / 2) - (low[i] / 2)));
        }

        (float[] typical, float width) = TypicalRange(source, rows);
        return width > 0 && widest > OutlierFactor * width
            ? new Int8Code(source.Space.Metric, typical, RangeMargin * width / CodeMax)
            : new Int8Code(source.Space.Metric, midpoints, widest / CodeMax);
    }

    /// <summary>Returns the midpoints and half the widest range of a trimmed sample.</summary>
    private static (float[] Midpoints, float Width) TypicalRange(VectorSource source, int rows)
    {
        const int sampled = 1000, trimmed = 2; // Trim few at each end: a small, distant cluster is not an outlier.
        int dimension = source.Space.Dimension, count = Math.Min(rows, sampled);
        float[] midpoints = new float[dimension], vector = new float[dimension];
        if (count < sampled) return (midpoints, 0);
        var values = new float[dimension][];
        for (int i = 0; i < dimension; i++) values[i] = new float[count];
        for (int n = 0; n < count; n++)
        {
            source.Space.Prepare(source.Row((int)((long)n * rows / count)), vector);
            for (int i = 0; i < dimension; i++) values[i][n] = float.IsFinite(vector[i]) ? vector[i] : 0;
        }

        float width = 0;
        for (int i = 0; i < dimension; i++)
        {
            Array.Sort(values[i]);
            float low = values[i][trimmed], high = values[i][^(trimmed + 1)];
            midpoints[i] = (low / 2) + (high / 2);
            width = Math.Max(width, (high / 2) - (low / 2));
        }

        return (midpoints, width);
    }

    /// <summary>Quantizes a vector and zeroes the padding.</summary>
    public void Encode(ReadOnlySpan<float> vector, Span<sbyte> code)
    {
        float norm = Metric == MetricType.Cosine ? InnerProduct.InverseNorm(vector) : 1;
        code.Clear();
        for (int i = 0; i < vector.Length; i++) code[i] = (sbyte)Quantize((vector[i] * norm) - Midpoints[i], Scale, CodeMax);
    }

    /// <summary>
    /// Quantizes a query so that distance = <c>Base + Factor · integer sum</c>. L2 uses the rows' scale. Other metrics use a finer,
    /// per-query scale, and the midpoints contribute a constant.
    /// </summary>
    public (float Base, float Factor) Prepare(ReadOnlySpan<float> prepared, Span<short> query)
    {
        query.Clear();
        if (Metric == MetricType.L2)
        {
            for (int i = 0; i < prepared.Length; i++) query[i] = (short)Quantize(prepared[i] - Midpoints[i], Scale, L2QueryMax);
            return (0, Scale * Scale);
        }

        float largest = 0, midpoints = 0;
        for (int i = 0; i < prepared.Length; i++)
        {
            if (float.IsFinite(prepared[i])) largest = Math.Max(largest, Math.Abs(prepared[i]));
            midpoints += prepared[i] * Midpoints[i];
        }

        float step = largest / ProductQueryMax;
        for (int i = 0; i < prepared.Length; i++) query[i] = (short)Quantize(prepared[i], step, ProductQueryMax);
        return (-midpoints, -step * Scale);
    }

    private static int Quantize(float value, float step, int max)
    {
        if (!(step > 0) || float.IsNaN(value)) return 0;
        return (int)Math.Clamp(MathF.Round(value / step), -max, max);
    }
}
