using System.Collections.Immutable;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Core.Catalog;

/// <summary>
/// Milvus's <c>load_fields</c>, <c>field.skipLoad</c> and <c>skip_load_dynamic_field</c>. A skipped field stays readable: with a bucket,
/// query nodes read it on demand instead of holding it. A skipped vector field needs no index.
/// </summary>
public static class LoadFields
{
    /// <param name="requested">The names in load_fields; empty = every field without field.skipLoad.</param>
    /// <exception cref="MiniMilvusException">NotFound: a vector field that is to be loaded has no index.</exception>
    public static void RequireIndexes(CollectionRecord collection, ImmutableArray<string> requested)
    {
        if (Unindexed(collection.Schema, collection.Indexes, requested) is { Count: > 0 } missing)
        {
            throw MiniMilvusException.NotFound(ErrorReason.IndexNotFound,
                $"there is no vector index on field: [{string.Join(' ', missing)}], please create index firstly: "
                + $"index not found[collection={collection.Name}]");
        }
    }

    /// <summary>The names of the vector fields that need an index before they can be loaded.</summary>
    public static List<string> Unindexed(CollectionSchema schema, IReadOnlyList<IndexRecord> indexes, ImmutableArray<string> requested)
    {
        var loaded = schema.VectorFields.Where(f => IsRequested(f, requested)).ToList();
        return [.. (loaded.Count > 0 ? loaded : schema.VectorFields).Where(f => indexes.All(i => i.Field != f.Id)).Select(f => f.Name)];
    }

    /// <summary>The value of <see cref="CollectionRecord.SkippedFields"/> after a load. Unknown names are ignored.</summary>
    public static ImmutableArray<FieldId>? Skipped(CollectionRecord collection, LoadCollection command)
    {
        ImmutableArray<FieldId> skipped = [.. collection.Schema.Fields.Where(IsSkipped).Select(f => f.Id)];
        return skipped.IsEmpty ? null : skipped;

        bool IsSkipped(FieldSchema field) => field switch
        {
            { IsPrimaryKey: true } => false,
            { IsDynamic: true } when command.SkipsDynamicField => true,
            _ when AreKept(collection, command) => (collection.SkippedFields ?? []).Contains(field.Id),
            { IsDynamic: true } => false,
            { Struct: { } array } when command.Fields.IsEmpty && HasSkipLoad(array.TypeParams) => true,
            _ => !IsRequested(field, command.Fields),
        };
    }

    /// <summary>Whether the command keeps the fields of an earlier load, as a prewarm request that names none does.</summary>
    public static bool AreKept(CollectionRecord collection, LoadCollection command) =>
        collection.IsLoaded && command is { PrewarmTimeToLive: not null, Fields.IsEmpty: true };

    private static bool IsRequested(FieldSchema field, ImmutableArray<string> requested) => requested.IsEmpty
        ? !HasSkipLoad(field.TypeParams)
        : requested.Contains(field.Name) || (field.Struct is { } array && requested.Contains(array.Name));

    private static bool HasSkipLoad(ImmutableSortedDictionary<string, string> parameters) =>
        bool.TryParse(parameters.GetValueOrDefault("field.skipLoad"), out var isSkipped) && isSkipped;
}
