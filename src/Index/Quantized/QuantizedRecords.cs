using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using MiniMilvus.Index.Quantized.Kernels;

namespace MiniMilvus.Index.Quantized;

/// <summary>Metadata stored after a node's int8 vector: value ≈ <see cref="Scale"/> · (code − 128).</summary>
[StructLayout(LayoutKind.Sequential)]
internal struct NodeMetadata
{
    public const int Bytes = 16;

    /// <summary>The dequantized squared norm plus <see cref="Weight"/>.</summary>
    public float Norm;

    public float Scale;

    /// <summary>Σ (code − 128).</summary>
    public int Sum;

    /// <summary>A term added to squared L2 distances to this node, so that they rank nodes by IP or COSINE. 0 for L2.</summary>
    public float Weight;
}

/// <summary>
/// Stored after the sign bits of a node x. With the signs s as ±1, q·x ≈ <paramref name="Scale"/> · q·s (RaBitQ). The estimate is exact for
/// q = x. The squared distance that follows from it has a standard deviation of at most <paramref name="Deviation"/> · |q − x|.
/// </summary>
/// <param name="Norm">A copy of <see cref="NodeMetadata.Norm"/>, which is in another cache line.</param>
[StructLayout(LayoutKind.Sequential)]
internal readonly record struct SignFactors(float Norm, float Scale, float Deviation)
{
    public const int Bytes = 16;
}

/// <summary>
/// Computes the addresses of a node's data (docs/formats/graph-3.md). Sign bits, int8 vectors and neighbor lists are in separate sections,
/// because a search reads the bits of every node that it sees, the vectors of some, and a list only when it expands the node.
/// </summary>
internal readonly unsafe struct QuantizedRecords
{
    private readonly byte* _codes, _signs, _lists;
    private readonly nint _codeBytes, _signBytes, _listBytes;

    /// <param name="rows">The number of visible nodes.</param>
    public QuantizedRecords(QuantizedLayout layout, byte* start, int rows)
    {
        _codes = start + QuantizedLayout.CodesOffset;
        _signs = start + layout.SignsOffset;
        _lists = start + layout.ListsOffset;
        (_codeBytes, _signBytes, _listBytes) = (layout.CodeBytes, layout.SignBytes, layout.ListBytes);
        (Rows, Padded, Slots) = (rows, layout.Padded, layout.Slots);
    }

    public int Rows { get; }

    /// <summary>The dimension, rounded up to a multiple of 64.</summary>
    public int Padded { get; }

    /// <summary>Neighbor slots per node: 32 or 64.</summary>
    public int Slots { get; }

    /// <summary>If set, a node's vector and links must pass it before they are read.</summary>
    public GraphVerifier? Verifier { get; init; }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public byte* Code(int node) => _codes + (node * _codeBytes);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public NodeMetadata* Metadata(int node) => (NodeMetadata*)(Code(node) + Padded);

    /// <summary>Copies a node's vector as signed bytes. The dot product kernel takes one unsigned and one signed operand.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void CopySigned(int node, sbyte* to)
    {
        byte* code = Code(node);
        for (int i = 0; i < Padded; i += 16) (Vector128.Load(code + i) ^ Vector128.Create((byte)128)).Store((byte*)to + i);
    }

    /// <summary>The squared distance, including both weights, between a node and a copy from <see cref="CopySigned"/>.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public float Distance<TKernels>(int node, sbyte* copy, in NodeMetadata other)
        where TKernels : struct, IGraphKernels
    {
        NodeMetadata* metadata = Metadata(node);
        int product = TKernels.Dot(Code(node), copy, Padded) - (128 * other.Sum);
        return metadata->Norm + other.Norm - (2 * metadata->Scale * other.Scale * product);
    }

    /// <summary>The node's neighbor IDs; −1 marks a free slot. A writer may replace an ID at any time.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public int* Links(int node) => (int*)(_lists + (node * _listBytes));

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ulong* Signs(int node) => (ulong*)(_signs + (node * _signBytes));

    /// <summary>Derives a node's sign bits and factors from its int8 vector.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void EncodeSigns(int node)
    {
        ulong* code = (ulong*)Code(node), signs = Signs(node);
        long magnitudes = 0, squares = 0;
        for (int word = 0; word < Padded / 64; word++)
        {
            signs[word] = 0;
            for (int j = 0; j < 8; j++) signs[word] |= ((code[(8 * word) + j] >> 7) & 0x0101_0101_0101_0101) << j;
        }

        foreach (byte stored in new ReadOnlySpan<byte>(code, Padded))
        {
            int value = stored - 128;
            (magnitudes, squares) = (magnitudes + (value * ((value >> 31) | 1)), squares + (value * value));
        }

        float scale = (float)squares / Math.Max(1, magnitudes), step = Metadata(node)->Scale;
        float error = MathF.Sqrt(Math.Max(0, (scale * scale) - ((float)squares / Padded)));
        *(SignFactors*)(signs + (Padded / 64)) = new SignFactors(Metadata(node)->Norm, scale * step, 2 * error * step);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void PrefetchSigns(int node) => Prefetch.Bytes(Signs(node), _signBytes);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void PrefetchCode(int node) => Prefetch.Bytes(Code(node), _codeBytes);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void PrefetchLinks(int node) => Prefetch.Bytes(Links(node), Slots * sizeof(int));
}
