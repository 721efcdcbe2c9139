using System.Collections.Immutable;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Proxy.Query;
using MiniMilvus.Proxy.Reading;
using DataType = MiniMilvus.Core.Schema.DataType;
using FieldSchema = MiniMilvus.Core.Schema.FieldSchema;
using SearchRequest = MiniMilvus.Contracts.Wire.Milvus.SearchRequest;

namespace MiniMilvus.Proxy.Search;

/// <summary>A search by ids: it names rows, whose vectors it searches with.</summary>
internal sealed class NamedQueryRows
{
    private const int NamedMax = 10;
    private readonly CollectionRecord _collection;
    private readonly FieldSchema _field;
    private readonly ImmutableArray<PrimaryKey> _keys;

    private NamedQueryRows(CollectionRecord collection, FieldSchema field, ImmutableArray<PrimaryKey> keys) =>
        (_collection, _field, _keys) = (collection, field, keys);

    /// <summary>As many queries as there are ids, without their vectors.</summary>
    public QueryVectors Unread => new([], _keys.Length);

    /// <summary>Null when the request brings vectors.</summary>
    /// <param name="field">The vector field to search.</param>
    public static NamedQueryRows? Of(SearchRequest request, FieldSchema field, CollectionRecord collection, int queriesMax)
    {
        if (request.SearchInputCase != SearchRequest.SearchInputOneofCase.Ids)
        {
            return null;
        }

        if (field.Function is { } function)
        {
            throw MiniMilvusException.Invalid(ErrorReason.NotSupported,
                $"search by ids on field '{field.Name}', which the function '{function.Name}' generates: expected query text");
        }

        if (field.IsVectorList)
        {
            throw MiniMilvusException.Invalid(
                ErrorReason.NotSupported, $"search by ids on field '{field.Name}' of an array of structs: expected query vectors");
        }

        var key = collection.Schema.PrimaryKey;
        var ids = request.Ids;
        ImmutableArray<PrimaryKey> keys = (ids.IdFieldCase, key.Type) switch
        {
            (IDs.IdFieldOneofCase.IntId, DataType.Int64) => ids.IntId.Data.Select(id => new PrimaryKey(id)).ToImmutableArray(),
            (IDs.IdFieldOneofCase.StrId, DataType.VarChar) => [.. ids.StrId.Data.Select(id => new PrimaryKey(id))],
            (IDs.IdFieldOneofCase.None, _) => [],
            var (found, _) => throw MiniMilvusException.Invalid(
                $"ids: expected {key.Type} values to match the primary key field '{key.Name}', found {found}"),
        };
        return keys.Length >= 1 && keys.Length <= queriesMax
            ? new NamedQueryRows(collection, field, keys)
            : throw MiniMilvusException.Invalid($"nq: expected 1 to {queriesMax} ids, found {keys.Length}");
    }

    /// <summary>Returns the search with the vectors, in the order of the ids.</summary>
    public async ValueTask<PreparedSearch> ReadAsync(
        PreparedSearch search, Retriever retriever, ReadSnapshot snapshot, CancellationToken ct)
    {
        var key = _collection.Schema.PrimaryKey;
        var named = _keys.Distinct().Select(k => k.Text is { } text ? FilterValue.Of(text) : FilterValue.Of(k.Number));
        var found = await retriever.RetrieveAsync(_collection, Retriever.RequestFor(_collection) with
        {
            Partitions = search.Partitions,
            Where = ReadFilter.Of(new InFilter(new FieldOperand(key), [.. named])),
            OutputFields = [key.Id, _field.Id],
        }, snapshot, ct);
        var (keys, vectors) = (found.Columns.First(c => c.Field == key.Id), found.Columns.First(c => c.Field == _field.Id));
        var places = new Dictionary<PrimaryKey, int>();
        for (var row = 0; row < keys.Count; row++)
        {
            if (!places.TryAdd(RowBatch.KeyOf(keys, row), row))
            {
                throw MiniMilvusException.Invalid(
                    $"search by ids: id {RowBatch.KeyOf(keys, row)} has rows in several of the searched partitions; name one of them");
            }
        }

        var missing = _keys.Where(k => !places.ContainsKey(k)).Distinct().ToList();
        if (missing.Count > 0)
        {
            throw MiniMilvusException.Invalid($"search by ids: {missing.Count} of {_keys.Length} ids do not exist in the searched data: "
                + string.Join(", ", missing.Take(NamedMax)) + (missing.Count > NamedMax ? ", ..." : ""));
        }

        if (_keys.Where(k => vectors.IsNull(places[k])).Take(NamedMax).ToList() is { Count: > 0 } empty)
        {
            throw MiniMilvusException.Invalid(
                $"search by ids: rows without a vector in field '{_field.Name}' cannot be used as queries: {string.Join(", ", empty)}");
        }

        search.Memory.Add(_keys.Sum(k => vectors.EncodedBytesAt(places[k]))); // An id may be repeated.
        var inOrder = vectors.Take([.. _keys.Select(k => places[k])]);
        var queries = inOrder is FloatVectorColumn floats
            ? new QueryVectors(floats.Values.ToArray(), floats.Count)
            : new QueryVectors([.. ((BytesColumn)inOrder).Values.Span]);
        return search with { Queries = queries };
    }
}
