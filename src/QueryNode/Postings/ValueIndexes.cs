using System.Collections.Immutable;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Filters;
using MiniMilvus.Index.Values;

namespace MiniMilvus.QueryNode.Postings;

/// <param name="Fullness">For an index that was created on first use, how full its budget is. Null for a declared index.</param>
internal readonly record struct ValueIndex(IndexedValue Key, Func<double>? Fullness);

/// <summary>
/// Selects the fields and JSON paths that a shard indexes by value: those that the collection declares, and those that filters have used
/// recently. Not thread-safe.
/// </summary>
internal sealed class ValueIndexes(Func<double> fullness)
{
    /// <summary>Only an index that is unused for this long gives way to another, so many keys cannot cause endless rebuilds.</summary>
    public static readonly TimeSpan IdleMin = TimeSpan.FromMinutes(1);

    /// <summary>Every index adds work to inserts, so a shard with more than <see cref="FewKeys"/> drops those unused this long.</summary>
    public static readonly TimeSpan IdleMax = TimeSpan.FromHours(1);

    private const int FewKeys = 32;

    private readonly List<(IndexedValue Key, TimeSpan UsedAt)> _used = [];

    public ImmutableArray<IndexedValue> Declared { get; set; } = [];

    public ImmutableArray<ValueIndex> All =>
    [
        .. Declared.Select(key => new ValueIndex(key, null)),
        .. _used.Select(use => use.Key).Except(Declared).Select(key => new ValueIndex(key, fullness)),
    ];

    /// <summary>Records the keys of a filter, and returns whether <see cref="All"/> may have changed.</summary>
    public bool Use(IndexedValue[] keys, TimeSpan now)
    {
        var hasChanged = false;
        foreach (var key in keys)
        {
            if (_used.FindIndex(use => use.Key.Equals(key)) is >= 0 and var known)
            {
                _used[known] = (_used[known].Key, now);
            }
            else if (!key.Field.IsPrimaryKey && _used.Count < ColumnPredicate.KeysMax)
            {
                _used.Add((key, now));
                hasChanged = true;
            }
        }

        var isFull = _used.Count == ColumnPredicate.KeysMax || fullness() >= 1;
        var idle = isFull ? IdleMin : IdleMax;
        return ((isFull || _used.Count > FewKeys) && _used.RemoveAll(use => now - use.UsedAt >= idle) > 0) || hasChanged;
    }

    /// <summary>The declared keys: those with a scalar index, and the partition and clustering keys.</summary>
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
