using System.Runtime.Intrinsics;
using MiniMilvus.Index.Scan;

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

    /// <summary>For each of four nodes, sums the query's values in the dimensions whose sign bit is set.</summary>
    /// <remarks>A word covers 64 dimensions. Bit j of its byte i is dimension 8j + i, so a shift and a mask select eight.</remarks>
    static abstract Vector128<int> MaskedSums(ulong* a, ulong* b, ulong* c, ulong* d, sbyte* query, int length);

    /// <summary>Estimates the distances from a query to 32 consecutive rows by table lookups (FastScan).</summary>
    /// <param name="block">The rows' factors and sign bits, written by <see cref="SignBlock"/>.</param>
    /// <param name="table">
    /// The query's lookup table. It is passed by value because an <c>in</c> parameter makes the compiler add a forwarding method, which is
    /// not inlined.
    /// </param>
    /// <returns>A bit for each row whose estimate is below the limit.</returns>
    static abstract uint EstimateRows(byte* block, ScanTable table, float limit);

    /// <summary>Inserts a key into a sorted list of fixed length, dropping the largest key.</summary>
    /// <param name="count">The list's length, a multiple of 8.</param>
    /// <returns>A lower bound on the key's index. Earlier entries are unchanged.</returns>
    static abstract int Insert(ulong* keys, int count, ulong key);
}
