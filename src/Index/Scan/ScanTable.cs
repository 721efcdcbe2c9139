using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;

namespace MiniMilvus.Index.Scan;

/// <summary>
/// A lookup table for the dot product of a query with a vector of signs (FastScan, RaBitQ). For each group of four query values, it holds
/// all 16 sums ±a ±b ±c ±d, quantized to bytes. Four sign bits select one entry per group, and the dot product is approximately
/// <see cref="Step"/> · (sum of the selected entries) + <see cref="Offset"/>.
/// </summary>
internal readonly unsafe struct ScanTable
{
    private ScanTable(byte* entries, int groups, float step, float offset)
    {
        Entries = entries;
        Groups = groups;
        Step = step;
        Offset = offset;
    }

    public byte* Entries { get; }
    public int Groups { get; }
    public float Step { get; }
    public float Offset { get; init; }

    /// <param name="values">A rotated query.</param>
    /// <param name="coded">Dimensions with a sign bit; a multiple of 16.</param>
    /// <param name="entries">The output, 4 bytes per dimension.</param>
    public static ScanTable Fill(float* values, int coded, byte* entries) => Fill(values, coded, entries, Avx512F.IsSupported);

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    internal static ScanTable Fill(float* values, int coded, byte* entries, bool useAvx512)
    {
        // First pass: compute each group's bound |a| + |b| + |c| + |d|, and store it temporarily in the group's entries. The second pass
        // adds the bound to each of the group's sums, so that no entry is negative.
        Vector128<float> boundMax = default, boundSum = default;
        for (int i = 0; i < coded; i += 4)
        {
            Vector128<float> v = Vector128.Abs(Vector128.Load(values + i));
            v += Vector128.Shuffle(v, Vector128.Create(1, 0, 3, 2));
            v += Vector128.Shuffle(v, Vector128.Create(2, 3, 0, 1));
            v.Store((float*)(entries + (4 * i)));
            boundMax = Vector128.Max(boundMax, v);
            boundSum += v;
        }

        // The kernels sum one entry per group in 16 bits.
        float step = Math.Max(1e-30f, 2 * boundMax.ToScalar() / Math.Min(byte.MaxValue, ushort.MaxValue / (coded / 4)));
        if (useAvx512) Fill512(values, coded, entries, 1 / step);
        else Fill128(values, coded, entries, 1 / step);
        return new ScanTable(entries, coded / 4, step, -boundSum.ToScalar());
    }

    // Fill512 and Fill128 add in the same order, for identical results. Adding 0.5 turns truncation into rounding.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static void Fill512(float* values, int coded, byte* entries, float inverseStep)
    {
        Vector512<float> scale = Vector512.Create(inverseStep), half = Vector512.Create(0.5f);
        Vector512<float> signs1 = Vector512.Create(Vector256.Create(-1f, 1, -1, 1, -1, 1, -1, 1));
        Vector512<float> signs2 = Vector512.Create(Vector256.Create(-1f, -1, 1, 1, -1, -1, 1, 1));
        Vector512<float> signs3 = Vector512.Create(Vector256.Create(Vector128.Create(-1f), Vector128.Create(1f)));
        Vector512<float> signs4 = Vector512.Create(Vector256.Create(-1f), Vector256.Create(1f));
        for (int i = 0; i < coded; i += 4)
        {
            float* v = values + i;
            Vector512<float> sum = Vector512.Create(*(float*)(entries + (4 * i))) + (Vector512.Create(v[0]) * signs1);
            sum = sum + (Vector512.Create(v[1]) * signs2) + (Vector512.Create(v[2]) * signs3) + (Vector512.Create(v[3]) * signs4);
            Avx512F.ConvertToVector128Byte(Avx512F.ConvertToVector512Int32WithTruncation((sum * scale) + half)).Store(entries + (4 * i));
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static void Fill128(float* values, int coded, byte* entries, float inverseStep)
    {
        Vector128<float> scale = Vector128.Create(inverseStep), half = Vector128.Create(0.5f);
        Vector128<float> signs1 = Vector128.Create(-1f, 1, -1, 1), signs2 = Vector128.Create(-1f, -1, 1, 1);
        for (int i = 0; i < coded; i += 4)
        {
            float* v = values + i;
            Vector128<float> c = Vector128.Create(v[2]), d = Vector128.Create(v[3]);
            Vector128<float> sum = Vector128.Load((float*)(entries + (4 * i)));
            sum = sum + (Vector128.Create(v[0]) * signs1) + (Vector128.Create(v[1]) * signs2);
            Vector128<float> minusC = sum - c, plusC = sum + c;
            Vector128<ushort> low = Vector128.Narrow(ToInt(((minusC - d) * scale) + half), ToInt(((plusC - d) * scale) + half));
            Vector128<ushort> high = Vector128.Narrow(ToInt(((minusC + d) * scale) + half), ToInt(((plusC + d) * scale) + half));
            Vector128.Narrow(low, high).Store(entries + (4 * i));
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector128<uint> ToInt(Vector128<float> values) => Vector128.ConvertToInt32Native(values).AsUInt32();
}
