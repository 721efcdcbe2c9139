using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;

namespace MiniMilvus.Index.Distances;

/// <summary>
/// Distance kernels for float vectors: Σ (a[i]−b[i])² for L2, and Σ a[i]·b[i] for the other metrics. There is one kernel per SIMD width,
/// plus a scalar one. They add in different orders, so their rounding errors differ. The choice of kernel depends only on the CPU and the
/// dimension, so a scan and a graph search compute the same score for a row.
/// </summary>
/// <remarks>
/// The check for L2 is deliberately repeated in every statement. Moving it to a helper would slow scans by 7%, because the JIT would no
/// longer fold the memory loads into the arithmetic instructions.
/// </remarks>
internal static class FloatSums<TMetric> where TMetric : struct, IMetric
{
    /// <summary>
    /// Returns the squared L2 distance or the negated inner product, so that smaller always means nearer. For cosine, the caller must still
    /// divide by the norms.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static float Distance(ref readonly float a, ref readonly float b, int length)
    {
        float sum = Compute(in a, in b, length);
        return TMetric.IsL2 ? sum : -sum;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static float Compute(ref readonly float a, ref readonly float b, int length)
    {
        if (Vector512.IsHardwareAccelerated && length >= Vector512<float>.Count) return Compute512(in a, in b, length);
        if (Vector256.IsHardwareAccelerated && length >= Vector256<float>.Count) return Compute256(in a, in b, length);
        if (Vector128.IsHardwareAccelerated && length >= Vector128<float>.Count) return Compute128(in a, in b, length);
        return ComputeScalar(in a, in b, length);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static float ComputeScalar(ref readonly float a, ref readonly float b, int length)
    {
        float sum = 0f;
        for (int i = 0; i < length; i++)
        {
            float x = Unsafe.Add(ref Unsafe.AsRef(in a), i), y = Unsafe.Add(ref Unsafe.AsRef(in b), i);
            sum += TMetric.IsL2 ? (x - y) * (x - y) : x * y;
        }

        return sum;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static float Compute512(ref readonly float a, ref readonly float b, int length)
    {
        Vector512<float> s0 = default, s1 = default, s2 = default, s3 = default;
        nuint i = 0, n = (nuint)length;
        for (; i + 64 <= n; i += 64)
        {
            s0 = TMetric.IsL2 ? AddSquare(Vector512.LoadUnsafe(in a, i) - Vector512.LoadUnsafe(in b, i), s0)
                : Vector512.MultiplyAddEstimate(Vector512.LoadUnsafe(in a, i), Vector512.LoadUnsafe(in b, i), s0);
            s1 = TMetric.IsL2 ? AddSquare(Vector512.LoadUnsafe(in a, i + 16) - Vector512.LoadUnsafe(in b, i + 16), s1)
                : Vector512.MultiplyAddEstimate(Vector512.LoadUnsafe(in a, i + 16), Vector512.LoadUnsafe(in b, i + 16), s1);
            s2 = TMetric.IsL2 ? AddSquare(Vector512.LoadUnsafe(in a, i + 32) - Vector512.LoadUnsafe(in b, i + 32), s2)
                : Vector512.MultiplyAddEstimate(Vector512.LoadUnsafe(in a, i + 32), Vector512.LoadUnsafe(in b, i + 32), s2);
            s3 = TMetric.IsL2 ? AddSquare(Vector512.LoadUnsafe(in a, i + 48) - Vector512.LoadUnsafe(in b, i + 48), s3)
                : Vector512.MultiplyAddEstimate(Vector512.LoadUnsafe(in a, i + 48), Vector512.LoadUnsafe(in b, i + 48), s3);
        }

        for (; i + 16 <= n; i += 16)
            s0 = TMetric.IsL2 ? AddSquare(Vector512.LoadUnsafe(in a, i) - Vector512.LoadUnsafe(in b, i), s0)
                : Vector512.MultiplyAddEstimate(Vector512.LoadUnsafe(in a, i), Vector512.LoadUnsafe(in b, i), s0);
        if (i < n)
        {
            // The last load overlaps elements already summed, so those lanes are masked out.
            var mask = Vector512.GreaterThanOrEqual(Vector512<int>.Indices, Vector512.Create((int)(16 - (n - i)))).AsSingle();
            s1 = TMetric.IsL2 ? AddSquare((Vector512.LoadUnsafe(in a, n - 16) - Vector512.LoadUnsafe(in b, n - 16)) & mask, s1)
                : Vector512.MultiplyAddEstimate(Vector512.LoadUnsafe(in a, n - 16) & mask, Vector512.LoadUnsafe(in b, n - 16) & mask, s1);
        }

        return Lanes.Sum(s0 + s1 + (s2 + s3));
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static float Compute256(ref readonly float a, ref readonly float b, int length)
    {
        Vector256<float> s0 = default, s1 = default, s2 = default, s3 = default;
        nuint i = 0, n = (nuint)length;
        for (; i + 32 <= n; i += 32)
        {
            s0 = TMetric.IsL2 ? AddSquare(Vector256.LoadUnsafe(in a, i) - Vector256.LoadUnsafe(in b, i), s0)
                : Vector256.MultiplyAddEstimate(Vector256.LoadUnsafe(in a, i), Vector256.LoadUnsafe(in b, i), s0);
            s1 = TMetric.IsL2 ? AddSquare(Vector256.LoadUnsafe(in a, i + 8) - Vector256.LoadUnsafe(in b, i + 8), s1)
                : Vector256.MultiplyAddEstimate(Vector256.LoadUnsafe(in a, i + 8), Vector256.LoadUnsafe(in b, i + 8), s1);
            s2 = TMetric.IsL2 ? AddSquare(Vector256.LoadUnsafe(in a, i + 16) - Vector256.LoadUnsafe(in b, i + 16), s2)
                : Vector256.MultiplyAddEstimate(Vector256.LoadUnsafe(in a, i + 16), Vector256.LoadUnsafe(in b, i + 16), s2);
            s3 = TMetric.IsL2 ? AddSquare(Vector256.LoadUnsafe(in a, i + 24) - Vector256.LoadUnsafe(in b, i + 24), s3)
                : Vector256.MultiplyAddEstimate(Vector256.LoadUnsafe(in a, i + 24), Vector256.LoadUnsafe(in b, i + 24), s3);
        }

        for (; i + 8 <= n; i += 8)
            s0 = TMetric.IsL2 ? AddSquare(Vector256.LoadUnsafe(in a, i) - Vector256.LoadUnsafe(in b, i), s0)
                : Vector256.MultiplyAddEstimate(Vector256.LoadUnsafe(in a, i), Vector256.LoadUnsafe(in b, i), s0);
        if (i < n)
        {
            var mask = Vector256.GreaterThanOrEqual(Vector256<int>.Indices, Vector256.Create((int)(8 - (n - i)))).AsSingle();
            s1 = TMetric.IsL2 ? AddSquare((Vector256.LoadUnsafe(in a, n - 8) - Vector256.LoadUnsafe(in b, n - 8)) & mask, s1)
                : Vector256.MultiplyAddEstimate(Vector256.LoadUnsafe(in a, n - 8) & mask, Vector256.LoadUnsafe(in b, n - 8) & mask, s1);
        }

        return Lanes.Sum(s0 + s1 + (s2 + s3));
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static float Compute128(ref readonly float a, ref readonly float b, int length)
    {
        Vector128<float> s0 = default, s1 = default;
        nuint i = 0, n = (nuint)length;
        for (; i + 8 <= n; i += 8)
        {
            s0 = TMetric.IsL2 ? AddSquare(Vector128.LoadUnsafe(in a, i) - Vector128.LoadUnsafe(in b, i), s0)
                : Vector128.MultiplyAddEstimate(Vector128.LoadUnsafe(in a, i), Vector128.LoadUnsafe(in b, i), s0);
            s1 = TMetric.IsL2 ? AddSquare(Vector128.LoadUnsafe(in a, i + 4) - Vector128.LoadUnsafe(in b, i + 4), s1)
                : Vector128.MultiplyAddEstimate(Vector128.LoadUnsafe(in a, i + 4), Vector128.LoadUnsafe(in b, i + 4), s1);
        }

        for (; i + 4 <= n; i += 4)
            s0 = TMetric.IsL2 ? AddSquare(Vector128.LoadUnsafe(in a, i) - Vector128.LoadUnsafe(in b, i), s0)
                : Vector128.MultiplyAddEstimate(Vector128.LoadUnsafe(in a, i), Vector128.LoadUnsafe(in b, i), s0);
        if (i < n)
        {
            var mask = Vector128.GreaterThanOrEqual(Vector128<int>.Indices, Vector128.Create((int)(4 - (n - i)))).AsSingle();
            s1 = TMetric.IsL2 ? AddSquare((Vector128.LoadUnsafe(in a, n - 4) - Vector128.LoadUnsafe(in b, n - 4)) & mask, s1)
                : Vector128.MultiplyAddEstimate(Vector128.LoadUnsafe(in a, n - 4) & mask, Vector128.LoadUnsafe(in b, n - 4) & mask, s1);
        }

        return Lanes.Sum(s0 + s1);
    }

    private static Vector512<float> AddSquare(Vector512<float> x, Vector512<float> sum) => Vector512.MultiplyAddEstimate(x, x, sum);

    private static Vector256<float> AddSquare(Vector256<float> x, Vector256<float> sum) => Vector256.MultiplyAddEstimate(x, x, sum);

    private static Vector128<float> AddSquare(Vector128<float> x, Vector128<float> sum) => Vector128.MultiplyAddEstimate(x, x, sum);
}
