using System.Runtime.Intrinsics;

namespace MiniMilvus.Index.Quantized.Kernels;

/// <summary>
/// The inner loops of a quantized graph, with one implementation per instruction set. Searches take the implementation as a type argument,
/// so the JIT specializes them for it. All implementations must match <see cref="ScalarKernels"/>: exactly for integer results and sign
/// bits, and up to rounding for floats.
/// </summary>
internal unsafe interface IGraphKernels
{
    /// <summary>The dot product of a stored int8 vector and a quantized query. The length must be a multiple of 64.</summary>
    static abstract int Dot(byte* code, sbyte* query, int length);

    /// <summary>Computes <see cref="Dot"/> for four int8 vectors at once.</summary>
    static abstract Vector128<int> Dot4(byte* a, byte* b, byte* c, byte* d, sbyte* query, int length);

    /// <summary>Estimates the distances from a query to the 32 neighbors in a block by table lookups (FastScan).</summary>
    /// <param name="block">The neighbors' factors and sign bits, written by <see cref="EncodeLink"/>.</param>
    /// <param name="table">
    /// The query's lookup table. It is passed by value because an <c>in</c> parameter makes the compiler add a forwarding method, which is
    /// not inlined.
    /// </param>
    /// <param name="nodeDistance">The squared distance from the query to the node that owns the block.</param>
    /// <returns>A bit for each neighbor whose estimate is below the limit.</returns>
    static abstract uint EstimateNeighbors(byte* block, ScanTable table, float nodeDistance, float limit, float* estimates);

    /// <summary>
    /// Encodes a link into a slot of a block. It stores the signs (±1) of neighbor − node, one bit per dimension, and two factors a and b
    /// such that distance(query, neighbor) ≈ distance(query, node) + a + b · dot(signs, query).
    /// </summary>
    /// <param name="node">An int8 vector followed by its NodeMetadata.</param>
    /// <param name="padded">The vectors' dimension, including padding.</param>
    /// <param name="coded">The number of leading dimensions that get a sign bit.</param>
    static abstract void EncodeLink(byte* node, byte* neighbor, int padded, int coded, byte* block, int slot);

    /// <summary>Inserts a key into a sorted list of fixed length, dropping the largest key.</summary>
    /// <param name="count">The list's length, a multiple of 8.</param>
    /// <returns>A lower bound on the key's index. Earlier entries are unchanged.</returns>
    static abstract int Insert(ulong* keys, int count, ulong key);
}
