using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.AI;
using Microsoft.Extensions.VectorData;
using Microsoft.Extensions.VectorData.ProviderServices;

namespace MiniMilvus.VectorData.Mapping;

/// <summary>Reads a record type or a definition, and rejects properties that Milvus cannot store.</summary>
internal sealed class ModelBuilder()
    : CollectionModelBuilder(new CollectionModelBuildingOptions { SupportsMultipleVectors = true, RequiresAtLeastOneVector = false })
{
    public const string UsesReflection =
        "Record classes are mapped by reflection. In a trimmed or native program, use GetDynamicCollection or MilvusDynamicCollection.";

    protected override IReadOnlyList<EmbeddingGenerationDispatcher> EmbeddingGenerationDispatchers { get; } =
        [EmbeddingGenerationDispatcher.Create<Embedding<float>>(), EmbeddingGenerationDispatcher.Create<Embedding<Half>>()];

    protected override bool IsDataPropertyTypeValid(Type type, [NotNullWhen(false)] out string? supportedTypes)
    {
        supportedTypes = $"{ScalarType.Names}, and arrays and lists of these";
        return ScalarType.Of(ScalarField.ElementType(type) ?? Nullable.GetUnderlyingType(type) ?? type) is not null;
    }

    protected override bool IsVectorPropertyTypeValid(Type type, [NotNullWhen(false)] out string? supportedTypes)
    {
        supportedTypes = VectorField.TypeNames;
        return VectorField.Supports(type);
    }

    protected override bool SupportsKeyAutoGeneration(Type keyPropertyType) =>
        keyPropertyType == typeof(Guid) || keyPropertyType == typeof(long) || keyPropertyType == typeof(int);

    protected override void ValidateKeyProperty(KeyPropertyModel keyProperty)
    {
        base.ValidateKeyProperty(keyProperty);
        if (ScalarType.OfKey(keyProperty.Type) is null)
        {
            throw new NotSupportedException(
                $"Key property '{keyProperty.ModelName}': expected string, long, int or Guid, found {keyProperty.Type.Name}.");
        }
    }

    protected override void ValidateProperty(PropertyModel propertyModel, VectorStoreCollectionDefinition? definition)
    {
        base.ValidateProperty(propertyModel, definition);
        if (propertyModel is DataPropertyModel { IsFullTextIndexed: true } && propertyModel.Type != typeof(string))
        {
            throw new NotSupportedException(
                $"Full-text property '{propertyModel.ModelName}': expected a string, found {propertyModel.Type.Name}.");
        }
    }
}
