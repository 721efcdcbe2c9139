using System.Collections.Immutable;
using System.Globalization;
using MiniMilvus.Contracts;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Import.Literals;
using MiniMilvus.Proxy.Access;
using MiniMilvus.Proxy.Values;

namespace MiniMilvus.Proxy.Writes;

/// <summary>A document within a partition.</summary>
/// <param name="Tenant">The default if the collection has no tenants.</param>
internal readonly record struct DocumentId(PrimaryKey Tenant, PrimaryKey Name);

/// <summary>The fields from which a collection knows its documents and their versions (S24).</summary>
/// <param name="Name">The primary key, if each row is a document.</param>
/// <param name="Tenant">Null without a partition key, and if that is a value that changes.</param>
internal sealed record DocumentRule(FieldSchema Version, FieldSchema Name, FieldSchema? Tenant)
{
    /// <summary>The tombstones of a delete are one message.</summary>
    public const int NamedMax = 16_384;

    /// <summary>Null if the collection has no versions.</summary>
    public static DocumentRule? Of(CollectionRecord collection) =>
        Of(collection.Properties, collection.Schema) is not { } rule ? null
        : TenantIsolation.AllowsMoves(collection) ? rule with { Tenant = null }
        : rule;

    /// <summary>Throws if the properties name fields that cannot serve.</summary>
    public static DocumentRule? Of(IReadOnlyDictionary<string, string> properties, CollectionSchema schema)
    {
        var name = FieldOf(properties, DocumentVersions.DocumentProperty, schema, DataType.VarChar);
        if (FieldOf(properties, DocumentVersions.VersionProperty, schema, DataType.Timestamptz) is not { } version)
        {
            return name is null ? null : throw MiniMilvusException.Invalid(
                $"{DocumentVersions.DocumentProperty} needs {DocumentVersions.VersionProperty}; set or remove both together");
        }

        if (schema.PrimaryKey.IsAutoId)
        {
            throw MiniMilvusException.Invalid($"{DocumentVersions.VersionProperty}: with auto id, a repeated event would double its rows; "
                + "use a collection whose keys you supply, such as the document's name and the passage's number");
        }

        return version != name && !version.IsPrimaryKey && !version.IsPartitionKey
            ? new DocumentRule(version, name ?? schema.PrimaryKey, schema.PartitionKey)
            : throw MiniMilvusException.Invalid(
                $"{DocumentVersions.VersionProperty}: expected a field of its own, found '{version.Name}', which identifies documents");
    }

    public (DocumentId Id, long Version)[] DocumentsOf(RowBatch rows)
    {
        var (names, versions) = (Columns.FindOrDefault(rows, Name), Columns.FindOrDefault(rows, Version));
        var tenants = Tenant is null ? null : rows.Find(Tenant.Id);
        var documents = new (DocumentId, long)[rows.Count];
        for (var row = 0; row < rows.Count; row++)
        {
            var id = new DocumentId(tenants is null ? default : RowBatch.KeyOf(tenants, row), RowBatch.KeyOf(names, row));
            documents[row] = (id, RowBatch.KeyOf(versions, row).Number);
        }

        return documents;
    }

    public DocumentId DocumentOf(KeyedRow row) => new(Tenant is null ? default : row.Owner.Tenant, row.Document);

    /// <summary>Null unless the filter only lists documents and their tenants, and at most <see cref="NamedMax"/> of them.</summary>
    public ImmutableArray<DocumentId>? NamedBy(FilterExpression filter)
    {
        var parts = filter is AndFilter all ? all.Parts : [filter];
        var names = ValuesOf(parts, Name);
        var tenants = Tenant is null ? [default] : ValuesOf(parts, Tenant);
        var fields = Tenant is null || Tenant == Name ? 1 : 2;
        return names is null || tenants is null || parts.Length != fields || (long)names.Count * tenants.Count > NamedMax
            ? null
            : [.. from tenant in tenants from name in names where Tenant != Name || tenant == name select new DocumentId(tenant, name)];
    }

    public long ParseVersion(string text, CollectionRecord collection)
    {
        try
        {
            return Version.WireType == DataType.Timestamptz
                ? TimestampText.Parse(text, TimeZones.Of(collection))
                : long.Parse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture);
        }
        catch (Exception e) when (e is FormatException or OverflowException)
        {
            throw MiniMilvusException.Invalid($"version: expected a value of the {Version.WireType} field '{Version.Name}': {e.Message}");
        }
    }

    private static List<PrimaryKey>? ValuesOf(ImmutableArray<FilterExpression> parts, FieldSchema field)
    {
        var kind = field.Type == DataType.VarChar ? FilterValueKind.Text : FilterValueKind.Int;
        var list = parts.Select(Equalities.AsList).FirstOrDefault(list => (list?.Operand as FieldOperand)?.Field.Id == field.Id);
        return list is not null && list.Values.All(value => value.Kind == kind)
            ? [.. list.Values.Select(v => kind == FilterValueKind.Text ? new PrimaryKey(v.Text) : new PrimaryKey(v.Int)).Distinct()]
            : null;
    }

    private static FieldSchema? FieldOf(IReadOnlyDictionary<string, string> properties, string key, CollectionSchema schema, DataType type)
    {
        if (properties.GetValueOrDefault(key) is not { Length: > 0 } name)
        {
            return null;
        }

        var field = schema.Find(name) ?? throw MiniMilvusException.Invalid($"{key}: collection '{schema.Name}' has no field '{name}'");
        if (field.WireType != DataType.Int64 && field.WireType != type)
        {
            throw MiniMilvusException.Invalid($"{key}: expected an Int64 or {type} field, found the {field.WireType} field '{name}'");
        }

        return field is { IsNullable: true, DefaultValueJson: null }
            ? throw MiniMilvusException.Invalid($"{key}: field '{name}' may be null; name one that is not nullable or has a default value")
            : field;
    }
}
