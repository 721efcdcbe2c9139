using MiniMilvus.Client;
using MiniMilvus.Core.Errors;
using MiniMilvus.Rag.Embedding;

namespace MiniMilvus.Rag.Store;

/// <summary>
/// One collection for each embedding model, and an alias on the one in use. A new model or layout fills a collection of its own while the
/// old one still answers; then the alias moves in one step and the old collection is dropped. A crash on the way leaves the alias on a
/// complete collection, and the next start begins again.
/// </summary>
internal sealed class CollectionVersions(MilvusClient client, string alias)
{
    private const int AliasNotFound = 1600;
    private const int CollectionNotFound = 100;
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

    /// <summary>Loads the collection for this model, which is created if necessary.</summary>
    /// <param name="refit">Creates a new collection even if the current one has the same model.</param>
    public async Task<PassageStore> OpenAsync(Embedder embedder, bool refit, CancellationToken ct)
    {
        var current = await CurrentAsync(ct);
        var target = current is null || refit ? null : await ModelOfAsync(current, ct);
        if (target is null || !target.Is(embedder) || !PassageSchema.HasLayout(target.Schema.Description)
            || !PassageSchema.HasWords(target.Schema))
        {
            target = await CreateAsync(embedder, current, ct);
        }
        await target.AdoptAsync(embedder, ct);
        await IndexAndLoadAsync(target, ct);
        var store = new PassageStore(target.Collection);
        await store.RecoverAsync(ct);
        return store;
    }

    /// <summary>Opens a collection of any layout for reading. Its terms are not read, because a copy derives them again.</summary>
    public static async Task<PassageStore> ReadAsync(StoredModel old, CancellationToken ct)
    {
        await IndexAndLoadAsync(old, ct);
        var missing = PassageSchema.StoredFields.Except(old.Schema.Fields.Select(f => f.Name));
        return new(old.Collection) { MissingFields = [.. missing, PassageSchema.Terms] };
    }

    public async Task<StoredModel[]> AllAsync(CancellationToken ct) => await Task.WhenAll(
        (await client.ListCollectionsAsync(ct)).Where(c => PassageSchema.IsVersionOf(alias, c.Name)).Select(c => ModelOfAsync(c.Name, ct)));

    public Task<StoredModel> ModelOfAsync(string collection, CancellationToken ct) =>
        StoredModel.OfAsync(client.GetCollection(collection), ct);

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
        await Task.WhenAll((await AllAsync(ct)).Where(v => v.Collection.Name != collection).Select(v => v.Collection.DropAsync(ct)));
    }

    public async Task DropAllAsync(CancellationToken ct)
    {
        if (await CurrentAsync(ct) is { } current)
        {
            await client.DropAliasAsync(alias, ct);
            await client.DropCollectionAsync(current, ct);
        }
    }

    private async Task<StoredModel> CreateAsync(Embedder embedder, string? after, CancellationToken ct)
    {
        var name = PassageSchema.CollectionName(alias, embedder.ModelHash, after);
        if (!await client.HasCollectionAsync(name, ct))
        {
            var schema = PassageSchema.For(embedder.Dimension, embedder.ModelHash);
            await client.CreateCollectionAsync(name, schema, ConsistencyLevel.Strong, cancellationToken: ct);
        }
        var created = await ModelOfAsync(name, ct);
        if (!PassageSchema.HasWords(created.Schema))
        {
            await created.Collection.DropAsync(ct);
            throw MiniMilvusException.Invalid("The server has no full-text search (BM25 functions), which this program needs.");
        }
        return created;
    }

    private static async Task IndexAndLoadAsync(StoredModel stored, CancellationToken ct)
    {
        await EnsureIndexAsync(
            stored.Collection, PassageSchema.Vector, IndexType.Hnsw, SimilarityMetricType.Ip,
            new Dictionary<string, string>(StringComparer.Ordinal) { ["M"] = "16", ["efConstruction"] = "200" }, ct);
        if (stored.Schema.Functions.Count > 0)
        {
            await EnsureIndexAsync(
                stored.Collection, PassageSchema.Words, IndexType.SparseInvertedIndex, SimilarityMetricType.Bm25, parameters: null, ct);
        }
        await LoadAsync(stored.Collection, ct);
    }

    public static async Task EnsureIndexAsync(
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
