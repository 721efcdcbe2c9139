using Microsoft.Extensions.AI;
using Microsoft.Extensions.VectorData;
using Microsoft.Extensions.VectorData.ProviderServices;
using MiniMilvus.Client;

namespace MiniMilvus.VectorData.Mapping;

/// <summary>A vector property and its field. Half-precision vectors pass through floats, which represent them exactly.</summary>
internal sealed class VectorField(VectorPropertyModel property)
{
    public const string TypeNames = "ReadOnlyMemory<T>, Embedding<T> and T[], where T is float or Half";

    private readonly Type _type = Nullable.GetUnderlyingType(property.EmbeddingType) ?? property.EmbeddingType;

    public VectorPropertyModel Property => property;

    public string Name { get; } = StoredNames.OfField(property.StorageName);

    public bool IsNullable { get; } = property.IsNullable;

    /// <summary>Whether the property holds the input of an embedding generator instead of a vector.</summary>
    public bool IsGenerated => property.EmbeddingType != property.Type;

    /// <summary>The model that the property's embedding generator is configured with, if it reports one.</summary>
    public string? ModelId => NullIfBlank(property.EmbeddingGenerator?.GetService<EmbeddingGeneratorMetadata>()?.DefaultModelId);

    public DistanceMetric Distance { get; } = DistanceMetric.Of(property);

    public IndexType Index { get; } = property.IndexKind switch
    {
        null or IndexKind.Dynamic => IndexType.AutoIndex,
        IndexKind.Hnsw => IndexType.Hnsw,
        IndexKind.Flat => IndexType.Flat,
        IndexKind.IvfFlat => IndexType.IvfFlat,
        IndexKind.DiskAnn => IndexType.DiskAnn,
        var other => throw new NotSupportedException(
            $"Vector property '{property.ModelName}': expected the index kind Hnsw, Flat, IvfFlat, DiskAnn or Dynamic, found {other}."),
    };

    private bool IsHalf => IsVectorOf<Half>(_type);

    public static bool Supports(Type type) =>
        Nullable.GetUnderlyingType(type) is { } inner ? Supports(inner) : IsVectorOf<float>(type) || IsVectorOf<Half>(type);

    public static string? ModelIdOf(object? vector) => NullIfBlank((vector as Embedding)?.ModelId);

    public FieldSchema Schema(bool nullable) => IsHalf
        ? FieldSchema.CreateFloat16Vector(Name, property.Dimensions, nullable: nullable)
        : FieldSchema.CreateFloatVector(Name, property.Dimensions, nullable);

    /// <summary>Whether a value of the property is stored as null, and so is neither embedded nor encoded.</summary>
    public bool IsAbsent(object? value) => value is null && IsNullable;

    public ReadOnlyMemory<float> Encode(object? value)
    {
        var vector = AsFloats(value);
        return vector?.Length == property.Dimensions
            ? vector.Value
            : throw new ArgumentException($"Vector property '{property.ModelName}': expected {property.Dimensions} dimensions, "
                + $"found {(vector is null ? "null" : vector.Value.Length)}.");
    }

    /// <summary>Returns the search value if it is a vector, and otherwise generates its embedding.</summary>
    public async Task<object> EmbedQueryAsync(object value, CancellationToken ct) =>
        AsFloats(value) is not null ? value
        : property.EmbeddingGenerator is not null ? await property.GenerateEmbeddingAsync(value, ct).ConfigureAwait(false)
        : throw new NotSupportedException(
            VectorDataStrings.InvalidSearchInputAndNoEmbeddingGeneratorWasConfigured(value.GetType(), TypeNames));

    /// <summary>Generates one embedding for each input, in one call.</summary>
    public async Task<IReadOnlyList<Embedding>> EmbedAsync(IReadOnlyList<object?> inputs, CancellationToken ct)
    {
        var embeddings = await property.GenerateEmbeddingsAsync(inputs, ct).ConfigureAwait(false);
        return embeddings.Count == inputs.Count
            ? embeddings
            : throw new InvalidOperationException(
                $"Embedding generator of '{property.ModelName}': expected {inputs.Count} vectors, found {embeddings.Count}.");
    }

    /// <summary>An empty vector stands for null.</summary>
    public FieldData Column(ReadOnlyMemory<float>[] vectors)
    {
        // Milvus rejects validity flags for a field that is not nullable.
        bool[]? isValid = vectors.Any(vector => vector.IsEmpty) ? [.. vectors.Select(vector => !vector.IsEmpty)] : null;
        return IsHalf ? FieldData.CreateFloat16Vector(Name, [.. vectors.Select(ToHalves)], isValid)
            : isValid is null ? FieldData.CreateFloatVector(Name, vectors)
            : FieldData.CreateFloatVector(Name, vectors, isValid);
    }

    public AnnSearchRequest SearchRequest(ReadOnlyMemory<float> vector, int limit) => IsHalf
        ? new VectorAnnSearchRequest<Half>(Name, [ToHalves(vector)], Distance.Metric, limit)
        : new VectorAnnSearchRequest<float>(Name, [vector], Distance.Metric, limit);

    public Task<SearchResults> SearchAsync(
        MilvusCollection collection, ReadOnlyMemory<float> vector, int limit, SearchParameters parameters, CancellationToken ct) => IsHalf
        ? collection.SearchAsync<Half>(Name, [ToHalves(vector)], Distance.Metric, limit, parameters, ct)
        : collection.SearchAsync<float>(Name, [vector], Distance.Metric, limit, parameters, ct);

    public IEnumerable<object?> Read(IReadOnlyList<FieldData> columns) => columns.FirstOrDefault(c => c.FieldName == Name) switch
    {
        FloatVectorFieldData floats when !IsHalf => floats.Data.Select(Decode),
        Float16VectorFieldData halves when IsHalf => halves.Data.Select(Decode),
        var other => throw new InvalidOperationException(
            $"Field '{Name}': expected {Schema(IsNullable).DataType}, found {other?.DataType ?? MilvusDataType.None}."),
    };

    private static string? NullIfBlank(string? text) => string.IsNullOrWhiteSpace(text) ? null : text;

    private static bool IsVectorOf<T>(Type type) =>
        type == typeof(ReadOnlyMemory<T>) || type == typeof(Embedding<T>) || type == typeof(T[]);

    private static ReadOnlyMemory<float>? AsFloats(object? value) =>
        Unwrap<Half>(value) is { } halves ? Array.ConvertAll(halves.ToArray(), h => (float)h).AsMemory() : Unwrap<float>(value);

    private static ReadOnlyMemory<T>? Unwrap<T>(object? value) => value switch
    {
        ReadOnlyMemory<T> memory => memory,
        Embedding<T> embedding => embedding.Vector,
        T[] array => array,
        _ => default(ReadOnlyMemory<T>?),
    };

    private static ReadOnlyMemory<Half> ToHalves(ReadOnlyMemory<float> vector) => Array.ConvertAll(vector.ToArray(), f => (Half)f);

    private object? Decode<T>(ReadOnlyMemory<T> vector) =>
        vector.IsEmpty ? null
        : _type == typeof(T[]) ? vector.ToArray()
        : _type == typeof(Embedding<T>) ? new Embedding<T>(vector)
        : (object)vector;
}
