using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;

namespace MiniMilvus.Index.Distances;

/// <summary>
/// Computes the distances from a query to four rows at once, loading each query element only once. It adds in the same order as
/// <see cref="FloatSums{TMetric}"/>, so the results are bit-identical. This requires 512-bit SIMD and a dimension that is a multiple of 64;
/// otherwise the four distances are computed separately.
/// </summary>
internal static class FourRows<TMetric> where TMetric : struct, IMetric
{
    private const int BlockFloats = 64;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static Vector128<float> Distances(
        ref readonly float q, ref readonly float a, ref readonly float b, ref readonly float c, ref readonly float d, int n)
    {
        Vector128<float> sums = Vector512.IsHardwareAccelerated && n % BlockFloats == 0
            ? TMetric.IsL2
                ? SumBlocks<SquareTerm>(in q, in a, in b, in c, in d, (nuint)n)
                : SumBlocks<ProductTerm>(in q, in a, in b, in c, in d, (nuint)n)
            : Vector128.Create(
                FloatSums<TMetric>.Compute(in q, in a, n), FloatSums<TMetric>.Compute(in q, in b, n),
                FloatSums<TMetric>.Compute(in q, in c, n), FloatSums<TMetric>.Compute(in q, in d, n));
        return TMetric.IsL2 ? sums : -sums;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    internal static Vector128<float> SumBlocks<TTerm>(
        ref readonly float q, ref readonly float a, ref readonly float b, ref readonly float c, ref readonly float d, nuint n)
        where TTerm : struct, ITerm
    {
        Vector512<float> a0 = default, a1 = default, a2 = default, a3 = default, b0 = default, b1 = default, b2 = default, b3 = default;
        Vector512<float> c0 = default, c1 = default, c2 = default, c3 = default, d0 = default, d1 = default, d2 = default, d3 = default;
        for (nuint i = 0; i < n; i += BlockFloats)
        {
            Vector512<float> x = Vector512.LoadUnsafe(in q, i);
            a0 = TTerm.Add(x, in a, i, a0);
            b0 = TTerm.Add(x, in b, i, b0);
            c0 = TTerm.Add(x, in c, i, c0);
            d0 = TTerm.Add(x, in d, i, d0);
            x = Vector512.LoadUnsafe(in q, i + 16);
            a1 = TTerm.Add(x, in a, i + 16, a1);
            b1 = TTerm.Add(x, in b, i + 16, b1);
            c1 = TTerm.Add(x, in c, i + 16, c1);
            d1 = TTerm.Add(x, in d, i + 16, d1);
            x = Vector512.LoadUnsafe(in q, i + 32);
            a2 = TTerm.Add(x, in a, i + 32, a2);
            b2 = TTerm.Add(x, in b, i + 32, b2);
            c2 = TTerm.Add(x, in c, i + 32, c2);
            d2 = TTerm.Add(x, in d, i + 32, d2);
            x = Vector512.LoadUnsafe(in q, i + 48);
            a3 = TTerm.Add(x, in a, i + 48, a3);
            b3 = TTerm.Add(x, in b, i + 48, b3);
            c3 = TTerm.Add(x, in c, i + 48, c3);
            d3 = TTerm.Add(x, in d, i + 48, d3);
        }

        return Lanes.Sum4(a0 + a1 + (a2 + a3), b0 + b1 + (b2 + b3), c0 + c1 + (c2 + c3), d0 + d1 + (d2 + d3));
    }
}

/// <summary>
/// Adds the terms of 16 dimensions to a running sum. Squared differences and products are separate types, because a branch on the metric
/// would keep the JIT from folding the offset into the load instruction.
/// </summary>
internal interface ITerm
{
    static abstract Vector512<float> Add(Vector512<float> query, ref readonly float row, nuint offset, Vector512<float> sum);
}

internal readonly struct SquareTerm : ITerm
{
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static Vector512<float> Add(Vector512<float> query, ref readonly float row, nuint offset, Vector512<float> sum)
    {
        Vector512<float> difference = query - Vector512.LoadUnsafe(in row, offset);
        return Vector512.MultiplyAddEstimate(difference, difference, sum);
    }
}

internal readonly struct ProductTerm : ITerm
{
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static Vector512<float> Add(Vector512<float> query, ref readonly float row, nuint offset, Vector512<float> sum) =>
        Vector512.MultiplyAddEstimate(query, Vector512.LoadUnsafe(in row, offset), sum);
}
