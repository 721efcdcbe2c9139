using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;

namespace MiniMilvus.Index.Distances;

/// <summary>
/// Sums the lanes of a SIMD register. The upper half is added to the lower half until four lanes remain, which are then added as (lane 0 +
/// lane 2) + (lane 1 + lane 3). Sum and Sum4 both use this order, so their results are bit-identical.
/// </summary>
internal static class Lanes
{
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static float Sum(Vector512<float> v) => Sum(v.GetLower() + v.GetUpper());

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static float Sum(Vector256<float> v) => Sum(v.GetLower() + v.GetUpper());

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static float Sum(Vector128<float> v)
    {
        Vector128<float> folded = v + Vector128.Shuffle(v, Vector128.Create(2, 3, 0, 1));
        return folded.ToScalar() + folded.GetElement(1);
    }

    /// <summary>Returns the sums of four registers, one per result lane.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static Vector128<float> Sum4(Vector512<float> a, Vector512<float> b, Vector512<float> c, Vector512<float> d) =>
        Sum4(ReduceTo128(a), ReduceTo128(b), ReduceTo128(c), ReduceTo128(d));

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static Vector128<float> Sum4(Vector128<float> a4, Vector128<float> b4, Vector128<float> c4, Vector128<float> d4)
    {
        if (!Sse.IsSupported) return Vector128.Create(Sum(a4), Sum(b4), Sum(c4), Sum(d4));
        Vector128<float> ab = Sse.UnpackLow(a4, b4) + Sse.UnpackHigh(a4, b4), cd = Sse.UnpackLow(c4, d4) + Sse.UnpackHigh(c4, d4);
        return Sse.MoveLowToHigh(ab, cd) + Sse.MoveHighToLow(cd, ab);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static Vector128<float> ReduceTo128(Vector512<float> v)
    {
        Vector256<float> half = v.GetLower() + v.GetUpper();
        return half.GetLower() + half.GetUpper();
    }
}
