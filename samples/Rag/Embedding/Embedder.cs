using System.Security.Cryptography;
using System.Text;
using Microsoft.Extensions.AI;
using MiniMilvus.Core.Errors;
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
    /// <summary>Null for the built-in model, which cannot change.</summary>
    public ModelProbe? Probe { get; init; }

    /// <summary>Models such as E5 and nomic-embed-text are trained with a different prefix for each kind of text.</summary>
    public (string Query, string Passage) Prefixes { get; init; } = ("", "");

    /// <summary>The sentence model that comes with the program.</summary>
    public static Embedder BuiltIn(int cores)
    {
        var model = new MiniLmEmbeddingGenerator(cores, isQuantized: true);
        return new Embedder(
            model, MiniLmEmbeddingGenerator.Dimension, HashOf($"{MiniLmEmbeddingGenerator.ModelName}\n{GermanGlossary.Source}"),
            $"{MiniLmEmbeddingGenerator.ModelName}, {MiniLmEmbeddingGenerator.Dimension} dimensions, on this machine", IsBuiltIn: true);
    }

    /// <summary>Embeds the probe, which also checks that the endpoint works and tells the dimension.</summary>
    public static async Task<Embedder> RemoteAsync(
        ModelEndpoints endpoints, Uri address, string model, int batchSize, CancellationToken ct, string queryPrefix = "",
        string passagePrefix = "")
    {
        var generator = endpoints.CreateEmbeddingGenerator(address, model, batchSize);
        var probe = (await generator.GenerateAsync([ModelProbe.Text], cancellationToken: ct))[0].Vector;
        var hash = HashOf($"{address}|{model}|{probe.Length}{(passagePrefix.Length == 0 ? "" : $"|{passagePrefix}")}");
        return new Embedder(generator, probe.Length, hash, $"{model} at {address}, {probe.Length} dimensions", IsBuiltIn: false)
        {
            Probe = new ModelProbe(probe), Prefixes = (queryPrefix, passagePrefix),
        };
    }

    /// <summary>Embeds a query.</summary>
    public async Task<ReadOnlyMemory<float>> EmbedAsync(string text, CancellationToken ct) =>
        (await GenerateAsync([Prefixes.Query + text], ct))[0];

    /// <summary>Embeds text of documents.</summary>
    public async Task<IReadOnlyList<ReadOnlyMemory<float>>> EmbedAsync(IEnumerable<string> texts, CancellationToken ct) =>
        texts.Select(text => Prefixes.Passage + text).ToList() is [_, ..] all ? await GenerateAsync(all, ct) : [];

    public void Dispose() => Generator.Dispose();

    /// <summary>The probe follows the texts, because the endpoint can be restarted with another model while this program runs.</summary>
    private async Task<List<ReadOnlyMemory<float>>> GenerateAsync(List<string> texts, CancellationToken ct)
    {
        var vectors = await Generator.GenerateAsync(Probe is null ? texts : [.. texts, ModelProbe.Text], cancellationToken: ct);
        return Probe is null || (vectors[^1].Vector.Length == Dimension && Probe.Matches(new ModelProbe(vectors[^1].Vector)))
            ? [.. vectors.Take(texts.Count).Select(embedding => embedding.Vector)]
            : throw MiniMilvusException.Unavailable(
                $"The embedding model has changed ({Description}). Restore it, or restart this program to embed the passages again.");
    }

    private static string HashOf(string name) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(name)));
}
