using MiniMilvus.Contracts;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Rows;
using MiniMilvus.Proxy.Writes;

namespace MiniMilvus.Maintenance.Import;

/// <summary>The document of a row and its version, as text. A part that the collection does not declare is empty.</summary>
internal readonly record struct RowVersion(string Tenant, string Document, string Version)
{
    public static RowVersion[] Of(CollectionRecord collection, ValidRows rows)
    {
        var version = ColumnOf(collection.Properties.GetValueOrDefault(DocumentVersions.VersionProperty));
        var document = ColumnOf(collection.Properties.GetValueOrDefault(DocumentVersions.DocumentProperty));
        var tenant = version is null ? null : ColumnOf(collection.Schema.PartitionKey?.Name);
        return [.. Enumerable.Range(0, rows.Count).Select(row => new RowVersion(At(tenant, row), At(document, row), At(version, row)))];

        Column? ColumnOf(string? name)
        {
            if (name is null || collection.Schema.Find(name) is not { } field)
            {
                return null;
            }

            return field.IsPrimaryKey
                ? rows.Keys
                : rows.Columns.FirstOrDefault(column => column.Field == field.Id) ?? RowValidator.Missing(field, rows.Count);
        }
    }

    public bool IsSameDocument(RowVersion other) => Tenant == other.Tenant && Document == other.Document;

    private static string At(Column? column, int row) => column is null ? "" : RowBatch.KeyOf(column, row).ToString();
}
