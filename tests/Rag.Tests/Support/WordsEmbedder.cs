using Microsoft.Extensions.AI;
using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Embedding;

namespace MiniMilvus.Rag.Tests.Support;

/// <summary>A model that needs no time: texts are near each other when they share words. Counts what it embeds.</summary>
internal sealed class WordsEmbedder(int dimension = 128) : IEmbeddingGenerator<string, Embedding<float>>
{
    public int Embedded { get; private set; }

    /// <summary>Held up here, a library is in the middle of reading.</summary>
    public Func<IReadOnlyList<string>, Task> BeforeEmbedding { get; set; } = _ => Task.CompletedTask;

    public Embedder As(string model) => new(this, dimension, PassageHash(model), model, IsBuiltIn: false);

    public async Task<GeneratedEmbeddings<Embedding<float>>> GenerateAsync(
        IEnumerable<string> values, EmbeddingGenerationOptions? options = null, CancellationToken cancellationToken = default)
    {
        var texts = values.ToList();
        await BeforeEmbedding(texts);
        var vectors = texts.Select(Vector).ToList();
        Embedded += vectors.Count;
        return new GeneratedEmbeddings<Embedding<float>>(vectors.Select(v => new Embedding<float>(v)));
    }

    public object? GetService(Type serviceType, object? serviceKey = null) => null;

    public void Dispose()
    {
    }

    private static string PassageHash(string model) => Store.PassageStore.HashOf(model);

    public float[] Vector(string text)
    {
        var vector = new float[dimension];
        foreach (var word in Words.In(text))
        {
            vector[word.Text.Aggregate(7, (hash, c) => ((hash * 31) + c) & 0xFFFFFF) % dimension]++;
        }
        var length = MathF.Sqrt(vector.Sum(v => v * v));
        return length == 0 ? [1, .. new float[dimension - 1]] : [.. vector.Select(v => v / length)];
    }
}
