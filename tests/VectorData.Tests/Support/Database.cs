using MiniMilvus.Client;
using MiniMilvus.Embedded;

namespace MiniMilvus.VectorData.Tests;

/// <summary>The embedded database that all tests share. Each test has its own collections.</summary>
[CollectionDefinition(nameof(Database))]
public sealed class Database : IAsyncLifetime, ICollectionFixture<Database>
{
    /// <summary>Lower than the default, so that a test can exceed it quickly.</summary>
    public const long RequestBytesMax = 17 << 20;

    private EmbeddedMilvus _embedded = null!;
    private int _names;

    public MilvusClient Client => _embedded.Client;

    public MilvusVectorStore Store => new(Client);

    public async ValueTask InitializeAsync() => _embedded = await EmbeddedMilvus.OpenTemporaryAsync(
        new() { Settings = [.. AnyDisk.Settings, new("Proxy:RequestBytesMax", $"{RequestBytesMax}")] });

    public async ValueTask DisposeAsync() => await _embedded.DisposeAsync();

    public string NewName() => $"c{Interlocked.Increment(ref _names)}";

    public async Task<MilvusCollection<TKey, TRecord>> CreateAsync<TKey, TRecord>(
        IEnumerable<TRecord> records, MilvusCollectionOptions? options = null)
        where TKey : notnull
        where TRecord : class
    {
        var collection = new MilvusCollection<TKey, TRecord>(Client, NewName(), options);
        await collection.EnsureCollectionExistsAsync();
        await collection.UpsertAsync(records);
        return collection;
    }

    public async Task<MilvusDynamicCollection> CreateDynamicAsync(params VectorStoreProperty[] properties)
    {
        var collection = Store.GetDynamicCollection(NewName(), new() { Properties = properties });
        await collection.EnsureCollectionExistsAsync();
        return collection;
    }
}
