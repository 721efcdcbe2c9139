using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using MiniMilvus.Index.Quantized.Kernels;

namespace MiniMilvus.Index.Quantized;

/// <summary>
/// The nodes at which a search may start. Scanning them replaces the descent through HNSW's upper levels. Their sign bits are copied into
/// one array, so that the scan is sequential.
/// </summary>
internal readonly unsafe struct EntryPoints
{
    private readonly int[] _nodes;
    private readonly ulong[] _signs;

    /// <param name="nodes">A multiple of four nodes.</param>
    public EntryPoints(int[] nodes, in QuantizedRecords records)
    {
        int words = (int)(records.Signs(1) - records.Signs(0));
        (_nodes, _signs) = (nodes, new ulong[nodes.Length * words]);
        for (int i = 0; i < nodes.Length; i++) new ReadOnlySpan<ulong>(records.Signs(nodes[i]), words).CopyTo(_signs.AsSpan(i * words));
    }

    /// <summary>The entry point with the smallest estimated distance.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public int Nearest<TKernels>(in QuantizedQuery query, int padded)
        where TKernels : struct, IGraphKernels
    {
        (float best, int nearest, int words) = (float.MaxValue, 0, _signs.Length / _nodes.Length);
        fixed (ulong* signs = _signs)
        {
            for (int first = 0; first < _nodes.Length; first += 4)
            {
                ulong* at = signs + (first * words);
                Vector128<float> estimates = query.Estimate4<TKernels>(at, at + words, at + (2 * words), at + (3 * words), padded, out _);
                for (int i = 0; i < 4 && Vector128.LessThanAny(estimates, Vector128.Create(best)); i++)
                {
                    if (estimates[i] < best) (best, nearest) = (estimates[i], first + i);
                }
            }
        }

        return _nodes[nearest];
    }
}
