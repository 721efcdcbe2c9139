using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;

namespace MiniMilvus.Index.Distances;

/// <summary>
/// Σ (a[i]−b[i])² for L2, and Σ a[i]·b[i] otherwise. There is one kernel per register width and a scalar reference. They differ only in
/// the order of additions, and so in the last bits. The machine and the dimension alone choose the width, so a score does not depend on
/// the path (scan or graph) that computed it.
/// </summary>
internal static class FloatSums<TMetric> where TMetric : struct, IMetric
{
    /// <summary>The distance before norms are applied. Products are negated, so that smaller is always nearer.</summary>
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
            s0 = Add(Vector512.LoadUnsafe(in a, i), in b, i, s0);
            s1 = Add(Vector512.LoadUnsafe(in a, i + 16), in b, i + 16, s1);
            s2 = Add(Vector512.LoadUnsafe(in a, i + 32), in b, i + 32, s2);
            s3 = Add(Vector512.LoadUnsafe(in a, i + 48), in b, i + 48, s3);
        }

        for (; i + 16 <= n; i += 16)
            s0 = Add(Vector512.LoadUnsafe(in a, i), in b, i, s0);
        if (i < n)
        {
            // The last register overlaps what is already counted; those lanes are masked to zero.
            var fresh = Vector512.GreaterThanOrEqual(Vector512<int>.Indices, Vector512.Create((int)(16 - (n - i)))).AsSingle();
            Vector512<float> x = Vector512.LoadUnsafe(in a, n - 16) & fresh, y = Vector512.LoadUnsafe(in b, n - 16) & fresh;
            s1 = TMetric.IsL2 ? Vector512.MultiplyAddEstimate(x - y, x - y, s1) : Vector512.MultiplyAddEstimate(x, y, s1);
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
            s0 = Add(Vector256.LoadUnsafe(in a, i), in b, i, s0);
            s1 = Add(Vector256.LoadUnsafe(in a, i + 8), in b, i + 8, s1);
            s2 = Add(Vector256.LoadUnsafe(in a, i + 16), in b, i + 16, s2);
            s3 = Add(Vector256.LoadUnsafe(in a, i + 24), in b, i + 24, s3);
        }

        for (; i + 8 <= n; i += 8)
            s0 = Add(Vector256.LoadUnsafe(in a, i), in b, i, s0);
        if (i < n)
        {
            var fresh = Vector256.GreaterThanOrEqual(Vector256<int>.Indices, Vector256.Create((int)(8 - (n - i)))).AsSingle();
            Vector256<float> x = Vector256.LoadUnsafe(in a, n - 8) & fresh, y = Vector256.LoadUnsafe(in b, n - 8) & fresh;
            s1 = TMetric.IsL2 ? Vector256.MultiplyAddEstimate(x - y, x - y, s1) : Vector256.MultiplyAddEstimate(x, y, s1);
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
            s0 = Add(Vector128.LoadUnsafe(in a, i), in b, i, s0);
            s1 = Add(Vector128.LoadUnsafe(in a, i + 4), in b, i + 4, s1);
        }

        for (; i + 4 <= n; i += 4)
            s0 = Add(Vector128.LoadUnsafe(in a, i), in b, i, s0);
        if (i < n)
        {
            var fresh = Vector128.GreaterThanOrEqual(Vector128<int>.Indices, Vector128.Create((int)(4 - (n - i)))).AsSingle();
            Vector128<float> x = Vector128.LoadUnsafe(in a, n - 4) & fresh, y = Vector128.LoadUnsafe(in b, n - 4) & fresh;
            s1 = TMetric.IsL2 ? Vector128.MultiplyAddEstimate(x - y, x - y, s1) : Vector128.MultiplyAddEstimate(x, y, s1);
        }

        return Lanes.Sum(s0 + s1);
    }

    /// <summary>Loads b itself, so that the JIT folds the load into the arithmetic instruction.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static Vector512<float> Add(Vector512<float> a, ref readonly float b, nuint at, Vector512<float> sum)
    {
        if (!TMetric.IsL2) return Vector512.MultiplyAddEstimate(a, Vector512.LoadUnsafe(in b, at), sum);
        Vector512<float> difference = a - Vector512.LoadUnsafe(in b, at);
        return Vector512.MultiplyAddEstimate(difference, difference, sum);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector256<float> Add(Vector256<float> a, ref readonly float b, nuint at, Vector256<float> sum)
    {
        if (!TMetric.IsL2) return Vector256.MultiplyAddEstimate(a, Vector256.LoadUnsafe(in b, at), sum);
        Vector256<float> difference = a - Vector256.LoadUnsafe(in b, at);
        return Vector256.MultiplyAddEstimate(difference, difference, sum);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector128<float> Add(Vector128<float> a, ref readonly float b, nuint at, Vector128<float> sum)
    {
        if (!TMetric.IsL2) return Vector128.MultiplyAddEstimate(a, Vector128.LoadUnsafe(in b, at), sum);
        Vector128<float> difference = a - Vector128.LoadUnsafe(in b, at);
        return Vector128.MultiplyAddEstimate(difference, difference, sum);
    }
}
