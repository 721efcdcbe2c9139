using Microsoft.Extensions.VectorData;
using Microsoft.Extensions.VectorData.ProviderServices;
using MiniMilvus.Client;
using MiniMilvus.VectorData.Mapping;

namespace MiniMilvus.VectorData.Operations;

/// <summary>
/// Creates a collection or adds its missing fields, indexes it and loads it. Milvus has no transaction for this, so each step is
/// idempotent, and any caller completes what a concurrent or interrupted one has begun.
/// </summary>
internal sealed class CollectionSetup(
    MilvusClient client, string name, RecordMapper mapper, EmbeddingModels models, MilvusCollectionOptions options)
{
    /// <summary>How Milvus 2.6.4 rejects a nullable vector field.</summary>
    private const string NoNullVectorsError = "vector type not support null";

    /// <summary>Milvus requires a vector field, so a record type without one gets this field, which is always null.</summary>
    private const string Placeholder = "_no_vector";

    private readonly MilvusCollection _collection = client.GetCollection(StoredNames.OfCollection(name));
    private readonly DocumentDeclaration _declaration = new(name, mapper);
    private volatile MilvusCollectionDescription? _checked;
    private volatile CollectionSchema? _lastSchema;

    private IEnumerable<ScalarField> FullTextFields =>
        mapper.Scalars.Where(f => f.Property is DataPropertyModel { IsFullTextIndexed: true });

    public async Task EnsureExistsAsync(CancellationToken ct)
    {
        if (!await client.HasCollectionAsync(_collection.Name, ct).ConfigureAwait(false))
        {
            await CreateAsync(ct).ConfigureAwait(false);
        }

        var stored = await _collection.DescribeAsync(ct).ConfigureAwait(false);
        var missing = FieldsToAdd("CreateCollection", stored.Schema);
        var properties = _declaration.PropertiesToAdd("CreateCollection", stored);
        models.Check("CreateCollection", models.Configured, stored.Properties);
        foreach (var field in missing)
        {
            await AddAsync(field, ct).ConfigureAwait(false);
        }

        if (properties.Count > 0)
        {
            await _collection.AlterAsync(properties, ct).ConfigureAwait(false);
        }

        _checked = stored;
        _lastSchema = stored.Schema;
        var indexed = await IndexedFieldsAsync(ct).ConfigureAwait(false);
        foreach (var (field, type, metric) in Indexes(stored.Schema).Where(index => !indexed.Contains(index.Field)))
        {
            await _collection.CreateIndexAsync(field, type, metric, cancellationToken: ct).ConfigureAwait(false);
        }

        await RemoteCollection.LoadAsync(_collection, ct).ConfigureAwait(false);
        await models.CheckWriteAsync("CreateCollection", reported: [], embedded: [], ct).ConfigureAwait(false);
    }

    /// <summary>Precedes a write, because the server would silently replace the keys of a collection with auto id.</summary>
    /// <returns>Null if the collection has no versions.</returns>
    public async Task<DocumentFields?> CheckUpsertAsync(CancellationToken ct)
    {
        // Versions are checked each time: the server would not complain if the collection had been rebuilt without them.
        if (_checked is { } known && mapper.Version is null)
        {
            return _declaration.ForUpsert(known);
        }

        var stored = await _collection.DescribeAsync(ct).ConfigureAwait(false);
        if (FieldsToAdd("Upsert", stored.Schema) is [var missing, ..])
        {
            throw Mismatch("Upsert", missing, found: null, "Call EnsureCollectionExistsAsync to add it.");
        }

        models.Check("Upsert", models.Configured, stored.Properties);
        var documents = _declaration.ForUpsert(stored);
        _checked = stored;
        return documents;
    }

    /// <summary>Another client may have created the collection, and chosen another name for the field.</summary>
    public async Task<string> Bm25NameAsync(ScalarField text, CancellationToken ct)
    {
        try
        {
            _lastSchema ??= await StoredSchemaAsync(ct).ConfigureAwait(false);
        }
        catch (Exception e) when (StoreErrors.IsDenied(e))
        {
            _lastSchema = new CollectionSchema(); // A user may search without the privilege to describe.
        }

        return text.Bm25Name(_lastSchema);
    }

    private static string Describe(FieldSchema? field) => field is null ? "no such field" : string.Concat(
        field.DataType,
        field.DataType == MilvusDataType.Array ? $" of {field.ElementDataType}" : "",
        field.Dimension is > 0 and var dimensions ? $" with {dimensions} dimensions" : "",
        field.IsPrimaryKey ? " as the primary key" : "",
        field.AutoId ? " with auto id" : "");

    /// <summary>Succeeds if a concurrent call has created the same schema.</summary>
    private async Task CreateAsync(CancellationToken ct)
    {
        var schema = Schema(stored: new());
        if (mapper.Vectors.Count == 0)
        {
            schema.Fields.Add(FieldSchema.CreateFloatVector(Placeholder, dimension: 2, nullable: true));
        }

        try
        {
            await client.CreateCollectionAsync(_collection.Name, schema, options.ConsistencyLevel, options.Shards, ct)
                .ConfigureAwait(false);
        }
        catch (MilvusException e) when (mapper.Vectors.Count > 0 && e.Message.Contains(NoNullVectorsError, StringComparison.Ordinal))
        {
            schema = Schema(stored: new(), allowNullVectors: false);
            await client.CreateCollectionAsync(_collection.Name, schema, options.ConsistencyLevel, options.Shards, ct)
                .ConfigureAwait(false);
        }
    }

    private async Task AddAsync(FieldSchema field, CancellationToken ct)
    {
        try
        {
            await _collection.AddFieldAsync(field, ct).ConfigureAwait(false);
        }
        catch (MilvusException)
        {
            // A concurrent call may have added it. A duplicate field has no error code of its own.
            if (FieldsToAdd("CreateCollection", await StoredSchemaAsync(ct).ConfigureAwait(false))
                .Exists(missing => missing.Name == field.Name))
            {
                throw;
            }
        }
    }

    /// <summary>Throws if adding fields is not enough to make the collection fit the record.</summary>
    private List<FieldSchema> FieldsToAdd(string operation, CollectionSchema actual)
    {
        var stored = actual.Fields.ToDictionary(f => f.Name);
        var different = Schema(actual).Fields
            .Where(f => Describe(f) != Describe(stored.GetValueOrDefault(f.Name)))
            .Select(f => f.Name == mapper.Version?.Name ? mapper.Version.AddedVersionSchema() : f)
            .ToList();
        foreach (var field in different)
        {
            var obstacle = stored.TryGetValue(field.Name, out var found) ? "An existing field cannot be changed."
                : FullTextFields.Any(f => f.Bm25Name(actual) == field.Name) ? "A full-text index cannot be added to an existing collection."
                : !field.Nullable ? "Only a nullable property can be added to an existing collection."
                : actual.EnableDynamicFields ? "A new field would hide a dynamic key of that name; add it explicitly with AddFieldAsync."
                : null;
            if (obstacle is not null)
            {
                throw Mismatch(operation, field, found, obstacle);
            }
        }

        return different;
    }

    private VectorStoreException Mismatch(string operation, FieldSchema expected, FieldSchema? found, string advice) =>
        StoreErrors.Create(operation, name, $"field '{expected.Name}': expected {Describe(expected)}, found {Describe(found)}. {advice}");

    private async Task<CollectionSchema> StoredSchemaAsync(CancellationToken ct) =>
        (await _collection.DescribeAsync(ct).ConfigureAwait(false)).Schema;

    private CollectionSchema Schema(CollectionSchema stored, bool allowNullVectors = true) => new()
    {
        Fields =
        [
            .. mapper.Scalars.Select(f => f.Schema(options.AnalyzerParams)),
            .. mapper.Vectors.Select(f => f.Schema(allowNullVectors && f.IsNullable)),
            .. FullTextFields.Select(f => FieldSchema.CreateSparseFloatVector(f.Bm25Name(stored))),
        ],
        Functions = [.. FullTextFields.Select(f => FunctionSchema.CreateBm25(f.Bm25Name(stored), f.Name, f.Bm25Name(stored)))],
    };

    private List<(string Field, IndexType Type, SimilarityMetricType? Metric)> Indexes(CollectionSchema actual) =>
    [
        .. actual.Fields.Where(f => f.Name == Placeholder).Select(f => (f.Name, IndexType.Flat, SimilarityMetricType.L2)),
        .. mapper.Vectors.Select(f => (f.Name, f.Index, f.Distance.Metric)),
        .. FullTextFields.Select(f => (f.Bm25Name(actual), IndexType.SparseInvertedIndex, SimilarityMetricType.Bm25)),
        // A JSON index needs a path. MiniMilvus indexes the paths that filters use.
        .. mapper.Scalars.Where(f => f is { Property: DataPropertyModel { IsIndexed: true }, Type: not JsonType })
            .Select(f => (f.Name, IndexType.Inverted, default(SimilarityMetricType?))),
    ];

    private async Task<HashSet<string>> IndexedFieldsAsync(CancellationToken ct)
    {
        try
        {
            return [.. (await _collection.DescribeIndexAsync(cancellationToken: ct).ConfigureAwait(false))
                .Select(index => index.FieldName)];
        }
        catch (MilvusException e) when (e.ErrorCode == RemoteCollection.IndexNotFoundCode)
        {
            return [];
        }
    }
}
