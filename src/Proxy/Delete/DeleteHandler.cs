using System.Buffers.Binary;
using System.Collections.Immutable;
using MiniMilvus.Contracts.Mapping;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Errors;
using MiniMilvus.Proxy.Idempotency;
using MiniMilvus.Proxy.Insert;
using MiniMilvus.Proxy.Query;
using MiniMilvus.Proxy.Reading;
using MiniMilvus.Proxy.Values;

namespace MiniMilvus.Proxy.Delete;

/// <summary>
/// Deletes by primary keys or by an expression. The keys that match an expression are read first, at a Strong timestamp. Rows that are
/// inserted or replaced after that read stay; if a partial upsert changes a matched row, the expression is evaluated again (S13).
/// </summary>
internal sealed class DeleteHandler(
    Catalog catalog, ITimestampOracle oracle, ReadTimestampResolver timestamps, Retriever retriever, RowRouter router,
    ShardWriter writer, OptimisticWriter optimisticWriter, RowLocks locks, ProxyMetrics metrics, ProxyOptions options)
{
    public async ValueTask<MutationResult> DeleteAsync(WriteCall call, DeleteRequest request, CancellationToken ct)
    {
        RowScope.RequireWhole(request.Namespace, request.RlsPrincipal);
        var collection = await catalog.CollectionAsync(call.Database, request.CollectionName, ct);
        var filter = Parse(request, collection);
        return await call.ApplyAsync(collection, keyed => DeleteAsync(collection, request, filter, keyed, ct), ct);
    }

    /// <summary>Null if the filter is not valid for the collection.</summary>
    public static FilterExpression? TryParse(DeleteRequest request, CollectionRecord collection)
    {
        try
        {
            return Parse(request, collection);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Invalid)
        {
            return null;
        }
    }

    /// <summary>Null unless the filter is a list of primary keys.</summary>
    public static Column? KeysOf(CollectionRecord collection, FilterExpression filter) =>
        FilterExpression.TryGetPrimaryKeys(filter, collection.Schema) is { } keys ? Column(collection.Schema.PrimaryKey, keys) : null;

    public static MutationResult Result(CollectionRecord collection, int count, Timestamp tick) => new()
    {
        Status = StatusMapper.Success(),
        IDs = Column(collection.Schema.PrimaryKey, []).ToIds(),
        DeleteCnt = count,
        Acknowledged = true,
        Timestamp = tick.Value,
    };

    private static FilterExpression Parse(DeleteRequest request, CollectionRecord collection) =>
        FilterText.Parse(request.Expr, collection, request.ExprTemplateValues, TimeZones.Of(collection))
            ?? throw MiniMilvusException.Invalid("delete: expected an expression, found an empty one");

    private async ValueTask<MutationResult> DeleteAsync(
        CollectionRecord collection, DeleteRequest request, FilterExpression filter, KeyedRequest? keyed, CancellationToken ct)
    {
        var (tick, count) = KeysOf(collection, filter) is { } keys
            ? await DeleteKeysAsync(collection, request.PartitionName, keys, keyed, ct)
            : await DeleteMatchesAsync(collection, request.PartitionName, filter, keyed, ct);
        if (tick == Timestamp.Zero)
        {
            tick = (await oracle.AllocateTimestampsAsync(1, ct)).First;
        }

        metrics.Deleted(keyed is { IsRepeat: true } ? 0 : count);
        return Result(collection, count, tick);
    }

    private async ValueTask<(Timestamp Tick, int Rows)> DeleteKeysAsync(
        CollectionRecord collection, string partitionName, Column keys, KeyedRequest? keyed, CancellationToken ct)
    {
        var writes = router.RouteDeletes(collection, Partition(collection, partitionName), keys);
        writes = keyed?.Attach(collection.Channels, writes, _ => default) ?? writes;
        await locks.WaitAsync(collection.Id, keys, ct);
        return (await writer.WriteAsync(collection, writes, isSchemaBound: false, ct), keys.Count);
    }

    private async ValueTask<(Timestamp Tick, int Rows)> DeleteMatchesAsync(
        CollectionRecord collection, string partitionName, FilterExpression filter, KeyedRequest? keyed, CancellationToken ct)
    {
        Column? matched = null;
        IDisposable? held = null;
        try
        {
            return await optimisticWriter.WriteAsync(collection, keyed, async (current, shards) =>
            {
                if (matched is not null)
                {
                    // After a conflict, hold back the partial upserts of this proxy.
                    held?.Dispose();
                    held = await locks.AcquireAsync(current.Id, matched, ct);
                }

                var partition = Partition(current, partitionName);
                (matched, var at) = await MatchingKeysAsync(current, partition, filter, ct);
                var writes = router.RouteDeletes(current, partition, matched, at, ifUnchangedSince: at);
                writes = [.. writes.Where(w => shards.Contains(w.Channel))];
                return keyed?.Attach(current.Channels.Where(shards.Contains), writes, EncodeRows) ?? writes;
            }, ct);
        }
        finally
        {
            held?.Dispose();
        }
    }

    /// <summary>A receipt records how many rows matched, because a repeat no longer finds them.</summary>
    private static ReadOnlyMemory<byte> EncodeRows(ShardWrite write)
    {
        var result = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32LittleEndian(result, write.Rows);
        return result;
    }

    public static int DecodeRows(ReadOnlyMemory<byte> result) => result.IsEmpty ? 0 : BinaryPrimitives.ReadInt32LittleEndian(result.Span);

    private static PartitionId Partition(CollectionRecord collection, string name) =>
        name.Length > 0 ? Catalog.Partition(collection, name).Id : PartitionId.All;

    private static Column Column(FieldSchema field, ImmutableArray<PrimaryKey> keys) => field.Type == DataType.VarChar
        ? new StringColumn(field.Id, keys.Select(k => k.ToString()).ToArray())
        : new ScalarColumn<long>(field.Id, field.Type, keys.Select(k => k.Number).ToArray());

    private async ValueTask<(Column Keys, Timestamp At)> MatchingKeysAsync(
        CollectionRecord collection, PartitionId partition, FilterExpression filter, CancellationToken ct)
    {
        var key = collection.Schema.PrimaryKey;
        Retriever.CheckLoaded(collection);
        var read = Retriever.RequestFor(collection) with
        {
            Partitions = partition == PartitionId.All ? Catalog.AllPartitions(collection) : Catalog.WithParts(collection, partition),
            Filter = filter.ToText(),
            OutputFields = [key.Id],
            Limit = options.UnlimitedRowsMax + 1L,
        };
        var found = await timestamps.ReadAsync(
            ConsistencyRequest.ForWrite, collection, snapshot => retriever.RetrieveAsync(collection, read, snapshot, ct), ct);
        var keys = found.Columns.First(c => c.Field == key.Id);
        return keys.Count <= options.UnlimitedRowsMax
            ? (keys, found.Snapshot)
            : throw MiniMilvusException.Invalid(ErrorReason.MessageTooLarge,
                $"delete: the expression matches more than {options.UnlimitedRowsMax} rows; delete them in batches");
    }
}
