using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Distances;

namespace MiniMilvus.Index.Quantized;

/// <summary>
/// Quantizes vectors: subtracts the centroid, rotates, and rounds to int8 with a per-vector scale. COSINE reduces to L2 between normalized
/// vectors, and IP to L2 plus a per-row weight (<see cref="WeightOf"/>).
/// </summary>
internal sealed unsafe class Int8Encoder(MetricType metric, ReadOnlySpan<float> centroid, int padded, ulong seed, float queryLength)
{
    private const int CodeMax = 127;
    private readonly float[] _toCentroid = [.. centroid.ToArray().Select(value => -value)];
    private readonly RandomRotation _rotation = new(padded, seed);

    // A graph of mostly zero vectors may store a query length of 0, which would scale every query to zero. Use 1 instead.
    private readonly float _queryLength = queryLength > 0 ? queryLength : 1;

    public int Padded => padded;

    public float RowFactor(ReadOnlySpan<float> row) => metric == MetricType.Cosine ? InnerProduct.InverseNorm(row) : 1;

    /// <summary>For IP and COSINE, scales the query to the typical row norm, because estimates are best at short range.</summary>
    public float QueryFactor(ReadOnlySpan<float> query) => metric == MetricType.L2 ? 1 : InnerProduct.InverseNorm(query) * _queryLength;

    /// <summary>
    /// |q−x|² + (max − |x|²) = |q|² + max − 2 q·x, so adding this weight makes L2 rank by inner product. For COSINE, it also ranks the zero
    /// vector correctly, at similarity 0.
    /// </summary>
    /// <param name="squaredMax">The largest squared length of a row.</param>
    public float WeightOf(ReadOnlySpan<float> row, float factor, float squaredMax) =>
        metric == MetricType.L2 ? 0 : Math.Max(0, squaredMax - (InnerProduct.Compute(row, row) * factor * factor));

    /// <summary>Scales, centers and rotates a vector.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void Project(ReadOnlySpan<float> vector, float factor, float* projected)
    {
        int i = 0;
        for (; i <= vector.Length - Vector<float>.Count; i += Vector<float>.Count)
            ((Vector.Create(vector[i..]) * factor) + new Vector<float>(_toCentroid, i)).Store(projected + i);
        for (; i < vector.Length; i++) projected[i] = (vector[i] * factor) + _toCentroid[i];
        new Span<float>(projected + vector.Length, padded - vector.Length).Clear();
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
        float widest = Math.Max(Math.Max(largest[0], largest[1]), Math.Max(largest[2], largest[3]));
        float scale = Math.Max(1e-30f, widest / CodeMax);
        Vector128<float> inverse = Vector128.Create(1 / scale);
        Vector128<int> sum = default, squares = default;
        for (int i = 0; i < length; i += 16)
        {
            Vector128<int> a = Quantize(values + i, inverse), b = Quantize(values + i + 4, inverse);
            Vector128<int> c = Quantize(values + i + 8, inverse), d = Quantize(values + i + 12, inverse);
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
        Vector256<float> wide = Vector256.Max(largest.GetLower(), largest.GetUpper());
        Vector128<float> four = Vector128.Max(wide.GetLower(), wide.GetUpper());
        float scale = Math.Max(1e-30f, Math.Max(Math.Max(four[0], four[1]), Math.Max(four[2], four[3])) / CodeMax);
        Vector512<float> inverse = Vector512.Create(1 / scale);
        Vector512<int> sum = default, squares = default;
        for (int i = 0; i < length; i += 16)
        {
            Vector512<int> steps = Avx512F.ConvertToVector512Int32(Vector512.Load(values + i) * inverse);
            sum += steps;
            squares += steps * steps;
            Avx512F.ConvertToVector128SByte(steps).Store(codes + i);
        }

        return (scale, Vector512.Sum(sum), Vector512.Sum(squares) * scale * scale);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector128<int> Quantize(float* values, Vector128<float> inverse) =>
        Vector128.ConvertToInt32Native(Vector128.Round(Vector128.Load(values) * inverse));
}
