using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;
using MiniMilvus.Index.Scan;

namespace MiniMilvus.Index.Quantized.Kernels;

/// <summary>
/// The quantized graph's kernels for x86 with AVX-512 F and BW. See <see cref="ScalarKernels"/> for the same logic without SIMD.
/// </summary>
internal readonly unsafe struct Avx512Kernels : IGraphKernels
{
    public static bool IsSupported => Avx512BW.IsSupported;

    [MethodImpl(MethodImplOptions.AggressiveInlining | MethodImplOptions.AggressiveOptimization)]
    public static int Dot(byte* code, sbyte* query, int length)
    {
        if (AvxVnni.IsSupported) return Avx2Kernels.Dot(code, query, length);
        Vector512<int> first = default, second = default;
        for (int i = 0; i < length; i += 64)
        {
            first += Avx512BW.MultiplyAddAdjacent(
                Avx512BW.ConvertToVector512Int16(Vector256.Load(code + i)), Avx512BW.ConvertToVector512Int16(Vector256.Load(query + i)));
            second += Avx512BW.MultiplyAddAdjacent(
                Avx512BW.ConvertToVector512Int16(Vector256.Load(code + i + 32)),
                Avx512BW.ConvertToVector512Int16(Vector256.Load(query + i + 32)));
        }

        return Vector512.Sum(first + second);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining | MethodImplOptions.AggressiveOptimization)]
    public static Vector128<int> Dot4(byte* a, byte* b, byte* c, byte* d, sbyte* query, int length)
    {
        if (AvxVnni.IsSupported) return Avx2Kernels.Dot4(a, b, c, d, query, length);
        Vector512<int> first = default, second = default, third = default, fourth = default;
        for (nint i = 0; i < length; i += 32)
        {
            Vector512<short> values = Avx512BW.ConvertToVector512Int16(Vector256.Load(query + i));
            first += Avx512BW.MultiplyAddAdjacent(Avx512BW.ConvertToVector512Int16(Vector256.Load(a + i)), values);
            second += Avx512BW.MultiplyAddAdjacent(Avx512BW.ConvertToVector512Int16(Vector256.Load(b + i)), values);
            third += Avx512BW.MultiplyAddAdjacent(Avx512BW.ConvertToVector512Int16(Vector256.Load(c + i)), values);
            fourth += Avx512BW.MultiplyAddAdjacent(Avx512BW.ConvertToVector512Int16(Vector256.Load(d + i)), values);
        }

        return SumEach(first, second, third, fourth);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining | MethodImplOptions.AggressiveOptimization)]
    public static uint EstimateRows(byte* block, ScanTable table, float limit)
    {
        // Sum each row's lookup table entries, 16 dimensions per iteration. Each 16-bit lane holds the entries of an even and an odd
        // slot, so `even` also accumulates 256 times the odd slot's entry. That excess is subtracted after the loop.
        Vector512<ushort> even = default, odd = default, evenHigh = default, oddHigh = default;
        byte* codes = block + (2 * SignBlock.GroupRows * sizeof(float)), entries = table.Entries;
        Vector512<byte> nibbleMask = Vector512.Create((byte)15);
        for (int i = 0; i < table.Groups * 16; i += 64)
        {
            Vector512<byte> code = Vector512.Load(codes + i), values = Vector512.Load(entries + i);
            Vector512<ushort> x = Avx512BW.Shuffle(values, code & nibbleMask).AsUInt16();
            Vector512<ushort> y = Avx512BW.Shuffle(values, (code.AsUInt16() >> 4).AsByte() & nibbleMask).AsUInt16();
            even += x;
            odd += x >> 8;
            evenHigh += y;
            oddHigh += y >> 8;
        }

        return Estimate(even - (odd << 8), odd, 0, block, table, limit)
            | (Estimate(evenHigh - (oddHigh << 8), oddHigh, 16, block, table, limit) << 16);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining | MethodImplOptions.AggressiveOptimization)]
    public static Vector128<int> MaskedSums(ulong* a, ulong* b, ulong* c, ulong* d, sbyte* query, int length)
    {
        // A word adds at most 2 × 128 to a 16-bit lane, so more than 128 words could overflow it.
        if (length > 128 * 64) return Avx2Kernels.MaskedSums(a, b, c, d, query, length);
        Vector512<short> first = default, second = default, third = default, fourth = default;
        for (nint word = 0; word < length >> 6; word++, query += 64)
        {
            Vector512<sbyte> values = Vector512.Load(query);
            first += Masked(a[word], values);
            second += Masked(b[word], values);
            third += Masked(c[word], values);
            fourth += Masked(d[word], values);
        }

        Vector512<short> one = Vector512<short>.One;
        return SumEach(Avx512BW.MultiplyAddAdjacent(first, one), Avx512BW.MultiplyAddAdjacent(second, one),
            Avx512BW.MultiplyAddAdjacent(third, one), Avx512BW.MultiplyAddAdjacent(fourth, one));
    }

    /// <summary>
    /// Inserts the key by rewriting the list from its end, eight keys at a time: new[i] = max(old[i−1], min(old[i], key)).
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining | MethodImplOptions.AggressiveOptimization)]
    public static int Insert(ulong* keys, int count, ulong key)
    {
        Vector512<ulong> newKey = Vector512.Create(key);
        int index = count - 8;
        Vector512<ulong> current = Vector512.Load(keys + index);
        for (; index > 0; index -= 8)
        {
            Vector512<ulong> previous = Vector512.Load(keys + index - 8);
            Avx512F.Max(Avx512F.AlignRight64(current, previous, 7), Avx512F.Min(current, newKey)).Store(keys + index);
            current = previous;
            if (keys[index - 1] <= key) return index;
        }

        Avx512F.Max(Avx512F.AlignRight64(current, Vector512<ulong>.Zero, 7), Avx512F.Min(current, newKey)).Store(keys);
        return 0;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector512<short> Masked(ulong word, Vector512<sbyte> values) => Avx512BW.MultiplyAddAdjacent(
        Avx512F.ShiftRightLogicalVariable(Vector512.Create(word), Vector512<ulong>.Indices).AsByte() & Vector512<byte>.One, values);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector128<int> SumEach(Vector512<int> a, Vector512<int> b, Vector512<int> c, Vector512<int> d)
    {
        Vector512<long> ab = (Avx512F.UnpackLow(a, b) + Avx512F.UnpackHigh(a, b)).AsInt64();
        Vector512<long> cd = (Avx512F.UnpackLow(c, d) + Avx512F.UnpackHigh(c, d)).AsInt64();
        Vector512<int> quarters = Avx512F.UnpackLow(ab, cd).AsInt32() + Avx512F.UnpackHigh(ab, cd).AsInt32();
        Vector256<int> halves = quarters.GetLower() + quarters.GetUpper();
        return halves.GetLower() + halves.GetUpper();
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static uint Estimate(Vector512<ushort> even, Vector512<ushort> odd, int from, byte* block, in ScanTable table, float limit)
    {
        Vector256<ushort> even4 = even.GetLower() + even.GetUpper(), odd4 = odd.GetLower() + odd.GetUpper();
        Vector128<ushort> evens = even4.GetLower() + even4.GetUpper(), odds = odd4.GetLower() + odd4.GetUpper();
        Vector512<int> sums = Avx512F.ConvertToVector512Int32(Vector256.Create(Sse2.UnpackLow(evens, odds), Sse2.UnpackHigh(evens, odds)));
        float* first = (float*)block + from;
        Vector512<float> signDot = (Vector512.ConvertToSingle(sums) * Vector512.Create(table.Step)) + Vector512.Create(table.Offset);
        Vector512<float> distances = Vector512.Load(first) + (Vector512.Load(first + SignBlock.GroupRows) * signDot);
        return (uint)Vector512.LessThan(distances, Vector512.Create(limit)).ExtractMostSignificantBits();
    }
}
