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

    public static uint Near(byte* block, ScanTable table, float start, float limit, float* estimates)
    {
        float* first = (float*)block, second = first + QuantizedRecords.BlockSlots;
        byte* codes = block + (2 * QuantizedRecords.BlockSlots * sizeof(float));
        uint near = 0;
        for (int slot = 0; slot < QuantizedRecords.BlockSlots; slot++)
        {
            int sum = 0;
            for (int group = 0; group < table.Groups; group++)
                sum += table.Entries[(16 * group) + ((codes[(16 * group) + (slot % 16)] >> (slot / 16 * 4)) & 15)];
            estimates[slot] = start + first[slot] + (second[slot] * ((sum * table.Step) + table.Offset));
            if (estimates[slot] < limit) near |= 1u << slot;
        }

        return near;
    }

    public static void Link(byte* node, byte* neighbor, int padded, int coded, byte* block, int slot)
    {
        NodeNumbers* origin = (NodeNumbers*)(node + padded), other = (NodeNumbers*)(neighbor + padded);
        byte* codes = block + (2 * QuantizedRecords.BlockSlots * sizeof(float)) + (slot % 16);
        int shift = slot / 16 * 4, keep = 0xF0 >> shift;
        float squares = 0, absSum = 0, signedSum = 0;
        for (int i = 0; i < padded; i++)
        {
            float from = (node[i] - 128) * origin->Scale, difference = ((neighbor[i] - 128) * other->Scale) - from;
            squares += difference * difference;
            if (i >= coded) continue;
            absSum += Math.Abs(difference);
            signedSum += difference >= 0 ? from : -from;
            byte* code = codes + (i / 4 * 16);
            if (i % 4 == 0) *code = (byte)(*code & keep);
            if (difference >= 0) *code |= (byte)(1 << ((i % 4) + shift));
        }

        SetFactors(origin, other, squares, absSum, signedSum, (float*)block, slot);
    }

    /// <summary>
    /// With n the node, y the neighbor, d = y − n and s the signs of d: |q−y|² = |q−n|² + |d|² − 2 (q−n)·d, and (q−n)·d ≈ (q−n)·s ·
    /// |d|²/(d·s).
    /// </summary>
    public static void SetFactors(
        NodeNumbers* origin, NodeNumbers* other, float squares, float absSum, float signedSum, float* block, int slot)
    {
        float factor = absSum > 0 ? squares / absSum : 0;
        block[slot] = squares + other->Weight - origin->Weight + (2 * factor * signedSum);
        block[QuantizedRecords.BlockSlots + slot] = -2 * factor;
    }

    public static int Insert(ulong* keys, int count, ulong key)
    {
        int place = count - 1;
        for (; place > 0 && keys[place - 1] > key; place--) keys[place] = keys[place - 1];
        if (keys[place] > key) keys[place] = key;
        return place;
    }
}
