using System.Numerics.Tensors;

namespace MiniMilvus.Index.Tests;

/// <summary>Seeded unit vectors on 100 topics, with 24 main directions.</summary>
internal sealed class Embeddings(int dimension)
{
    private const int Directions = 24, Topics = 100;
    private readonly float[] _topics = Data.Uniform(1, Topics, Directions), _axes = Data.Uniform(2, Directions, dimension);
    private readonly Random _random = new(3);

    public static float[] Many(int count, Func<int, float[]> row) => [.. Enumerable.Range(0, count).SelectMany(row)];

    public float[] Next()
    {
        float[] meaning = Near(_topics.AsSpan(_random.Next(Topics) * Directions, Directions), 1), vector = Near(new float[dimension], 1);
        for (int i = 0; i < Directions; i++)
            TensorPrimitives.MultiplyAdd(_axes.AsSpan(i * dimension, dimension), meaning[i], vector, vector);
        TensorPrimitives.Divide(vector, TensorPrimitives.Norm(vector), vector);
        return vector;
    }

    public float[] Near(ReadOnlySpan<float> center, float noise)
    {
        float[] vector = [.. center];
        foreach (ref float value in vector.AsSpan()) value += noise * ((2 * _random.NextSingle()) - 1);
        return vector;
    }
}
