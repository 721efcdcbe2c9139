using System.Runtime.InteropServices;

namespace MiniMilvus.Index.Distances;

/// <summary>Squared Euclidean distance of two float vectors, which is what Milvus reports for the metric L2.</summary>
public static class L2Squared
{
    /// <summary>Computes Σ (a[i]−b[i])². The spans must have the same length.</summary>
    public static float Compute(ReadOnlySpan<float> a, ReadOnlySpan<float> b)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(b.Length, a.Length);
        return FloatSums<L2Metric>.Compute(in MemoryMarshal.GetReference(a), in MemoryMarshal.GetReference(b), a.Length);
    }
}
