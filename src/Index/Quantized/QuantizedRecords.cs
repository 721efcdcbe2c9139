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
/// Computes the addresses of a node's data (docs/formats/graph-2.md). The int8 vectors and the neighbor lists are in separate sections,
/// because a search reads a vector for every distance, but a list only when it expands the node. A list holds the neighbor IDs, followed by
/// one block per 32 neighbors. A block holds the sign bits and two factors per neighbor, from which distances are estimated.
/// </summary>
internal readonly unsafe struct QuantizedRecords
{
    public const int BlockSlots = 32;
    private readonly byte* _codes;
    private readonly byte* _lists;
    private readonly nint _codeBytes;
    private readonly nint _listBytes;
    private readonly int _blocksOffset;
    private readonly int _blockBytes;

    /// <param name="rows">The number of visible nodes.</param>
    /// <param name="isGrowing">Whether a writer may change lists concurrently.</param>
    public QuantizedRecords(QuantizedLayout layout, byte* start, int rows, bool isGrowing)
    {
        _codes = start + QuantizedLayout.CodesOffset;
        _lists = start + layout.ListsOffset;
        _codeBytes = layout.CodeBytes;
        _listBytes = layout.ListBytes;
        _blocksOffset = layout.BlocksOffset;
        _blockBytes = layout.BlockBytes;
        Rows = rows;
        IsGrowing = isGrowing;
        Padded = layout.Padded;
        Coded = layout.Coded;
        Slots = layout.Slots;
    }

    public int Rows { get; }

    public bool IsGrowing { get; }

    /// <summary>The dimension, rounded up to a multiple of 64.</summary>
    public int Padded { get; }

    /// <summary>The number of dimensions for which a link stores a sign bit.</summary>
    public int Coded { get; }

    /// <summary>Neighbor slots per node: 32 or 64.</summary>
    public int Slots { get; }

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

    /// <summary>The node's neighbor IDs; −1 marks a free slot.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public int* Links(int node) => (int*)(_lists + (node * _listBytes));

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public byte* Block(int node, int block) => _lists + (node * _listBytes) + _blocksOffset + ((nint)block * _blockBytes);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void PrefetchCode(int node) => Prefetch.Bytes(Code(node), _codeBytes);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void PrefetchLinks(int node) => Prefetch.Bytes(Links(node), _listBytes);
}
