using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Quantized.Building;

namespace MiniMilvus.Index.Quantized;

/// <summary>
/// Quantizes vectors: subtracts the centroid, rotates, and rounds to int8 with a per-vector scale. The graph computes only L2 distances. To
/// rank by COSINE, vectors are normalized first. To rank by inner product (IP), a per-row weight is added to the squared distance
/// (<see cref="ProjectRow"/>).
/// </summary>
internal sealed unsafe class Int8Encoder(QuantizedLayout layout, ReadOnlySpan<float> centroid)
{
    private const int CodeMax = 127;
    private readonly float[] _centroid = centroid.ToArray();
    private readonly float[] _queryCentroid = [.. centroid.ToArray().Select(value => value * (1 - layout.Shift))];
    private readonly RandomRotation _rotation = new(layout.Padded, layout.Seed);

    /// <summary>
    /// Projects a row x and returns its weight: max − |x|², or 0 for L2. For a query q, |q−x|² + weight = |q|² + max − 2 q·x, so the
    /// smallest sum belongs to the largest inner product. For COSINE, the weight makes a zero vector rank as if its similarity were 0.
    /// </summary>
    public float ProjectRow(ReadOnlySpan<float> row, RowStatistics statistics, float* projected)
    {
        float factor = layout.Metric == MetricType.Cosine ? InnerProduct.InverseNorm(row) : 1;
        Project(row, factor, _centroid, projected);
        return layout.Metric == MetricType.L2
            ? 0
            : Math.Max(0, statistics.SquaredLengthMax - (L2Squared.Compute(row, statistics.Origin) * factor * factor));
    }

    /// <summary>
    /// An IP or COSINE query is first scaled to the typical row norm. That does not change the ranking, but moves the query closer to the
    /// rows, where distance estimates are more accurate.
    /// </summary>
    public void ProjectQuery(ReadOnlySpan<float> query, float* projected)
    {
        float length = layout.QueryLength > 0 ? layout.QueryLength : 1; // It is 0 if most vectors are zero.
        Project(query, layout.Metric == MetricType.L2 ? 1 : InnerProduct.InverseNorm(query) * length, _queryCentroid, projected);
    }

    /// <summary>The query that points at a row, as seen from <see cref="RowStatistics.Origin"/>.</summary>
    public float[] QueryFor(ReadOnlySpan<float> row) => [.. row.ToArray().Select((value, i) => value - (layout.Shift * _centroid[i]))];

    /// <summary>Scales, centers and rotates a vector.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void Project(ReadOnlySpan<float> vector, float factor, float[] center, float* projected)
    {
        int i = 0;
        for (; i <= vector.Length - Vector<float>.Count; i += Vector<float>.Count)
            ((Vector.Create(vector[i..]) * factor) - new Vector<float>(center, i)).Store(projected + i);
        for (; i < vector.Length; i++) projected[i] = (vector[i] * factor) - center[i];
        new Span<float>(projected + vector.Length, _rotation.Length - vector.Length).Clear();
        _rotation.Apply(projected);
    }

    /// <summary>Rounds to signed bytes.</summary>
    /// <returns>The scale, the sum of the codes, and the dequantized squared norm.</returns>
    public static (float Scale, int Sum, float Norm) Round(float* values, int length, sbyte* codes) =>
        Round(values, length, codes, Avx512F.IsSupported);

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    internal static (float Scale, int Sum, float Norm) Round(float* values, int length, sbyte* codes, bool useAvx512)
    {
        if (useAvx512) return Round512(values, length, codes);
        Vector128<float> largest = default;
        for (int i = 0; i < length; i += 4) largest = Vector128.Max(largest, Vector128.Abs(Vector128.Load(values + i)));
        float magnitudeMax = Math.Max(Math.Max(largest[0], largest[1]), Math.Max(largest[2], largest[3]));
        float scale = Math.Max(1e-30f, magnitudeMax / CodeMax);
        Vector128<float> inverseScale = Vector128.Create(1 / scale);
        Vector128<int> sum = default, squares = default;
        for (int i = 0; i < length; i += 16)
        {
            Vector128<int> a = Quantize(values + i, inverseScale), b = Quantize(values + i + 4, inverseScale);
            Vector128<int> c = Quantize(values + i + 8, inverseScale), d = Quantize(values + i + 12, inverseScale);
            sum += a + b + (c + d);
            squares += (a * a) + (b * b) + ((c * c) + (d * d));
            Vector128.Narrow(Vector128.Narrow(a, b), Vector128.Narrow(c, d)).Store(codes + i);
        }

        return (scale, Vector128.Sum(sum), Vector128.Sum(squares) * scale * scale);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static (float Scale, int Sum, float Norm) Round512(float* values, int length, sbyte* codes)
    {
        Vector512<float> largest = default;
        for (int i = 0; i < length; i += 16) largest = Vector512.Max(largest, Vector512.Abs(Vector512.Load(values + i)));
        Vector256<float> max8 = Vector256.Max(largest.GetLower(), largest.GetUpper());
        Vector128<float> max4 = Vector128.Max(max8.GetLower(), max8.GetUpper());
        float scale = Math.Max(1e-30f, Math.Max(Math.Max(max4[0], max4[1]), Math.Max(max4[2], max4[3])) / CodeMax);
        Vector512<float> inverseScale = Vector512.Create(1 / scale);
        Vector512<int> sum = default, squares = default;
        for (int i = 0; i < length; i += 16)
        {
            Vector512<int> quantized = Avx512F.ConvertToVector512Int32(Vector512.Load(values + i) * inverseScale);
            sum += quantized;
            squares += quantized * quantized;
            Avx512F.ConvertToVector128SByte(quantized).Store(codes + i);
        }

        return (scale, Vector512.Sum(sum), Vector512.Sum(squares) * scale * scale);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector128<int> Quantize(float* values, Vector128<float> inverseScale) =>
        Vector128.ConvertToInt32Native(Vector128.Round(Vector128.Load(values) * inverseScale));
}
