using Microsoft.Extensions.AI;
using MiniMilvus.Core.Errors;
using MiniMilvus.Rag.Endpoints;
using MiniMilvus.Rag.Language;
using static MiniMilvus.Rag.Store.PassageStore;

namespace MiniMilvus.Rag.Embedding;

/// <summary>
/// A generator with what the rest must know of it: the dimension, and the name of its vector space (two spaces never mix in one
/// collection).
/// </summary>
internal sealed record Embedder(
    IEmbeddingGenerator<string, Embedding<float>> Generator, int Dimension, string ModelHash, string Description, bool IsBuiltIn)
    : IDisposable
{
    public static string BuiltInHash => HashOf($"{MiniLmEmbeddingGenerator.ModelName}\n{GermanGlossary.Source}");

    /// <summary>Like <see cref="ModelHash"/>, but independent of the endpoint's address.</summary>
    public string Identity { get; init; } = ModelHash;

    /// <summary>The same endpoint, for calls that should fail rather than wait. Null for the built-in model.</summary>
    public Embedder? WithoutRetries { get; init; }

    /// <summary>Null for the built-in model, which cannot change.</summary>
    public ModelProbe? Probe { get; init; }

    /// <summary>Models such as E5 and nomic-embed-text are trained with a different prefix for each kind of text.</summary>
    public (string Query, string Passage) Prefixes { get; init; } = ("", "");

    public BackgroundOptions Background { get; init; } = new();

    /// <summary>The sentence model that comes with the program.</summary>
    public static Embedder BuiltIn(int cores) => new(
        new MiniLmEmbeddingGenerator(cores, isQuantized: true), MiniLmEmbeddingGenerator.Dimension, BuiltInHash,
        $"{MiniLmEmbeddingGenerator.ModelName}, {MiniLmEmbeddingGenerator.Dimension} dimensions, on this machine", IsBuiltIn: true);

    /// <summary>Embeds the probe, which also checks that the endpoint works and tells the dimension.</summary>
    public static async Task<Embedder> RemoteAsync(
        ModelEndpoints endpoints, Uri address, string model, int batchSize, CancellationToken ct, string queryPrefix = "",
        string passagePrefix = "")
    {
        var generator = endpoints.CreateEmbeddingGenerator(address, model, batchSize, retries: true);
        var probe = (await generator.GenerateAsync([ModelProbe.Text], cancellationToken: ct))[0].Vector;
        var name = $"{model}|{probe.Length}{(passagePrefix.Length == 0 ? "" : $"|{passagePrefix}")}";
        var description = $"{model} at {address}, {probe.Length} dimensions";
        var embedder = new Embedder(generator, probe.Length, HashOf($"{address}|{name}"), description, IsBuiltIn: false)
        {
            Identity = HashOf(name), Probe = new ModelProbe(probe), Prefixes = (queryPrefix, passagePrefix),
        };
        var once = endpoints.CreateEmbeddingGenerator(address, model, batchSize, retries: false);
        return embedder with { WithoutRetries = embedder with { Generator = once } };
    }

    /// <summary>Embeds a query.</summary>
    public async Task<ReadOnlyMemory<float>> EmbedAsync(string text, CancellationToken ct) =>
        (await GenerateAsync([Prefixes.Query + text], options: null, ct))[0];

    /// <summary>Embeds text of documents.</summary>
    public async Task<IReadOnlyList<ReadOnlyMemory<float>>> EmbedAsync(
        IEnumerable<string> texts, CancellationToken ct, bool isBackground = false) =>
        texts.Select(text => Prefixes.Passage + text).ToList() is [_, ..] all
            ? await GenerateAsync(all, isBackground ? Background : null, ct) : [];

    public void Dispose() => Generator.Dispose();

    /// <summary>The probe follows the texts, because the endpoint can be restarted with another model while this program runs.</summary>
    private async Task<List<ReadOnlyMemory<float>>> GenerateAsync(List<string> texts, BackgroundOptions? options, CancellationToken ct)
    {
        var vectors = await Generator.GenerateAsync(Probe is null ? texts : [.. texts, ModelProbe.Text], options, ct);
        return Probe is null || (vectors[^1].Vector.Length == Dimension && Probe.Matches(new ModelProbe(vectors[^1].Vector)))
            ? [.. vectors.Take(texts.Count).Select(embedding => embedding.Vector)]
            : throw MiniMilvusException.Unavailable(
                $"The embedding model has changed ({Description}). Restore it, or restart this program to embed the passages again.");
    }
}
