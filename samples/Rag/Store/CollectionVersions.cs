using MiniMilvus.Client;
using MiniMilvus.Rag.Embedding;

namespace MiniMilvus.Rag.Store;

/// <summary>
/// One collection for each embedding model, and an alias on the one in use. A new model, or a database that has learned full-text search,
/// fills a collection of its own while the old one still answers; then the alias moves in one step and the old collection is dropped. A
/// crash on the way leaves the alias on a complete collection, and the next start goes on.
/// </summary>
internal sealed class CollectionVersions(MilvusClient client, string alias)
{
    private const int AliasNotFound = 1600;
    private const int CollectionNotFound = 100;
    private const string ProbeProperty = "rag.embedding_probe";
    private static readonly TimeSpan LoadTime = TimeSpan.FromMinutes(2);

    /// <summary>The collection behind the alias, or null at the very first start.</summary>
    public async Task<string?> CurrentAsync(CancellationToken ct)
    {
        try
        {
            return await client.DescribeAliasAsync(alias, ct);
        }
        catch (MilvusException e) when (e.ErrorCode is AliasNotFound or CollectionNotFound)
        {
            return null;
        }
    }

    /// <summary>
    /// The collection for this model, made if need be, loaded either way. Where the database has full-text search it can be searched by
    /// words.
    /// </summary>
    /// <param name="refit">Creates a new collection even if the current one has the same model.</param>
    public async Task<PassageStore> OpenAsync(Embedder embedder, bool refit, CancellationToken ct)
    {
        var current = await CurrentAsync(ct);
        var schema = current is null ? null : await SchemaAsync(current, ct);
        var isCurrent = schema is not null && PassageSchema.IsFor(schema.Description, embedder.ModelHash);
        if (isCurrent && !refit && PassageSchema.HasWords(schema!))
        {
            return await OpenAsync(current!, embedder, hasWords: true, ct);
        }
        var after = isCurrent && refit ? current! : "";
        var withWords = PassageSchema.CollectionName(alias, embedder.ModelHash, hasWords: true, after);
        await DropUnfinishedAsync(withWords);
        if (await MakeWithWordsAsync(withWords, embedder, ct))
        {
            return await OpenAsync(withWords, embedder, hasWords: true, ct);
        }
        var name = isCurrent && !refit ? current! : PassageSchema.CollectionName(alias, embedder.ModelHash, hasWords: false, after);
        await DropUnfinishedAsync(name);
        if (!await client.HasCollectionAsync(name, ct))
        {
            await CreateAsync(name, embedder, hasWords: false, ct);
        }
        return await OpenAsync(name, embedder, hasWords: false, ct);

        // An interrupted migration may have begun to fill the collection with yet another model.
        async Task DropUnfinishedAsync(string target)
        {
            if (target != current && await client.HasCollectionAsync(target, ct) && await HasOtherProbeAsync(target, embedder, ct))
            {
                await client.DropCollectionAsync(target, ct);
            }
        }
    }

    /// <summary>Whether a collection's vectors are from another model, whatever its name. False if that is unknown.</summary>
    public async Task<bool> HasOtherProbeAsync(string collection, Embedder embedder, CancellationToken ct) =>
        embedder.Probe is { } probe && await ProbeOfAsync(client.GetCollection(collection), ct) is { } stored && !probe.Matches(stored);

    public async Task<CollectionSchema> SchemaAsync(string collection, CancellationToken ct) =>
        (await client.GetCollection(collection).DescribeAsync(ct)).Schema;

    /// <summary>Loads a collection and waits; a server that was restarted may not have it in memory.</summary>
    public static async Task LoadAsync(MilvusCollection collection, CancellationToken ct)
    {
        await collection.LoadAsync(cancellationToken: ct);
        await collection.WaitForCollectionLoadAsync(timeout: LoadTime, cancellationToken: ct);
    }

    /// <summary>Moves the alias to a collection and drops the versions that it replaces.</summary>
    public async Task SwitchToAsync(string collection, CancellationToken ct)
    {
        var current = await CurrentAsync(ct);
        if (current is null)
        {
            await client.CreateAliasAsync(collection, alias, ct);
        }
        else if (current != collection)
        {
            await client.AlterAliasAsync(collection, alias, ct);
        }
        foreach (var info in await client.ListCollectionsAsync(ct))
        {
            if (info.Name != collection && PassageSchema.IsVersionOf(alias, info.Name))
            {
                await client.DropCollectionAsync(info.Name, ct);
            }
        }
    }

    public async Task DropAllAsync(CancellationToken ct)
    {
        if (await CurrentAsync(ct) is { } current)
        {
            await client.DropAliasAsync(alias, ct);
            await client.DropCollectionAsync(current, ct);
        }
    }

    /// <summary>False where the database has no full-text search: it refuses functions, or leaves them out.</summary>
    private async Task<bool> MakeWithWordsAsync(string name, Embedder embedder, CancellationToken ct)
    {
        if (!await client.HasCollectionAsync(name, ct))
        {
            try
            {
                await CreateAsync(name, embedder, hasWords: true, ct);
            }
            catch (MilvusException e) when (!e.IsRetriable)
            {
                return false;
            }
        }
        if (PassageSchema.HasWords(await SchemaAsync(name, ct)))
        {
            return true;
        }
        await client.DropCollectionAsync(name, ct);
        return false;
    }

    private Task CreateAsync(string name, Embedder embedder, bool hasWords, CancellationToken ct) => client.CreateCollectionAsync(
        name, PassageSchema.For(embedder.Dimension, embedder.ModelHash, hasWords), ConsistencyLevel.Strong, cancellationToken: ct);

    private static async Task<ModelProbe?> ProbeOfAsync(MilvusCollection collection, CancellationToken ct) =>
        (await collection.DescribeAsync(ct)).Properties.GetValueOrDefault(ProbeProperty) is { } text ? ModelProbe.Parse(text) : null;

    private async Task<PassageStore> OpenAsync(string name, Embedder embedder, bool hasWords, CancellationToken ct)
    {
        var collection = client.GetCollection(name);
        if (embedder.Probe is { } probe && await ProbeOfAsync(collection, ct) is null)
        {
            await collection.AlterAsync(new Dictionary<string, string> { [ProbeProperty] = probe.Encode() }, ct);
        }
        await EnsureIndexAsync(
            collection, PassageSchema.Vector, IndexType.Hnsw, SimilarityMetricType.Ip,
            new Dictionary<string, string>(StringComparer.Ordinal) { ["M"] = "16", ["efConstruction"] = "200" }, ct);
        if (hasWords)
        {
            await EnsureIndexAsync(
                collection, PassageSchema.Words, IndexType.SparseInvertedIndex, SimilarityMetricType.Bm25, parameters: null, ct);
        }
        await LoadAsync(collection, ct);
        var store = new PassageStore(collection, hasWords);
        await store.RecoverAsync(ct);
        return store;
    }

    private static async Task EnsureIndexAsync(
        MilvusCollection collection, string field, IndexType type, SimilarityMetricType metric, Dictionary<string, string>? parameters,
        CancellationToken ct)
    {
        const int indexNotFound = 700;
        try
        {
            if ((await collection.DescribeIndexAsync(field, cancellationToken: ct)).Count > 0)
            {
                return;
            }
        }
        catch (MilvusException e) when (e.ErrorCode == indexNotFound)
        {
            // Made below: a crash may have come between the collection and its index.
        }
        await collection.CreateIndexAsync(field, type, metric, extraParams: parameters, cancellationToken: ct);
    }
}
