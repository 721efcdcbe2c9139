using System.Runtime.InteropServices;

namespace MiniMilvus.Index.Distances;

/// <summary>Inner product of two float vectors.</summary>
public static class InnerProduct
{
    /// <summary>Computes Σ a[i]·b[i]. The spans must have the same length.</summary>
    public static float Compute(ReadOnlySpan<float> a, ReadOnlySpan<float> b)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(b.Length, a.Length);
        return FloatSums<InnerProductMetric>.Compute(in MemoryMarshal.GetReference(a), in MemoryMarshal.GetReference(b), a.Length);
    }

    /// <summary>The inverse of the Euclidean norm, or 0 for the zero vector (whose cosine with anything is 0).</summary>
    public static float InverseNorm(ReadOnlySpan<float> vector)
    {
        float squared = Compute(vector, vector);
        return float.IsNormal(squared) ? 1f / MathF.Sqrt(squared) : InverseNormInDoublePrecision(vector);
    }

    /// <summary>The fallback for a vector whose squared norm overflows or underflows a float.</summary>
    private static float InverseNormInDoublePrecision(ReadOnlySpan<float> vector)
    {
        double squared = 0;
        foreach (float value in vector) squared += (double)value * value;
        return squared > 0 && double.IsFinite(squared) ? (float)Math.Min(float.MaxValue, 1 / Math.Sqrt(squared)) : 0f;
    }
}
