using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Schema;
using MiniMilvus.Proxy.Reading;
using MiniMilvus.Proxy.Values;

namespace MiniMilvus.Proxy.Subscriptions;

/// <summary>The rows and fields of a snapshot that an export delivers.</summary>
/// <param name="Schema">The schema at the start of the export, with all its fields.</param>
/// <param name="Filter">Null selects every row.</param>
internal sealed record ExportSelection(CollectionSchema Schema, FilterExpression? Filter, OutputFields Fields)
{
    /// <summary>A resumed export ignores the fields that were added since its start, so its request keeps its meaning.</summary>
    public static ExportSelection Of(ExportRequest request, CollectionRecord collection, ResumeToken start)
    {
        if (!start.IsInSnapshot)
        {
            throw MiniMilvusException.Invalid("export: expected the token of an unfinished export, found that of a change");
        }

        var schema = collection.Schema;
        if (start.FieldCount > 0)
        {
            schema = schema with { Fields = [.. schema.Fields.Take(start.FieldCount)] };
        }

        var filter = FilterText.Parse(request.Filter, collection with { Schema = schema }, [], TimeZones.Of(collection));
        var names = request.OutputFields.Count > 0 ? request.OutputFields : ["*"];
        return new ExportSelection(schema, filter, OutputFields.Of(names, schema, withKey: true).WithShadowedKeys());
    }

    /// <summary>The schema of the delivered rows.</summary>
    public CollectionSchema OutputSchema() => Schema with
    {
        Fields = Schema.Fields.RemoveAll(field => !Fields.Ids.Contains(field.Id)),
        EnableDynamicField = Fields.Fields.Any(field => field.IsDynamic),
    };
}
