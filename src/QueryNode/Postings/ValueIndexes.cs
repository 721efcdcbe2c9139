using System.Collections.Immutable;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Values;

namespace MiniMilvus.QueryNode.Postings;

/// <summary>
/// Selects the fields and JSON paths to index by value: those with a scalar index, and the partition and clustering keys, which filters
/// often use.
/// </summary>
internal static class ValueIndexes
{
    public static ImmutableArray<IndexedValue> Of(CollectionRecord collection)
    {
        var schema = collection.Schema;
        return [.. schema.Fields.Where(f => f is { IsVector: false } and ({ IsPartitionKey: true } or { IsClusteringKey: true }))
            .Select(f => new IndexedValue(f, []))
            .Concat(collection.Indexes.Select(i => Of(schema, i)).OfType<IndexedValue>()).Distinct()];
    }

    private static IndexedValue? Of(CollectionSchema schema, IndexRecord index)
    {
        if (schema.Find(index.Field) is not { IsVector: false } field)
        {
            return null;
        }

        if (field.Type != DataType.Json || field.IsArray)
        {
            return new IndexedValue(field, []);
        }

        return IndexParams.Of(index.Params).Text(IndexParams.JsonPath) is { } text && JsonPathText.Parse(text, schema) is { } path
            ? IndexedValue.Of(path)
            : null;
    }
}
