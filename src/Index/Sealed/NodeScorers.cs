using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;
using MiniMilvus.Index.Distances;

namespace MiniMilvus.Index.Sealed;

/// <summary>
/// Computes distances from one query to nodes. Implementations are structs, so the JIT inlines them into the search. They do no bounds
/// checks, because node numbers are validated before they are followed.
/// </summary>
internal interface INodeScorer
{
    /// <summary>The distance to one node.</summary>
    float DistanceTo(int node);

    /// <summary>Four distances, bit-identical to <see cref="DistanceTo"/>.</summary>
    Vector128<float> DistancesTo(int a, int b, int c, int d);

    void Prefetch(int node);
}

/// <summary>Full-precision distances, bit-identical to those of a scan.</summary>
internal readonly unsafe struct FloatNodes<TMetric>(byte* records, nint stride, float* norms, float* query, int dimension) : INodeScorer
    where TMetric : struct, IMetric
{
    private const int PrefetchBytesMax = 512;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public float DistanceTo(int node)
    {
        float distance = FloatSums<TMetric>.Distance(in *query, in *VectorOf(node), dimension);
        return TMetric.UsesNorms ? distance * norms[node] : distance;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public Vector128<float> DistancesTo(int a, int b, int c, int d)
    {
        Vector128<float> distances =
            FourRows<TMetric>.Distances(in *query, in *VectorOf(a), in *VectorOf(b), in *VectorOf(c), in *VectorOf(d), dimension);
        return TMetric.UsesNorms ? distances * Vector128.Create(norms[a], norms[b], norms[c], norms[d]) : distances;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Prefetch(int node)
    {
        if (!Sse.IsSupported) return;
        byte* record = records + (node * stride);
        int bytes = Math.Min(dimension * sizeof(float), PrefetchBytesMax);
        for (int offset = 0; offset < bytes; offset += 64) Sse.Prefetch0(record + offset);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private float* VectorOf(int node) => (float*)(records + (node * stride));
}
