using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Query;
using MiniMilvus.Proxy.Reading;
using MiniMilvus.Segments.Keys;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Proxy.Writes;

/// <summary>Reads all rows of given keys. An ordinary query hides the duplicates within a partition.</summary>
internal sealed class KeyReader(
    Retriever retriever, IStreamingClient streaming, CatalogView view, IObjectStore files, ILogReader log, ProxyOptions options,
    TimeProvider time)
{
    private const int PageKeys = 16_384;
    private const long PageBytes = 16L << 20;

    /// <summary>Whether the query nodes have the partition. If not, use <see cref="ReadStoredAsync"/>.</summary>
    public static bool IsLoaded(CollectionRecord collection, PartitionId partition) =>
        collection.IsLoaded && !collection.Partitions.Any(p => p.Id == partition.Whole && p.IsReleased);

    /// <summary>It includes the parts of running imports, which may have ended since the record was read.</summary>
    public static ImmutableArray<PartitionId> PartsOf(CollectionRecord collection, PartitionId partition) =>
        [.. collection.Partitions.Where(p => p.State is DdlState.Created or DdlState.Importing).Select(p => p.Id).Where(partition.Covers)];

    /// <inheritdoc cref="StoredKeys.FindLiveAsync"/>
    public async ValueTask<(List<KeyedRow> Rows, Timestamp At)> ReadStoredAsync(
        CollectionRecord collection, VChannel shard, Column values, FieldSchema? version, CancellationToken ct)
    {
        var at = await streaming.SignalAsync(shard.PChannel, Timestamp.Zero, ct);
        using var timeout = new CancellationTokenSource(options.ReadTimeout, time);
        using var bounded = CancellationTokenSource.CreateLinkedTokenSource(ct, timeout.Token);
        try
        {
            var rows = await StoredKeys.ReadAsync(
                files, view, collection.Id, at, stored => stored.FindLiveAsync(log, shard, values, version, bounded.Token), bounded.Token);
            return (rows, at);
        }
        catch (OperationCanceledException e) when (!ct.IsCancellationRequested)
        {
            throw MiniMilvusException.Unavailable($"collection '{collection.Name}': its keys were not read within {options.ReadTimeout} "
                + "(Proxy:ReadTimeout); try again, or load it", e);
        }
    }

    /// <param name="partition">One, or <see cref="PartitionId.All"/>. The rows that a running import has written to it count too.</param>
    /// <param name="filter">If given, only the rows that pass it are returned.</param>
    public async ValueTask<List<KeyedRow>> ReadAsync(
        CollectionRecord collection, PartitionId partition, IEnumerable<PrimaryKey> keys, FilterExpression? filter,
        ReadSnapshot snapshot, CancellationToken ct)
    {
        var rows = new List<KeyedRow>();
        var (keyField, tenantField) = (collection.Schema.PrimaryKey, collection.Schema.PartitionKey);
        var request = Retriever.RequestFor(collection) with
        {
            Partitions = PartsOf(collection, partition),
            OutputFields = tenantField is null ? [keyField.Id, RowId.PartitionField] : [keyField.Id, RowId.PartitionField, tenantField.Id],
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

    private static IEnumerable<KeyedRow> RowsOf(ImmutableArray<Column> columns) => RowId.AllOf(columns[0], columns)
        .Select((id, row) => new KeyedRow(id.Key, RowOwner.Of(id.Partition, columns.ElementAtOrDefault(2), row)));
}
