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

    // In multiples of the typical range: the outlier threshold, and the margin for unsampled values.
    private const float FarOutside = 16;
    private const float MarginOfUsual = 4;

    // The L2 query limit, in steps: keeps the sum of 32768 squares within 32 bits.
    private const int QueryMax = 230;

    // The IP and cosine query limit: keeps the sum of 32768 products within 31 bits.
    private const int FineMax = 500;

    public Int8Code(MetricType metric, float[] middles, float scale)
    {
        Metric = metric;
        Middles = middles;
        Scale = scale;
    }

    public MetricType Metric { get; }

    public float[] Middles { get; }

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

        var middles = new float[dimension];
        float widest = 0;
        for (int i = 0; i < dimension; i++)
        {
            if (low[i] > high[i]) continue;
            middles[i] = (low[i] / 2) + (high[i] / 2);
            widest = Math.Max(widest, Math.Min(float.MaxValue, (high[i] / 2) - (low[i] / 2)));
        }

        (float[] usual, float width) = UsualRange(source, rows);
        return width > 0 && widest > FarOutside * width
            ? new Int8Code(source.Space.Metric, usual, MarginOfUsual * width / CodeMax)
            : new Int8Code(source.Space.Metric, middles, widest / CodeMax);
    }

    /// <summary>Returns the midpoints and half the widest range of a trimmed sample.</summary>
    private static (float[] Middles, float Width) UsualRange(VectorSource source, int rows)
    {
        const int sampled = 1000, leftOut = 2; // Trim few at each end: a small, distant cluster is not an outlier.
        int dimension = source.Space.Dimension, count = Math.Min(rows, sampled);
        float[] middles = new float[dimension], vector = new float[dimension];
        if (count < sampled) return (middles, 0);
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
            float low = values[i][leftOut], high = values[i][^(leftOut + 1)];
            middles[i] = (low / 2) + (high / 2);
            width = Math.Max(width, (high / 2) - (low / 2));
        }

        return (middles, width);
    }

    /// <summary>Quantizes a vector and zeroes the padding.</summary>
    public void Encode(ReadOnlySpan<float> vector, Span<sbyte> code)
    {
        float norm = Metric == MetricType.Cosine ? InnerProduct.InverseNorm(vector) : 1;
        code.Clear();
        for (int i = 0; i < vector.Length; i++) code[i] = (sbyte)Steps((vector[i] * norm) - Middles[i], Scale, CodeMax);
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
            for (int i = 0; i < prepared.Length; i++) query[i] = (short)Steps(prepared[i] - Middles[i], Scale, QueryMax);
            return (0, Scale * Scale);
        }

        float largest = 0, middles = 0;
        for (int i = 0; i < prepared.Length; i++)
        {
            if (float.IsFinite(prepared[i])) largest = Math.Max(largest, Math.Abs(prepared[i]));
            middles += prepared[i] * Middles[i];
        }

        float step = largest / FineMax;
        for (int i = 0; i < prepared.Length; i++) query[i] = (short)Steps(prepared[i], step, FineMax);
        return (-middles, -step * Scale);
    }

    private static int Steps(float value, float step, int max)
    {
        if (!(step > 0) || float.IsNaN(value)) return 0;
        return (int)Math.Clamp(MathF.Round(value / step), -max, max);
    }
}
