namespace MiniMilvus.Experiments;

/// <summary>
/// A vector for every key, computed from the key and a seed, so that any row can be verified without storing it. Like real embeddings, the
/// vectors have a low intrinsic dimension.
/// </summary>
internal sealed class SyntheticVectors(int seed, int dimension = SyntheticVectors.Dimension)
{
    public const int Dimension = 128;
    private const int IntrinsicDimension = 24;

    private readonly float[] _basis = [.. Enumerable.Range(0, IntrinsicDimension * dimension).Select(i => Noise(seed, -1, i))];

    /// <summary>The vectors of consecutive keys, one after the other.</summary>
    public float[] Of(long firstKey, int count = 1)
    {
        var vectors = new float[count * dimension];
        for (var row = 0; row < count; row++)
        {
            var vector = vectors.AsSpan(row * dimension, dimension);
            for (var axis = 0; axis < IntrinsicDimension; axis++)
            {
                System.Numerics.Tensors.TensorPrimitives.MultiplyAdd(
                    _basis.AsSpan(axis * dimension, dimension), Noise(seed, firstKey + row, axis), vector, vector);
            }
        }

        return vectors;
    }

    /// <summary>A value in [-0.5, 0.5), from the finalizer of SplitMix64.</summary>
    private static float Noise(int seed, long key, int index)
    {
        var z = (((ulong)seed << 52) + ((ulong)key << 12) + (ulong)index) * 0x9E3779B97F4A7C15;
        z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9;
        z = (z ^ (z >> 27)) * 0x94D049BB133111EB;
        return ((z >> 40) / (float)(1 << 24)) - 0.5f;
    }
}
