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

namespace MiniMilvus.Proxy.Writes;

/// <summary>The live rows of some documents.</summary>
/// <param name="ReadAt">For each shard, the timestamp up to which the rows reflect its writes.</param>
internal sealed record StoredDocuments(ILookup<DocumentId, KeyedRow> Rows, Dictionary<VChannel, Timestamp> ReadAt);

/// <summary>Finds the keys and versions of documents. The owners of the logs can tell that all are new; otherwise it reads rows.</summary>
internal sealed class DocumentReader(
    IWriteClient streaming, ReadTimestampResolver timestamps, Retriever retriever, KeyReader keyReader, ProxyOptions options)
{
    /// <returns>The rows may include other documents of the same names.</returns>
    public async ValueTask<StoredDocuments> ReadAsync(
        CollectionRecord collection, DocumentRule rule, PartitionId partition, ImmutableArray<VChannel> shards,
        IReadOnlyCollection<DocumentId> documents, CancellationToken ct)
    {
        var names = KeyColumns.Of(rule.Name, documents.Select(document => document.Name).Distinct());
        var claim = new KeyClaim(partition, names, Tenants: null, KeyScope.OwnPartition);
        var checks = await Task.WhenAll(shards.Select(shard => streaming.CheckKeysAsync(shard, claim, ct).AsTask()));
        var readAt = shards.Zip(checks).ToDictionary(check => check.First, check => check.Second.At);
        var unknown = shards.Where((_, index) => !checks[index].IsFree).ToList();
        var rows = new List<KeyedRow>();
        if (!KeyReader.IsLoaded(collection, partition))
        {
            foreach (var shard in unknown)
            {
                (var found, readAt[shard]) = await keyReader.ReadStoredAsync(collection, shard, names, rule.Version, ct);
                rows.AddRange(found.Where(row => row.Owner.Partition == partition));
            }
        }
        else if (unknown.Count > 0)
        {
            (rows, var at) = await QueryAsync(collection, rule, partition, documents, ct);
            readAt = shards.ToDictionary(shard => shard, _ => at);
        }

        return new StoredDocuments(rows.ToLookup(rule.DocumentOf), readAt);
    }

    private static FilterExpression FilterOf(DocumentRule rule, IReadOnlyCollection<DocumentId> documents)
    {
        var names = KeyColumns.FilterOf(rule.Name, documents.Select(document => document.Name).Distinct());
        return rule.Tenant is null
            ? names
            : new AndFilter([KeyColumns.FilterOf(rule.Tenant, documents.Select(document => document.Tenant).Distinct()), names]);
    }

    private async ValueTask<(List<KeyedRow> Rows, Timestamp At)> QueryAsync(
        CollectionRecord collection, DocumentRule rule, PartitionId partition, IReadOnlyCollection<DocumentId> documents,
        CancellationToken ct)
    {
        FieldSchema?[] fields = [collection.Schema.PrimaryKey, rule.Name, rule.Version, rule.Tenant];
        var request = Retriever.RequestFor(collection) with
        {
            Partitions = KeyReader.PartsOf(collection, partition),
            Where = ReadFilter.Of(FilterOf(rule, documents)),
            OutputFields = [.. fields.OfType<FieldSchema>().Select(field => field.Id).Distinct()],
            Limit = options.UnlimitedRowsMax + 1L,
        };
        var (result, at) = await timestamps.ReadAsync<(RetrieveResult, Timestamp)>(ConsistencyRequest.ForWrite, collection,
            async snapshot => (await retriever.RetrieveAsync(collection, request, snapshot, ct), snapshot.Point.Timestamp), ct);
        if (result.Count > options.UnlimitedRowsMax)
        {
            throw MiniMilvusException.Invalid(ErrorReason.MessageTooLarge, "the documents of the request have more than "
                + $"{options.UnlimitedRowsMax} rows (Proxy:UnlimitedRowsMax); write fewer of them at once");
        }

        var batch = new RowBatch(collection.Schema.PrimaryKey.Id, result.Columns);
        var rows = rule.DocumentsOf(batch).Select((found, row) =>
            new KeyedRow(batch.KeyAt(row), new RowOwner(partition, found.Id.Tenant)) { Document = found.Id.Name, Version = found.Version });
        return ([.. rows], at);
    }
}
