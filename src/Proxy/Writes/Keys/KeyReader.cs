using System.Collections.Immutable;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Proxy.Query;
using MiniMilvus.Proxy.Reading;

namespace MiniMilvus.Proxy.Writes;

/// <summary>A live row, as far as the rules about keys need it.</summary>
/// <param name="Tenant">The value of the partition key, or null if the collection has none.</param>
internal readonly record struct KeyedRow(PrimaryKey Key, FilterValue Tenant);

/// <summary>Reads all rows of given keys from the query nodes. An ordinary query returns only the newest row of each key.</summary>
internal sealed class KeyReader(Retriever retriever)
{
    private const int PageKeys = 16_384;
    private const long PageBytes = 16L << 20;

    /// <summary>The partitions and parts that have rows. A delete also removes those that a running import has written.</summary>
    public static IEnumerable<PartitionRecord> WithHiddenParts(CollectionRecord collection) =>
        collection.Partitions.Where(p => p.State is DdlState.Created or DdlState.Importing);

    /// <param name="filter">If given, only the rows that pass it are returned.</param>
    public async ValueTask<List<KeyedRow>> ReadAsync(
        CollectionRecord collection, IEnumerable<PartitionRecord> partitions, IEnumerable<PrimaryKey> keys, FilterExpression? filter,
        ReadSnapshot snapshot, CancellationToken ct)
    {
        var rows = new List<KeyedRow>();
        var (keyField, tenantField) = (collection.Schema.PrimaryKey, collection.Schema.PartitionKey);
        var request = Retriever.RequestFor(collection) with
        {
            Partitions = [.. partitions.Select(p => p.Id)],
            OutputFields = tenantField is null ? [keyField.Id] : [keyField.Id, tenantField.Id],
            PageBytes = PageBytes,
        };
        if (request.Partitions.IsEmpty)
        {
            return rows; // The request would read all partitions.
        }

        foreach (var chunk in keys.Chunk(PageKeys))
        {
            var unread = chunk;
            while (unread.Length > 0)
            {
                var listed = KeyColumns.FilterOf(keyField, unread);
                var where = ReadFilter.Of(filter is null ? listed : new AndFilter([listed, filter]));
                var page = await retriever.RetrieveAsync(collection, request with { Where = where }, snapshot, ct);
                if (page.Count == 0)
                {
                    break;
                }

                rows.AddRange(RowsOf(page.Columns));
                var last = rows[^1].Key;
                unread = Array.FindAll(unread, key => key.CompareTo(last) > 0);
            }
        }

        return rows;
    }

    private static IEnumerable<KeyedRow> RowsOf(ImmutableArray<Column> columns) => KeyColumns.KeysOf(columns[0])
        .Select((key, row) => new KeyedRow(key, columns.Length > 1 ? columns[1].ValueAt(row) : FilterValue.Null));
}
