using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.Arm;
using System.Runtime.Intrinsics.X86;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Scan;

namespace MiniMilvus.Index.Quantized.Kernels;

/// <summary>
/// The quantized graph's kernels for 128-bit SIMD: Arm's AdvSimd, and x86 without AVX2. See <see cref="ScalarKernels"/> for the same logic
/// without SIMD.
/// </summary>
internal readonly unsafe struct Vector128Kernels : IGraphKernels
{
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static int Dot(byte* code, sbyte* query, int length)
    {
        Vector128<int> first = default, second = default;
        if (Dp.IsSupported)
        {
            // SDOT multiplies signed bytes, so compute (code − 128) · query − (−128) · query.
            Vector128<sbyte> bias = Vector128.Create(sbyte.MinValue);
            for (int i = 0; i < length; i += 16)
            {
                Vector128<sbyte> values = Vector128.Load(query + i);
                first = Dp.DotProduct(first, Vector128.Load(code + i).AsSByte() ^ bias, values);
                second = Dp.DotProduct(second, bias, values);
            }

            return Vector128.Sum(first - second);
        }

        for (int i = 0; i < length; i += 16)
        {
            (Vector128<ushort> lowCode, Vector128<ushort> highCode) = Vector128.Widen(Vector128.Load(code + i));
            (Vector128<short> lowQuery, Vector128<short> highQuery) = Vector128.Widen(Vector128.Load(query + i));
            first = AddProducts(first, lowCode.AsInt16(), lowQuery);
            second = AddProducts(second, highCode.AsInt16(), highQuery);
        }

        return Vector128.Sum(first + second);
    }

    public static Vector128<int> Dot4(byte* a, byte* b, byte* c, byte* d, sbyte* query, int length) =>
        Vector128.Create(Dot(a, query, length), Dot(b, query, length), Dot(c, query, length), Dot(d, query, length));

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static uint EstimateRows(byte* block, ScanTable table, float limit)
    {
        // Sum each row's lookup table entries, one group of four dimensions per iteration. Each 16-bit lane holds the entries of an
        // even and an odd slot, so `even` also accumulates 256 times the odd slot's entry. That excess is subtracted after the loop.
        Vector128<ushort> even = default, odd = default, evenHigh = default, oddHigh = default;
        byte* codes = block + (2 * SignBlock.GroupRows * sizeof(float)), entries = table.Entries;
        Vector128<byte> nibbleMask = Vector128.Create((byte)15);
        for (int i = 0; i < table.Groups * 16; i += 16)
        {
            Vector128<byte> code = Vector128.Load(codes + i), values = Vector128.Load(entries + i);
            Vector128<ushort> x = Vector128.ShuffleNative(values, code & nibbleMask).AsUInt16();
            Vector128<ushort> y = Vector128.ShuffleNative(values, code >> 4).AsUInt16();
            even += x;
            odd += x >> 8;
            evenHigh += y;
            oddHigh += y >> 8;
        }

        uint belowLimit = 0;
        Estimate(even - (odd << 8), odd, 0, block, table, limit, ref belowLimit);
        Estimate(evenHigh - (oddHigh << 8), oddHigh, 16, block, table, limit, ref belowLimit);
        return belowLimit;
    }

    public static Vector128<int> MaskedSums(ulong* a, ulong* b, ulong* c, ulong* d, sbyte* query, int length) =>
        Vector128.Create(Masked(a, query, length), Masked(b, query, length), Masked(c, query, length), Masked(d, query, length));

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static int Insert(ulong* keys, int count, ulong key)
    {
        if (key >= keys[count - 1]) return count - 1;
        // Branchless binary search, because the comparisons are unpredictable.
        int index = 0;
        for (int rest = count - 1; rest > 0;)
        {
            int half = (rest + 1) >> 1;
            bool isBelow = keys[index + half - 1] < key;
            index += -Unsafe.As<bool, byte>(ref isBelow) & half; // Adds half if isBelow, otherwise 0.
            rest = isBelow ? rest - half : half - 1;
        }

        new Span<ulong>(keys + index, count - 1 - index).CopyTo(new Span<ulong>(keys + index + 1, count - 1 - index));
        keys[index] = key;
        return index;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static int Masked(ulong* words, sbyte* query, int length)
    {
        Vector128<int> sum = default;
        for (sbyte* end = query + length; query < end; query += 64, words++)
        {
            Vector128<ulong> bits = Vector128.Create(*words, *words >> 1);
            Vector128<short> pairs = MaskedPairs(bits, query) + MaskedPairs(bits >> 2, query + 16)
                + (MaskedPairs(bits >> 4, query + 32) + MaskedPairs(bits >> 6, query + 48));
            sum = AddProducts(sum, pairs, Vector128<short>.One);
        }

        return Vector128.Sum(sum);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector128<short> MaskedPairs(Vector128<ulong> bits, sbyte* query)
    {
        Vector128<byte> mask = bits.AsByte() & Vector128<byte>.One;
        return AdvSimd.IsSupported
            ? AdvSimd.AddPairwiseWidening(mask.AsSByte() * Vector128.Load(query))
            : Ssse3.MultiplyAddAdjacent(mask, Vector128.Load(query));
    }

    // Restores the slot order of the even and odd sums, and converts them to distance estimates for 16 slots.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static void Estimate(
        Vector128<ushort> even, Vector128<ushort> odd, int from, byte* block, in ScanTable table, float limit, ref uint belowLimit)
    {
        (Vector128<uint> lowEven, Vector128<uint> highEven) = Vector128.Widen(even);
        (Vector128<uint> lowOdd, Vector128<uint> highOdd) = Vector128.Widen(odd);
        (Vector128<uint> a, Vector128<uint> b) = Vector128.Widen((lowEven | (lowOdd << 16)).AsUInt16());
        (Vector128<uint> c, Vector128<uint> d) = Vector128.Widen((highEven | (highOdd << 16)).AsUInt16());
        belowLimit |= (EstimateSlots(a, from, block, table, limit)
            | (EstimateSlots(b, from + 4, block, table, limit) << 4)
            | (EstimateSlots(c, from + 8, block, table, limit) << 8)
            | (EstimateSlots(d, from + 12, block, table, limit) << 12)) << from;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static uint EstimateSlots(Vector128<uint> sums, int slot, byte* block, in ScanTable table, float limit)
    {
        float* first = (float*)block + slot;
        Vector128<float> signDot =
            (Vector128.ConvertToSingle(sums.AsInt32()) * Vector128.Create(table.Step)) + Vector128.Create(table.Offset);
        Vector128<float> distances = Vector128.Load(first) + (Vector128.Load(first + SignBlock.GroupRows) * signDot);
        return Vector128.LessThan(distances, Vector128.Create(limit)).ExtractMostSignificantBits();
    }

    /// <summary>Adds eight products to a sum. Which lane receives which product depends on the processor.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector128<int> AddProducts(Vector128<int> sum, Vector128<short> a, Vector128<short> b)
    {
        if (Sse2.IsSupported) return sum + Sse2.MultiplyAddAdjacent(a, b);
        return AdvSimd.IsSupported
            ? AdvSimd.MultiplyWideningUpperAndAdd(AdvSimd.MultiplyWideningLowerAndAdd(sum, a.GetLower(), b.GetLower()), a, b)
            : sum + (Vector128.WidenLower(a) * Vector128.WidenLower(b)) + (Vector128.WidenUpper(a) * Vector128.WidenUpper(b));
    }
}
