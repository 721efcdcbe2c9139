using System.Runtime.CompilerServices;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Index.Distances;

/// <summary>
/// A metric and a dimension. Internally every metric is a <em>distance</em>, where smaller is closer: squared L2, or the negated inner
/// product or cosine. <see cref="Score"/> converts a distance to the score that Milvus reports. Negation is exact, so it preserves
/// precision and ranking.
/// </summary>
public readonly record struct VectorSpace
{
    /// <summary>The largest dimension that Milvus accepts for a float vector.</summary>
    public const int DimensionMax = 32768;

    /// <summary>Creates a space; the dimension must lie in 1..<see cref="DimensionMax"/>.</summary>
    public VectorSpace(MetricType metric, int dimension)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(dimension, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(dimension, DimensionMax);
        if (metric is not (MetricType.L2 or MetricType.IP or MetricType.Cosine))
            throw new ArgumentOutOfRangeException(nameof(metric), metric, "expected L2, IP or Cosine");
        Metric = metric;
        Dimension = dimension;
    }

    /// <summary>The metric.</summary>
    public MetricType Metric { get; }

    /// <summary>The number of elements in a vector.</summary>
    public int Dimension { get; }

    /// <summary>The internal distance between two raw vectors. Slow for cosine, because it computes both norms.</summary>
    public float Distance(ReadOnlySpan<float> a, ReadOnlySpan<float> b) => Metric switch
    {
        MetricType.L2 => L2Squared.Compute(a, b),
        MetricType.IP => -InnerProduct.Compute(a, b),
        _ => -(InnerProduct.Compute(a, b) * InnerProduct.InverseNorm(a) * InnerProduct.InverseNorm(b)),
    };

    /// <summary>The score that Milvus reports for an internal distance: L2 squared, inner product or cosine.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public float Score(float distance) => Metric == MetricType.L2 ? distance : 0f - distance; // Unlike -distance, never yields −0.

    /// <summary>The inverse of <see cref="Score"/>, used for the radius of a range search.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public float DistanceOfScore(float score) => Metric == MetricType.L2 ? score : 0f - score;

    /// <summary>Copies a query into <paramref name="prepared"/>, normalized if the metric is cosine.</summary>
    public void Prepare(ReadOnlySpan<float> query, Span<float> prepared)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(query.Length, Dimension);
        if (Metric != MetricType.Cosine)
        {
            query.CopyTo(prepared);
            return;
        }

        float scale = InnerProduct.InverseNorm(query);
        for (int i = 0; i < query.Length; i++) prepared[i] = query[i] * scale;
    }
}
