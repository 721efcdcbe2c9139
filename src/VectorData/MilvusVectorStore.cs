using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.VectorData;
using Microsoft.Extensions.VectorData.ProviderServices;
using MiniMilvus.Client;
using MiniMilvus.VectorData.Mapping;
using MiniMilvus.VectorData.Operations;

namespace MiniMilvus.VectorData;

/// <summary>The collections of one MiniMilvus or Milvus database. Thread-safe.</summary>
/// <param name="client">The connection. Disposing the store does not dispose it.</param>
/// <param name="options">Options for all collections of the store.</param>
public sealed class MilvusVectorStore(MilvusClient client, MilvusVectorStoreOptions? options = null) : VectorStore
{
    private readonly MilvusClient _client = client ?? throw new ArgumentNullException(nameof(client));
    private readonly MilvusVectorStoreOptions _options = options?.Copy() ?? new();

    /// <inheritdoc />
    [RequiresUnreferencedCode(ModelBuilder.UsesReflection), RequiresDynamicCode(ModelBuilder.UsesReflection)]
    public override MilvusCollection<TKey, TRecord> GetCollection<TKey, TRecord>(
        string name, VectorStoreCollectionDefinition? definition = null) =>
        typeof(TRecord) == typeof(Dictionary<string, object?>)
            ? throw new ArgumentException(VectorDataStrings.GetCollectionWithDictionaryNotSupported)
            : new(_client, name, CollectionOptions(definition));

    /// <inheritdoc />
    public override MilvusDynamicCollection GetDynamicCollection(string name, VectorStoreCollectionDefinition definition) =>
        new(_client, name, CollectionOptions(definition));

    /// <inheritdoc />
    public override async IAsyncEnumerable<string> ListCollectionNamesAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        var collections = await StoreErrors.WrapAsync(
            "ListCollections", collection: null, () => _client.ListCollectionsAsync(cancellationToken), cancellationToken)
                .ConfigureAwait(false);
        foreach (var collection in collections)
        {
            yield return StoredNames.DecodeCollection(collection.Name);
        }
    }

    /// <inheritdoc />
    public override Task<bool> CollectionExistsAsync(string name, CancellationToken cancellationToken = default) =>
        new RemoteCollection(_client, name).ExistsAsync(cancellationToken);

    /// <inheritdoc />
    public override Task EnsureCollectionDeletedAsync(string name, CancellationToken cancellationToken = default) =>
        new RemoteCollection(_client, name).DropAsync(cancellationToken);

    /// <summary>Returns the <see cref="VectorStoreMetadata"/>, the <see cref="MilvusClient"/> or this store.</summary>
    public override object? GetService(Type serviceType, object? serviceKey = null)
    {
        ArgumentNullException.ThrowIfNull(serviceType);
        object[] services = [this, _client, new VectorStoreMetadata { VectorStoreSystemName = StoreErrors.SystemName }];
        return serviceKey is null ? services.FirstOrDefault(serviceType.IsInstanceOfType) : null;
    }

    private MilvusCollectionOptions CollectionOptions(VectorStoreCollectionDefinition? definition) => new()
    {
        Definition = definition,
        EmbeddingGenerator = _options.EmbeddingGenerator,
        ConsistencyLevel = _options.ConsistencyLevel,
        Shards = _options.Shards,
        AnalyzerParams = _options.AnalyzerParams,
    };
}
