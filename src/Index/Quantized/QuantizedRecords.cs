using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using MiniMilvus.Index.Quantized.Kernels;

namespace MiniMilvus.Index.Quantized;

/// <summary>What stands behind the int8 code of a node: value ≈ <see cref="Scale"/> · (code − 128).</summary>
[StructLayout(LayoutKind.Sequential)]
internal struct NodeNumbers
{
    public const int Bytes = 16;

    /// <summary>Squared length of what the code stands for, with <see cref="Weight"/>.</summary>
    public float Norm;

    public float Scale;

    /// <summary>Σ (code − 128).</summary>
    public int Sum;

    /// <summary>What is added to each squared distance to this node, so that their order is that of the metric; 0 for L2.</summary>
    public float Weight;
}

/// <summary>
/// Where the parts of a node lie. Its int8 code and its numbers, which are read whenever somebody's neighbor is measured, lie apart from
/// its list, which is read when a walk comes to it: the ids of its neighbors, and for each 32 of them a block with two factors each and
/// their sign codes, as FastScan reads them (docs/formats/graph-2.md).
/// </summary>
internal readonly unsafe struct QuantizedRecords
{
    public const int BlockSlots = 32;
    private readonly byte* _codes;
    private readonly byte* _lists;
    private readonly nint _codeBytes;
    private readonly nint _listBytes;
    private readonly int _blocksAt;
    private readonly int _blockBytes;

    /// <param name="layout">Of the bytes.</param>
    /// <param name="start">Where they begin.</param>
    /// <param name="rows">Nodes to look at; others are passed by.</param>
    /// <param name="isGrowing">Whether a writer changes lists meanwhile.</param>
    public QuantizedRecords(QuantizedLayout layout, byte* start, int rows, bool isGrowing)
    {
        _codes = start + QuantizedLayout.CodesAt;
        _lists = start + layout.ListsAt;
        _codeBytes = layout.CodeBytes;
        _listBytes = layout.ListBytes;
        _blocksAt = layout.BlocksAt;
        _blockBytes = layout.BlockBytes;
        Rows = rows;
        IsGrowing = isGrowing;
        Padded = layout.Padded;
        Coded = layout.Coded;
        Slots = layout.Slots;
    }

    public int Rows { get; }

    public bool IsGrowing { get; }

    /// <summary>Values of a rotated vector: the dimension, rounded up.</summary>
    public int Padded { get; }

    /// <summary>How many of them have a sign in the codes.</summary>
    public int Coded { get; }

    /// <summary>Neighbors that a node has room for: 32 or 64.</summary>
    public int Slots { get; }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public byte* Code(int node) => _codes + (node * _codeBytes);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public NodeNumbers* Numbers(int node) => (NodeNumbers*)(Code(node) + Padded);

    /// <summary>Copies a node's int8 vector as signed bytes, the form that one operand of a dot product needs.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void CopySigned(int node, sbyte* to)
    {
        byte* code = Code(node);
        for (int i = 0; i < Padded; i += 16) (Vector128.Load(code + i) ^ Vector128.Create((byte)128)).Store((byte*)to + i);
    }

    /// <summary>The squared distance, including both weights, between a node and a copy from <see cref="CopySigned"/>.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public float Distance<TKernels>(int node, sbyte* copy, in NodeNumbers other)
        where TKernels : struct, IGraphKernels
    {
        NodeNumbers* numbers = Numbers(node);
        int product = TKernels.Dot(Code(node), copy, Padded) - (128 * other.Sum);
        return numbers->Norm + other.Norm - (2 * numbers->Scale * other.Scale * product);
    }

    /// <summary>Neighbors; −1 = free.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public int* Links(int node) => (int*)(_lists + (node * _listBytes));

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public byte* Block(int node, int block) => _lists + (node * _listBytes) + _blocksAt + ((nint)block * _blockBytes);

    /// <summary>Asks the cache for the code of a node and its numbers.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void PrefetchCode(int node) => Prefetch.Bytes(Code(node), _codeBytes);

    /// <summary>Asks the cache for the neighbors of a node and their codes.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void PrefetchLinks(int node) => Prefetch.Bytes(Links(node), _listBytes);
}
