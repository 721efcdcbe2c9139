using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Proxy.Ddl;

namespace MiniMilvus.Proxy.Writes;

/// <summary>The whole rows of an insert or upsert, with their final keys.</summary>
/// <param name="PartitionName">Empty if the request names none.</param>
/// <param name="Result">For the receipts: how the generated keys are derived.</param>
internal sealed record RowWrite(string PartitionName, RowBatch Rows, byte[] Result)
{
    public KeyClaim ClaimIn(CollectionRecord collection, KeyScope scope) => new(
        Catalog.WrittenPartition(collection, PartitionName),
        Rows.PrimaryKeyColumn,
        collection.Schema.PartitionKey is { } field ? Rows.Find(field.Id) : null,
        scope);
}
