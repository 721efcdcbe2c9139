using System.Security.Cryptography;
using System.Text;
using Microsoft.Extensions.AI;
using MiniMilvus.Rag.Endpoints;
using MiniMilvus.Rag.Language;

namespace MiniMilvus.Rag.Embedding;

/// <summary>
/// A generator with what the rest must know of it: the dimension, and the name of its vector space (two spaces never mix in one
/// collection).
/// </summary>
internal sealed record Embedder(
    IEmbeddingGenerator<string, Embedding<float>> Generator, int Dimension, string ModelHash, string Description, bool IsBuiltIn)
    : IDisposable
{
    /// <summary>The sentence model that comes with the program.</summary>
    public static Embedder BuiltIn(int cores)
    {
        var model = new MiniLmEmbeddingGenerator(cores, isQuantized: true);
        return new Embedder(
            model, MiniLmEmbeddingGenerator.Dimension, HashOf($"{MiniLmEmbeddingGenerator.ModelName}\n{GermanGlossary.Source}"),
            $"{MiniLmEmbeddingGenerator.ModelName}, {MiniLmEmbeddingGenerator.Dimension} dimensions, on this machine", IsBuiltIn: true);
    }

    /// <summary>Embeds one text, to check that the endpoint works and to learn the dimension.</summary>
    public static async Task<Embedder> RemoteAsync(ModelEndpoints endpoints, Uri address, string model, int batchSize, CancellationToken ct)
    {
        var generator = endpoints.CreateEmbeddingGenerator(address, model, batchSize);
        var dimension = (await generator.GenerateAsync(["dimension"], cancellationToken: ct))[0].Vector.Length;
        return new Embedder(
            generator, dimension, HashOf($"{address}|{model}|{dimension}"), $"{model} at {address}, {dimension} dimensions",
            IsBuiltIn: false);
    }

    public async Task<ReadOnlyMemory<float>> EmbedAsync(string text, CancellationToken ct) =>
        (await Generator.GenerateAsync([text], cancellationToken: ct))[0].Vector;

    public async Task<IReadOnlyList<ReadOnlyMemory<float>>> EmbedAsync(IEnumerable<string> texts, CancellationToken ct) =>
        texts.ToList() is [_, ..] all ? [.. (await Generator.GenerateAsync(all, cancellationToken: ct)).Select(e => e.Vector)] : [];

    public void Dispose() => Generator.Dispose();

    private static string HashOf(string name) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(name)));
}
