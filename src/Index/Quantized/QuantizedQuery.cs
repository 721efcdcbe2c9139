using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using MiniMilvus.Index.Quantized.Kernels;

namespace MiniMilvus.Index.Quantized;

/// <summary>
/// A query vector in the two forms that a graph search needs: as int8 for distances to nodes, and as a lookup table for estimates from the
/// neighbors' sign bits.
/// </summary>
internal readonly unsafe struct QuantizedQuery
{
    private readonly sbyte* _codes;
    private readonly float _norm;
    private readonly float _factor;
    private readonly int _dotBias; // Stored codes are offset by 128, which adds this amount to each dot product.

    private QuantizedQuery(QuantizedScratch scratch, in QuantizedRecords records, float scale, int sum, float norm)
    {
        _codes = scratch.Codes;
        _norm = norm;
        _factor = -2 * scale;
        _dotBias = 128 * sum;
        Scale = scale;
        Tolerance = records.Padded * scale * scale;
        Table = ScanTable.Fill(scratch.Query, records.Coded, scratch.Table);
    }

    public float Scale { get; }

    /// <summary>The tolerance for squared distances: about six times the rounding error between equal vectors.</summary>
    public float Tolerance { get; }

    public ScanTable Table { get; }

    /// <summary>The squared distance to the centroid.</summary>
    public float Norm => _norm;

    public static QuantizedQuery Of(ReadOnlySpan<float> query, Int8Encoder encoder, in QuantizedRecords records, QuantizedScratch scratch)
    {
        encoder.Project(query, encoder.QueryFactor(query), scratch.Query);
        (float scale, int sum, float norm) = Int8Encoder.Round(scratch.Query, records.Padded, scratch.Codes);
        return new QuantizedQuery(scratch, records, scale, sum, norm);
    }

    /// <summary>Uses a node's stored vector as the query, to find neighbors for that node.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static QuantizedQuery Of(int node, in QuantizedRecords records, QuantizedScratch scratch)
    {
        byte* code = records.Code(node);
        sbyte* codes = scratch.Codes;
        float* values = scratch.Query;
        NodeMetadata metadata = *records.Metadata(node);
        for (int i = 0; i < records.Padded; i++)
        {
            codes[i] = (sbyte)(code[i] - 128);
            values[i] = codes[i] * metadata.Scale;
        }

        return new QuantizedQuery(scratch, records, metadata.Scale, metadata.Sum, metadata.Norm);
    }

    /// <summary>The squared int8 distance to a node, including <see cref="NodeMetadata.Weight"/>. Never negative.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining | MethodImplOptions.AggressiveOptimization)]
    public float DistanceTo<TKernels>(int node, in QuantizedRecords records)
        where TKernels : struct, IGraphKernels
    {
        byte* code = records.Code(node);
        NodeMetadata* metadata = (NodeMetadata*)(code + records.Padded);
        return Distance(metadata, TKernels.Dot(code, _codes, records.Padded));
    }

    /// <summary>Computes the distances to four nodes and writes each as a <see cref="BeamKey"/>.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining | MethodImplOptions.AggressiveOptimization)]
    public void DistancesTo4<TKernels>(int* nodes, in QuantizedRecords records, ulong* keys)
        where TKernels : struct, IGraphKernels
    {
        byte* a = records.Code(nodes[0]), b = records.Code(nodes[1]), c = records.Code(nodes[2]), d = records.Code(nodes[3]);
        int padded = records.Padded;
        Vector128<int> sums = TKernels.Dot4(a, b, c, d, _codes, padded);
        keys[0] = BeamKey.Of(Distance((NodeMetadata*)(a + padded), sums[0]), nodes[0]);
        keys[1] = BeamKey.Of(Distance((NodeMetadata*)(b + padded), sums[1]), nodes[1]);
        keys[2] = BeamKey.Of(Distance((NodeMetadata*)(c + padded), sums[2]), nodes[2]);
        keys[3] = BeamKey.Of(Distance((NodeMetadata*)(d + padded), sums[3]), nodes[3]);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private float Distance(NodeMetadata* metadata, int product)
    {
        float distance = _norm + metadata->Norm + (_factor * metadata->Scale * (product - _dotBias));
        return distance > 0 ? distance : 0;
    }
}

/// <summary>Packs (squared distance, node) into one sortable integer. The lowest bit marks expanded nodes.</summary>
internal static class BeamKey
{
    public const ulong Expanded = 1;

    /// <summary>An empty slot; sorts last.</summary>
    public const ulong None = ulong.MaxValue;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ulong Of(float distance, int node) => ((ulong)BitConverter.SingleToUInt32Bits(distance) << 32) | ((uint)node << 1);

    /// <summary>The largest key with this distance.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ulong LastOf(float distance) => ((ulong)BitConverter.SingleToUInt32Bits(distance) << 32) | uint.MaxValue;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int Node(ulong key) => (int)((uint)key >> 1);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static float Distance(ulong key) => BitConverter.UInt32BitsToSingle((uint)(key >> 32));
}
