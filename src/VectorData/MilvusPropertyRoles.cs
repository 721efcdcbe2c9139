using Microsoft.Extensions.VectorData;
using MiniMilvus.VectorData.Mapping;

namespace MiniMilvus.VectorData;

/// <summary>The equivalents of the attributes for a <see cref="VectorStoreCollectionDefinition"/>. Each returns its property.</summary>
public static class MilvusPropertyRoles
{
    /// <summary>See <see cref="MilvusVersionAttribute"/>.</summary>
    public static VectorStoreDataProperty AsVersion(this VectorStoreDataProperty property) => Annotate(property, Annotations.Version);

    /// <summary>See <see cref="MilvusDocumentAttribute"/>.</summary>
    public static VectorStoreDataProperty AsDocument(this VectorStoreDataProperty property) => Annotate(property, Annotations.Document);

    /// <summary>See <see cref="MilvusPartitionKeyAttribute"/>.</summary>
    public static VectorStoreDataProperty AsPartitionKey(this VectorStoreDataProperty property) =>
        Annotate(property, Annotations.PartitionKey);

    private static VectorStoreDataProperty Annotate(VectorStoreDataProperty property, string annotation)
    {
        ArgumentNullException.ThrowIfNull(property);
        property.ProviderAnnotations ??= [];
        property.ProviderAnnotations[annotation] = true;
        return property;
    }
}
