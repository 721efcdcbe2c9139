using System.Runtime.Intrinsics;

namespace MiniMilvus.Index.Quantized.Kernels;

/// <summary>
/// The hot loops of a quantized graph, passed as a type argument to specialize searches per instruction set. <see cref="ScalarKernels"/> is
/// the reference: the others match its integers and signs exactly, and its floats up to rounding.
/// </summary>
internal unsafe interface IGraphKernels
{
    /// <summary>Σ code · query; the length is a multiple of 64.</summary>
    static abstract int Dot(byte* code, sbyte* query, int length);

    /// <summary>Computes <see cref="Dot"/> for four int8 vectors at once.</summary>
    static abstract Vector128<int> Dot4(byte* a, byte* b, byte* c, byte* d, sbyte* query, int length);

    /// <summary>Estimates of the distances from a query to the 32 neighbors of a block (FastScan).</summary>
    /// <param name="block">As <see cref="Link"/> writes it.</param>
    /// <param name="table">By value: for an <c>in</c> parameter the compiler adds a forwarding method, which is not inlined.</param>
    /// <param name="start">The distance to the node itself.</param>
    /// <returns>A bit for each neighbor whose estimate is below the limit.</returns>
    static abstract uint Near(byte* block, ScanTable table, float start, float limit, float* estimates);

    /// <summary>
    /// Encodes an edge as the signs of neighbor − node, plus two factors such that distance(query, neighbor) ≈ distance(query, node) +
    /// first + second · Σ ±query.
    /// </summary>
    /// <param name="node">An int8 vector followed by its NodeNumbers.</param>
    static abstract void Link(byte* node, byte* neighbor, int padded, int coded, byte* block, int slot);

    /// <summary>Puts a key into a sorted list and drops the last one.</summary>
    /// <param name="count">A multiple of 8.</param>
    /// <returns>A lower bound on the key's index. Earlier entries are unchanged.</returns>
    static abstract int Insert(ulong* keys, int count, ulong key);
}
