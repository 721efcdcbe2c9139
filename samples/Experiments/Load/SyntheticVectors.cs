using System.Numerics.Tensors;
using MiniMilvus.Client;

namespace MiniMilvus.Experiments;

/// <summary>A vector for every number, and queries. Callers must not modify them.</summary>
internal interface IVectors
{
    SimilarityMetricType Metric => SimilarityMetricType.L2;

    /// <summary>The vectors of consecutive numbers, one after the other.</summary>
    float[] Of(long firstKey, int count = 1);

    float[] Query(int number) => Of(-2 - number);

    /// <summary>Smaller is nearer. For cosine, the vectors have been normalized.</summary>
    float Distance(float[] a, float[] b) =>
        Metric == SimilarityMetricType.L2 ? TensorPrimitives.Distance(a, b) : -TensorPrimitives.Dot(a, b);
}

/// <summary>
/// A vector for every key, computed from the key and a seed, so that any row can be verified without storing it. Like real embeddings, the
/// vectors have a low intrinsic dimension.
/// </summary>
internal sealed class SyntheticVectors(int seed, int dimension = SyntheticVectors.Dimension) : IVectors
{
    public const int Dimension = 128;
    private const int IntrinsicDimension = 24;

    private readonly float[] _basis = [.. Enumerable.Range(0, IntrinsicDimension * dimension).Select(i => Noise(seed, -1, i))];

    public float[] Of(long firstKey, int count = 1)
    {
        var vectors = new float[count * dimension];
        for (var row = 0; row < count; row++)
        {
            var vector = vectors.AsSpan(row * dimension, dimension);
            for (var axis = 0; axis < IntrinsicDimension; axis++)
            {
                TensorPrimitives.MultiplyAdd(
                    _basis.AsSpan(axis * dimension, dimension), Noise(seed, firstKey + row, axis), vector, vector);
            }
        }

        return vectors;
    }

    /// <summary>A value in [-0.5, 0.5), from the finalizer of SplitMix64.</summary>
    public static float Noise(int seed, long key, int index)
    {
        var z = (((ulong)seed << 52) + ((ulong)key << 12) + (ulong)index) * 0x9E3779B97F4A7C15;
        z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9;
        z = (z ^ (z >> 27)) * 0x94D049BB133111EB;
        return ((z >> 40) / (float)(1 << 24)) - 0.5f;
    }
}
