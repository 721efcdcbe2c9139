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
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Errors;
using MiniMilvus.Proxy.Reading;
using MiniMilvus.Proxy.Values;

namespace MiniMilvus.Proxy.Writes;

/// <summary>
/// Deletes by primary keys or by an expression. The keys that match an expression are read first (S18). Rows that are
/// inserted or replaced after that read stay; if a partial upsert changes a matched row, the expression is evaluated again (S13).
/// </summary>
internal sealed class DeleteHandler(
    Catalog catalog, ITimestampOracle oracle, FilterMatcher matcher, RowRouter router, ShardWriter writer,
    OptimisticWriter optimisticWriter, RowLocks locks, ProxyMetrics metrics)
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
        FilterExpression.TryGetPrimaryKeys(filter, collection.Schema) is { } keys
            ? KeyColumns.Of(collection.Schema.PrimaryKey, keys)
            : null;

    public static MutationResult Result(CollectionRecord collection, int count, Timestamp tick) => new()
    {
        Status = StatusMapper.Success(),
        IDs = KeyColumns.Of(collection.Schema.PrimaryKey, []).ToIds(),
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

                var matches = await matcher.MatchAsync(current, Partition(current, partitionName), filter, except: [], ct);
                matched = KeyColumns.Of(current.Schema.PrimaryKey, matches.Deletes.SelectMany(delete => delete.Keys));
                ImmutableArray<ShardWrite> writes = [.. Route(current, matches).Where(w => shards.Contains(w.Channel))];
                return keyed?.Attach(current.Channels.Where(shards.Contains), writes, EncodeRows) ?? writes;
            }, ct);
        }
        finally
        {
            held?.Dispose();
        }
    }

    /// <summary>One write for each shard, with its deletes in all partitions.</summary>
    private IEnumerable<ShardWrite> Route(CollectionRecord collection, Matches matches) => matches.Deletes
        .SelectMany(delete => router.RouteDeletes(
            collection, delete.Partition, KeyColumns.Of(collection.Schema.PrimaryKey, delete.Keys), matches.At, matches.At))
        .GroupBy(write => write.Channel)
        .Select(shard => new ShardWrite(shard.Key, [.. shard.SelectMany(write => write.Messages)], shard.Sum(write => write.Rows)));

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
}
