using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;
using MiniMilvus.Index.Scan;

namespace MiniMilvus.Index.Quantized.Kernels;

/// <summary>The quantized graph's kernels for x86 with AVX2. See <see cref="ScalarKernels"/> for the same logic without SIMD.</summary>
internal readonly unsafe struct Avx2Kernels : IGraphKernels
{
    [MethodImpl(MethodImplOptions.AggressiveInlining | MethodImplOptions.AggressiveOptimization)]
    public static int Dot(byte* code, sbyte* query, int length)
    {
        Vector256<int> first = default, second = default;
        if (AvxVnni.IsSupported)
        {
            for (int i = 0; i < length; i += 64)
            {
                first = AvxVnni.MultiplyWideningAndAdd(first, Vector256.Load(code + i), Vector256.Load(query + i));
                second = AvxVnni.MultiplyWideningAndAdd(second, Vector256.Load(code + i + 32), Vector256.Load(query + i + 32));
            }

            return Vector256.Sum(first + second);
        }

        for (int i = 0; i < length; i += 32)
        {
            first += Avx2.MultiplyAddAdjacent(
                Avx2.ConvertToVector256Int16(Vector128.Load(code + i)), Avx2.ConvertToVector256Int16(Vector128.Load(query + i)));
            second += Avx2.MultiplyAddAdjacent(
                Avx2.ConvertToVector256Int16(Vector128.Load(code + i + 16)), Avx2.ConvertToVector256Int16(Vector128.Load(query + i + 16)));
        }

        return Vector256.Sum(first + second);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining | MethodImplOptions.AggressiveOptimization)]
    public static Vector128<int> Dot4(byte* a, byte* b, byte* c, byte* d, sbyte* query, int length)
    {
        Vector256<int> first = default, second = default, third = default, fourth = default;
        if (AvxVnni.IsSupported)
        {
            for (int i = 0; i < length; i += 32)
            {
                Vector256<sbyte> values = Vector256.Load(query + i);
                first = AvxVnni.MultiplyWideningAndAdd(first, Vector256.Load(a + i), values);
                second = AvxVnni.MultiplyWideningAndAdd(second, Vector256.Load(b + i), values);
                third = AvxVnni.MultiplyWideningAndAdd(third, Vector256.Load(c + i), values);
                fourth = AvxVnni.MultiplyWideningAndAdd(fourth, Vector256.Load(d + i), values);
            }
        }
        else
        {
            for (int i = 0; i < length; i += 16)
            {
                Vector256<short> values = Avx2.ConvertToVector256Int16(Vector128.Load(query + i));
                first += Avx2.MultiplyAddAdjacent(Avx2.ConvertToVector256Int16(Vector128.Load(a + i)), values);
                second += Avx2.MultiplyAddAdjacent(Avx2.ConvertToVector256Int16(Vector128.Load(b + i)), values);
                third += Avx2.MultiplyAddAdjacent(Avx2.ConvertToVector256Int16(Vector128.Load(c + i)), values);
                fourth += Avx2.MultiplyAddAdjacent(Avx2.ConvertToVector256Int16(Vector128.Load(d + i)), values);
            }
        }

        Vector256<int> sums = Avx2.HorizontalAdd(Avx2.HorizontalAdd(first, second), Avx2.HorizontalAdd(third, fourth));
        return sums.GetLower() + sums.GetUpper();
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining | MethodImplOptions.AggressiveOptimization)]
    public static uint EstimateRows(byte* block, ScanTable table, float limit)
    {
        // Sum each row's lookup table entries, eight dimensions per iteration. Each 16-bit lane holds the entries of an even and an
        // odd slot, so `even` also accumulates 256 times the odd slot's entry. That excess is subtracted after the loop.
        Vector256<ushort> even = default, odd = default, evenHigh = default, oddHigh = default;
        byte* codes = block + (2 * SignBlock.GroupRows * sizeof(float)), entries = table.Entries;
        Vector256<byte> nibbleMask = Vector256.Create((byte)15);
        for (int i = 0; i < table.Groups * 16; i += 32)
        {
            Vector256<byte> code = Vector256.Load(codes + i), values = Vector256.Load(entries + i);
            Vector256<ushort> x = Avx2.Shuffle(values, code & nibbleMask).AsUInt16();
            Vector256<ushort> y = Avx2.Shuffle(values, (code.AsUInt16() >> 4).AsByte() & nibbleMask).AsUInt16();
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
        Vector256<int> first = default, second = default, third = default, fourth = default;
        for (nint word = 0; word < length >> 6; word++, query += 64)
        {
            Vector256<sbyte> low = Vector256.Load(query), high = Vector256.Load(query + 32);
            first += Masked(a + word, low, high);
            second += Masked(b + word, low, high);
            third += Masked(c + word, low, high);
            fourth += Masked(d + word, low, high);
        }

        Vector256<int> sums = Avx2.HorizontalAdd(Avx2.HorizontalAdd(first, second), Avx2.HorizontalAdd(third, fourth));
        return sums.GetLower() + sums.GetUpper();
    }

    /// <summary>
    /// Shifts larger keys up by one, four at a time, starting at the end. The key is then merged into its group of four without branching:
    /// new[i] = max(old[i−1], min(old[i], key)).
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining | MethodImplOptions.AggressiveOptimization)]
    public static int Insert(ulong* keys, int count, ulong key)
    {
        int index = count - 4;
        for (; index > 0 && keys[index - 1] > key; index -= 4) Vector256.Load(keys + index - 1).Store(keys + index);

        Vector256<ulong> current = Vector256.Load(keys + index);
        Vector256<ulong> previous = Avx2.Permute4x64(current, 0b10_01_00_00) & Vector256.Create(0, ~0UL, ~0UL, ~0UL);
        Vector256.Max(previous, Vector256.Min(current, Vector256.Create(key))).Store(keys + index);
        return index;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector256<int> Masked(ulong* word, Vector256<sbyte> low, Vector256<sbyte> high)
    {
        Vector256<ulong> bits = Avx2.ShiftRightLogicalVariable(Avx2.BroadcastScalarToVector256(word), Vector256<ulong>.Indices);
        Vector256<short> sums = Avx2.MultiplyAddAdjacent(bits.AsByte() & Vector256<byte>.One, low)
            + Avx2.MultiplyAddAdjacent((bits >> 4).AsByte() & Vector256<byte>.One, high);
        return Avx2.MultiplyAddAdjacent(sums, Vector256<short>.One);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static uint Estimate(Vector256<ushort> even, Vector256<ushort> odd, int from, byte* block, in ScanTable table, float limit)
    {
        Vector128<ushort> evens = even.GetLower() + even.GetUpper(), odds = odd.GetLower() + odd.GetUpper();
        return EstimateSlots(Sse2.UnpackLow(evens, odds), from, block, table, limit)
            | (EstimateSlots(Sse2.UnpackHigh(evens, odds), from + 8, block, table, limit) << 8);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static uint EstimateSlots(Vector128<ushort> sums, int slot, byte* block, in ScanTable table, float limit)
    {
        float* first = (float*)block + slot;
        Vector256<float> floatSums = Vector256.ConvertToSingle(Avx2.ConvertToVector256Int32(sums));
        Vector256<float> signDot = (floatSums * Vector256.Create(table.Step)) + Vector256.Create(table.Offset);
        Vector256<float> distances = Vector256.Load(first) + (Vector256.Load(first + SignBlock.GroupRows) * signDot);
        return Vector256.LessThan(distances, Vector256.Create(limit)).ExtractMostSignificantBits();
    }
}
