using System.Runtime.Intrinsics;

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
    public static uint EstimateNeighbors(byte* block, ScanTable table, float nodeDistance, float limit, float* estimates)
    {
        float* first = (float*)block, second = first + QuantizedRecords.BlockSlots;
        byte* codes = block + (2 * QuantizedRecords.BlockSlots * sizeof(float));
        uint belowLimit = 0;
        for (int slot = 0; slot < QuantizedRecords.BlockSlots; slot++)
        {
            int sum = 0;
            for (int group = 0; group < table.Groups; group++)
                sum += table.Entries[(16 * group) + ((codes[(16 * group) + (slot % 16)] >> (slot / 16 * 4)) & 15)];
            estimates[slot] = nodeDistance + first[slot] + (second[slot] * ((sum * table.Step) + table.Offset));
            if (estimates[slot] < limit) belowLimit |= 1u << slot;
        }

        return belowLimit;
    }

    public static void EncodeLink(byte* node, byte* neighbor, int padded, int coded, byte* block, int slot)
    {
        NodeMetadata* origin = (NodeMetadata*)(node + padded), other = (NodeMetadata*)(neighbor + padded);
        byte* codes = block + (2 * QuantizedRecords.BlockSlots * sizeof(float)) + (slot % 16);
        int shift = slot / 16 * 4, keepMask = 0xF0 >> shift;
        float squares = 0, absSum = 0, signedSum = 0;
        for (int i = 0; i < padded; i++)
        {
            float from = (node[i] - 128) * origin->Scale, difference = ((neighbor[i] - 128) * other->Scale) - from;
            squares += difference * difference;
            if (i >= coded) continue;
            absSum += Math.Abs(difference);
            signedSum += difference >= 0 ? from : -from;
            byte* code = codes + (i / 4 * 16);
            if (i % 4 == 0) *code = (byte)(*code & keepMask);
            if (difference >= 0) *code |= (byte)(1 << ((i % 4) + shift));
        }

        SetFactors(origin, other, squares, absSum, signedSum, (float*)block, slot);
    }

    /// <summary>
    /// Stores the two factors from which a search estimates the distance to a neighbor. Let q be the query, n the node, d the vector
    /// from the node to the neighbor, and s the signs (±1) of d:
    /// <code>
    /// |q − neighbor|² = |q − n|² + |d|² − 2 (q − n)·d
    /// (q − n)·d       ≈ (q·s − n·s) |d|² / (d·s)
    /// </code>
    /// The first factor collects the terms that do not depend on q. The second is the coefficient of q·s.
    /// </summary>
    /// <param name="squares">|d|².</param>
    /// <param name="absSum">d·s.</param>
    /// <param name="signedSum">n·s.</param>
    public static void SetFactors(
        NodeMetadata* origin, NodeMetadata* other, float squares, float absSum, float signedSum, float* block, int slot)
    {
        float factor = absSum > 0 ? squares / absSum : 0;
        block[slot] = squares + other->Weight - origin->Weight + (2 * factor * signedSum);
        block[QuantizedRecords.BlockSlots + slot] = -2 * factor;
    }

    public static int Insert(ulong* keys, int count, ulong key)
    {
        int index = count - 1;
        for (; index > 0 && keys[index - 1] > key; index--) keys[index] = keys[index - 1];
        if (keys[index] > key) keys[index] = key;
        return index;
    }
}
