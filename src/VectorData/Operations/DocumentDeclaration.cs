using MiniMilvus.Client;
using MiniMilvus.Contracts;
using MiniMilvus.VectorData.Mapping;

namespace MiniMilvus.VectorData.Operations;

/// <summary>The positions in <see cref="RecordMapper.Scalars"/> of the fields by which a collection versions its documents.</summary>
internal sealed record DocumentFields(int Version, int? Document, int? PartitionKey);

/// <summary>
/// Compares the version, document and partition key that a record type declares with those of its collection. They must be equal, except
/// that a record type without a declaration follows the collection's, like any other client.
/// </summary>
internal sealed class DocumentDeclaration(string name, RecordMapper mapper)
{
    /// <summary>Throws on a conflict, and returns the properties that the collection lacks.</summary>
    public Dictionary<string, string> PropertiesToAdd(string operation, MilvusCollectionDescription stored)
    {
        var found = PartitionKeyOf(stored);
        if (mapper.PartitionKey is { } expected && found != expected.Name)
        {
            throw StoreErrors.Create(operation, name,
                $"expected the partition key {Quote(expected.Name)}, found {Quote(found)}. It is fixed when a collection is created.");
        }

        var (version, document) = FieldsOf(stored);
        if (mapper.Version is null || (version, document) == (mapper.Version.Name, mapper.Document?.Name))
        {
            return [];
        }

        if (version is not null)
        {
            throw StoreErrors.Create(operation, name,
                $"expected the version field {Quote(mapper.Version.Name)} and the document field {Quote(mapper.Document?.Name)}, found "
                + $"{Quote(version)} and {Quote(document)}. Change the record type, or the collection properties "
                + $"'{DocumentVersions.VersionProperty}' and '{DocumentVersions.DocumentProperty}'.");
        }

        Dictionary<string, string> properties = new() { [DocumentVersions.VersionProperty] = mapper.Version.Name };
        if (mapper.Document is not null)
        {
            properties[DocumentVersions.DocumentProperty] = mapper.Document.Name;
        }

        return properties;
    }

    /// <summary>Returns null for a collection without versions. Throws if an upsert would not do what the record type says.</summary>
    public DocumentFields? ForUpsert(MilvusCollectionDescription stored)
    {
        if (PropertiesToAdd("Upsert", stored).Count > 0)
        {
            throw StoreErrors.Create("Upsert", name,
                $"expected the version field {Quote(mapper.Version!.Name)}, found none. Call EnsureCollectionExistsAsync to declare it.");
        }

        var (version, document) = FieldsOf(stored);
        if (version is null)
        {
            return null;
        }

        return new DocumentFields(Require(version), document is null ? null : Require(document), Find(PartitionKeyOf(stored)));
    }

    private static (string? Version, string? Document) FieldsOf(MilvusCollectionDescription stored)
    {
        return (Field(DocumentVersions.VersionProperty), Field(DocumentVersions.DocumentProperty));

        string? Field(string property) => stored.Properties.GetValueOrDefault(property) is { Length: > 0 } field ? field : null;
    }

    private static string? PartitionKeyOf(MilvusCollectionDescription stored) =>
        stored.Schema.Fields.FirstOrDefault(field => field.IsPartitionKey)?.Name;

    private static string Quote(string? field) => field is null ? "none" : $"'{field}'";

    private int? Find(string? field) => mapper.Scalars.Index().Where(f => f.Item.Name == field).Select(f => (int?)f.Index).FirstOrDefault();

    /// <summary>Without the field, every record would get its default value, and most would be skipped or replaced.</summary>
    private int Require(string field) => Find(field) ?? throw StoreErrors.Create(
        "Upsert", name, $"the collection versions its documents by the field '{field}', which the record type lacks.");
}
