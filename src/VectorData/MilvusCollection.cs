using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using Microsoft.Extensions.VectorData;
using Microsoft.Extensions.VectorData.ProviderServices;
using MiniMilvus.Client;
using MiniMilvus.VectorData.Mapping;
using MiniMilvus.VectorData.Operations;

namespace MiniMilvus.VectorData;

/// <summary>A MiniMilvus or Milvus collection whose rows are mapped to records. Thread-safe.</summary>
/// <typeparam name="TKey">string, long, int or Guid.</typeparam>
/// <typeparam name="TRecord">A class with a parameterless constructor.</typeparam>
public partial class MilvusCollection<TKey, TRecord> : VectorStoreCollection<TKey, TRecord>, IKeywordHybridSearchable<TRecord>
    where TKey : notnull
    where TRecord : class
{
    private readonly MilvusClient _client;
    private readonly MilvusCollectionOptions _options;
    private readonly RecordMapper _mapper;
    private readonly RemoteCollection _remote;
    private readonly EmbeddingModels _models;
    private readonly CollectionSetup _setup;
    private readonly IntegerKeys _integerKeys;

    /// <summary>Creates a handle without contacting the server.</summary>
    /// <param name="client">The connection. Disposing the collection does not dispose it.</param>
    /// <param name="name">The name of the collection.</param>
    /// <param name="options">Without a definition, the attributes of <typeparamref name="TRecord"/> define the schema.</param>
    [RequiresUnreferencedCode(ModelBuilder.UsesReflection), RequiresDynamicCode(ModelBuilder.UsesReflection)]
    public MilvusCollection(MilvusClient client, string name, MilvusCollectionOptions? options = null)
        : this(client, name, options, BuildModel(options))
    {
    }

    private protected MilvusCollection(MilvusClient client, string name, MilvusCollectionOptions? options, CollectionModel model)
    {
        ArgumentNullException.ThrowIfNull(client);
        _client = client;
        _options = options?.Copy() ?? new();
        _mapper = new RecordMapper(model);
        _remote = new RemoteCollection(client, name);
        _models = new EmbeddingModels(client.GetCollection(StoredNames.OfCollection(name)), _remote, _mapper, client.Time);
        _setup = new CollectionSetup(client, name, _mapper, _models, _options);
        _integerKeys = new IntegerKeys(_remote, _mapper, () => BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong))));
    }

    /// <inheritdoc />
    public override string Name => _remote.Name;

    /// <inheritdoc />
    public override Task<bool> CollectionExistsAsync(CancellationToken cancellationToken = default) =>
        _remote.ExistsAsync(cancellationToken);

    /// <summary>
    /// Creates the collection and its indexes if they are missing, adds fields for new nullable properties, and waits until the
    /// collection is loaded. Concurrent calls are safe.
    /// </summary>
    /// <exception cref="VectorStoreException">
    /// The collection exists with another embedding model, or with a schema that cannot be extended to fit the record.
    /// </exception>
    public override Task EnsureCollectionExistsAsync(CancellationToken cancellationToken = default) =>
        _remote.RunAsync("CreateCollection", _ => _setup.EnsureExistsAsync(cancellationToken), cancellationToken);

    /// <inheritdoc />
    public override Task EnsureCollectionDeletedAsync(CancellationToken cancellationToken = default) =>
        _remote.DropAsync(cancellationToken);

    /// <summary>
    /// Returns the <see cref="VectorStoreCollectionMetadata"/>, the <see cref="MilvusClient"/>, the client's
    /// <see cref="MilvusCollection"/> or this collection.
    /// </summary>
    public override object? GetService(Type serviceType, object? serviceKey = null)
    {
        ArgumentNullException.ThrowIfNull(serviceType);
        var metadata = new VectorStoreCollectionMetadata { VectorStoreSystemName = StoreErrors.SystemName, CollectionName = Name };
        object[] services = [this, _client, _client.GetCollection(StoredNames.OfCollection(Name)), metadata];
        return serviceKey is null ? services.FirstOrDefault(serviceType.IsInstanceOfType) : null;
    }

    [RequiresUnreferencedCode(ModelBuilder.UsesReflection), RequiresDynamicCode(ModelBuilder.UsesReflection)]
    private static CollectionModel BuildModel(MilvusCollectionOptions? options) => typeof(TRecord) == typeof(Dictionary<string, object?>)
        ? throw new NotSupportedException(VectorDataStrings.NonDynamicCollectionWithDictionaryNotSupported(typeof(MilvusDynamicCollection)))
        : new ModelBuilder().Build(typeof(TRecord), typeof(TKey), options?.Definition, options?.EmbeddingGenerator);
}
