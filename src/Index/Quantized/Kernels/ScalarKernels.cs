using System.Runtime.Intrinsics;
using MiniMilvus.Index.Scan;

namespace MiniMilvus.Index.Quantized.Kernels;

/// <summary>The reference implementation, and the fallback without SIMD.</summary>
internal readonly unsafe struct ScalarKernels : IGraphKernels
{
    public static int Dot(byte* code, sbyte* query, int length)
    {
        int sum = 0;
        for (int i = 0; i < length; i++) sum += code[i] * query[i];
        return sum;
    }

    public static Vector128<int> Dot4(byte* a, byte* b, byte* c, byte* d, sbyte* query, int length) =>
        Vector128.Create(Dot(a, query, length), Dot(b, query, length), Dot(c, query, length), Dot(d, query, length));

    // A block holds the 32 first factors, the 32 second factors, and then 16 bytes of sign bits per group of four dimensions. Byte i of
    // a group holds the four bits of slot i in its low nibble, and those of slot i + 16 in its high nibble.
    public static uint EstimateRows(byte* block, ScanTable table, float limit)
    {
        float* first = (float*)block, second = first + SignBlock.GroupRows;
        byte* codes = block + (2 * SignBlock.GroupRows * sizeof(float));
        uint belowLimit = 0;
        for (int slot = 0; slot < SignBlock.GroupRows; slot++)
        {
            int sum = 0;
            for (int group = 0; group < table.Groups; group++)
                sum += table.Entries[(16 * group) + ((codes[(16 * group) + (slot % 16)] >> (slot / 16 * 4)) & 15)];
            if (first[slot] + (second[slot] * ((sum * table.Step) + table.Offset)) < limit) belowLimit |= 1u << slot;
        }

        return belowLimit;
    }

    public static Vector128<int> MaskedSums(ulong* a, ulong* b, ulong* c, ulong* d, sbyte* query, int length) =>
        Vector128.Create(Masked(a, query, length), Masked(b, query, length), Masked(c, query, length), Masked(d, query, length));

    private static int Masked(ulong* words, sbyte* query, int length)
    {
        int sum = 0;
        for (int i = 0; i < length; i++) sum += (int)((words[i / 64] >> ((i % 8 * 8) + (i / 8 % 8))) & 1) * query[i];
        return sum;
    }

    public static int Insert(ulong* keys, int count, ulong key)
    {
        int index = count - 1;
        for (; index > 0 && keys[index - 1] > key; index--) keys[index] = keys[index - 1];
        if (keys[index] > key) keys[index] = key;
        return index;
    }
}
