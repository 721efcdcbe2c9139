using System.Numerics.Tensors;
using System.Text.Json;

namespace MiniMilvus.Rag.Embedding;

/// <summary>
/// Identifies a model by the start of its vector for a fixed text. A name does not: llama.cpp accepts any name for the model that it runs.
/// </summary>
internal sealed class ModelProbe(ReadOnlyMemory<float> vector)
{
    /// <summary>Stored probes depend on this text.</summary>
    public const string Text = "The quick brown fox jumps over 13 lazy dogs.";

    private const int DimensionsMax = 128;

    /// <summary>Other hardware and int8 weights stay above this cosine similarity. Unrelated models are near 0.</summary>
    private const float SimilarityMin = 0.98f;

    private readonly float[] _start = vector[..Math.Min(vector.Length, DimensionsMax)].ToArray();

    public static ModelProbe Parse(string json) => new(JsonSerializer.Deserialize<float[]>(json));

    public string Encode() => JsonSerializer.Serialize(_start.Select(value => MathF.Round(value, 5)));

    /// <summary>Vectors of zeros have no similarity, and tell nothing.</summary>
    public bool Matches(ModelProbe other) =>
        _start.Length == other._start.Length && TensorPrimitives.CosineSimilarity(_start, other._start) is >= SimilarityMin or float.NaN;
}
