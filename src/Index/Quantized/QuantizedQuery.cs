using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using MiniMilvus.Index.Quantized.Kernels;

namespace MiniMilvus.Index.Quantized;

/// <summary>A query as an int8 vector, which is compared with the sign bits and the int8 vectors of nodes.</summary>
internal readonly unsafe struct QuantizedQuery
{
    /// <summary>Even a node that ties with the k-th result then gets an int8 distance with a probability of 99%.</summary>
    private const float Deviations = 2.3f;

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
    }

    public float Scale { get; }

    /// <summary>The tolerance for squared distances: about six times the rounding error between equal vectors.</summary>
    public float Tolerance { get; }

    public static QuantizedQuery Of(ReadOnlySpan<float> query, Int8Encoder encoder, in QuantizedRecords records, QuantizedScratch scratch)
    {
        encoder.ProjectQuery(query, scratch.Query);
        (float scale, int sum, float norm) = Int8Encoder.Round(scratch.Query, records.Padded, scratch.Codes);
        return new QuantizedQuery(scratch, records, scale, sum, norm);
    }

    /// <summary>Uses a node's stored vector as the query, to find neighbors for that node.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static QuantizedQuery Of(int node, in QuantizedRecords records, QuantizedScratch scratch)
    {
        records.CopySigned(node, scratch.Codes);
        NodeMetadata metadata = *records.Metadata(node);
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

    /// <summary>Estimates the squared distances to four nodes from their sign bits. See <see cref="SignFactors"/>.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining | MethodImplOptions.AggressiveOptimization)]
    public Vector128<float> Estimate4<TKernels>(ulong* a, ulong* b, ulong* c, ulong* d, int padded, out Vector128<float> deviations)
        where TKernels : struct, IGraphKernels
    {
        Vector128<int> products = (TKernels.MaskedSums(a, b, c, d, _codes, padded) << 1) - Vector128.Create(_dotBias >> 7);
        nint end = padded >> 6;
        SignFactors* w = (SignFactors*)(a + end), x = (SignFactors*)(b + end), y = (SignFactors*)(c + end), z = (SignFactors*)(d + end);
        deviations = Vector128.Create(w->Deviation, x->Deviation, y->Deviation, z->Deviation);
        return Vector128.Create(_norm) + Vector128.Create(w->Norm, x->Norm, y->Norm, z->Norm)
            + (Vector128.Create(w->Scale, x->Scale, y->Scale, z->Scale) * _factor * Vector128.ConvertToSingle(products));
    }

    /// <summary>
    /// Keeps the nodes that deserve an int8 distance, prefetches their vectors, and returns their count. A node is kept if it is estimated
    /// to be within <paramref name="limit"/>, or if it could be within <paramref name="kth"/> despite its estimate. Data that the sign bits
    /// describe poorly therefore costs time, not recall.
    /// </summary>
    /// <param name="nodes">At most 64, followed by three spare slots for padding.</param>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public int Preselect<TKernels>(int* nodes, int count, in QuantizedRecords records, ulong limit, ulong kth, int* kept)
        where TKernels : struct, IGraphKernels
    {
        // The distance of an empty slot is NaN, which rejects nothing.
        float near = BeamKey.Distance(Math.Min(kth, limit)) + Tolerance, margin = Deviations * MathF.Sqrt(near);
        int found = nodes[count] = nodes[count + 1] = nodes[count + 2] = 0;
        ulong isKept = 0;
        for (int first = 0; first < count; first += 4)
        {
            Vector128<float> estimates = Estimate4<TKernels>(records.Signs(nodes[first]), records.Signs(nodes[first + 1]),
                records.Signs(nodes[first + 2]), records.Signs(nodes[first + 3]), records.Padded, out Vector128<float> deviations);
            uint isFar = (Vector128.GreaterThan(estimates, Vector128.Create(BeamKey.Distance(limit)))
                & Vector128.GreaterThan(estimates, Vector128.Create(near) + (deviations * margin))).ExtractMostSignificantBits();
            isKept |= (ulong)(isFar ^ 15) << first;
        }

        for (; isKept != 0 && BitOperations.TrailingZeroCount(isKept) is var i && i < count; isKept &= isKept - 1)
            records.PrefetchCode(kept[found++] = nodes[i]);
        return found;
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
