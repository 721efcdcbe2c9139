using System.Collections.Immutable;
using MiniMilvus.Contracts;
using MiniMilvus.Contracts.Mapping;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Errors;
using MiniMilvus.Proxy.Reading;
using MiniMilvus.Proxy.Values;
using Operation = MiniMilvus.Contracts.Wire.Schema.FieldPartialUpdateOp.Types.OpType;

namespace MiniMilvus.Proxy.Writes;

/// <summary>
/// Station 1: handles insert and upsert requests. Rows are validated (station 2), given primary keys, routed (3) and appended (4).
/// </summary>
internal sealed class InsertHandler(
    Catalog catalog,
    KeyGenerator generator,
    RowValidator validator,
    RowRouter router,
    ShardWriter writer,
    RowLocks locks,
    KeyGuard guard,
    PartialUpdate partialUpdate,
    Replacement replacement,
    ProxyMetrics metrics,
    IStationSink stations)
{
    /// <param name="mayReplace">Whether the caller may replace the row of an existing key.</param>
    public async ValueTask<MutationResult> InsertAsync(WriteCall call, InsertRequest request, bool mayReplace, CancellationToken ct)
    {
        RowScope.RequireWhole(request.Namespace, request.RlsPrincipal);
        return await WithCollectionAsync(call.Database, request.CollectionName, request.SchemaTimestamp,
            c => call.ApplyAsync(c, keyed => InsertAsync(c, request, mayReplace, keyed, ct), ct), ct);
    }

    private async ValueTask<MutationResult> InsertAsync(
        CollectionRecord collection, InsertRequest request, bool mayReplace, KeyedRequest? keyed, CancellationToken ct)
    {
        Emit(Station.InsertHandler, collection, request.NumRows);
        var keyRule = AutoIdProperties.AllowsInsert(collection) || SuppliedKeys.AreIn(request) ? KeyRule.Either : KeyRule.BySchema;
        var rows = validator.Validate(collection, request.FieldsData, request.NumRows, keyRule, isPartial: false, ct);
        Emit(Station.RowValidator, collection, rows.Count);
        await generator.ReserveAsync(collection, rows.Keys, ct);
        var (keys, result) = rows.Keys is { } given ? (given, []) : await NewKeysAsync(collection, keyed, rows.Count, ct);
        var writes = router.Route(collection, Partition(collection, request.PartitionName), Batch(collection, rows, keys));
        Emit(Station.RowRouter, collection, rows.Count);
        if (rows.Keys is not null && !RestoredRows.AreIn(request))
        {
            // S17. A generated key has no row to replace.
            KeyColumns.RequireDistinct("insert", collection.Schema.PrimaryKey, keys);
            await locks.WaitAsync(collection.Id, keys, ct);
            await RequireUnambiguousAsync(collection, request.PartitionName, keys, ct);
            writes = await guard.RequireReplaceableAsync(collection, RowRouter.WithImpliedDeletes(writes), mayReplace, ct);
        }

        writes = keyed?.Attach(collection.Channels, writes, _ => result) ?? writes;
        var tick = await writer.WriteAsync(collection, writes, IsSchemaBound(collection, request.SchemaTimestamp), ct);
        metrics.Inserted(keyed is { IsRepeat: true } ? 0 : rows.Count);
        return Result(keys, tick, isUpsert: false);
    }

    private async ValueTask<(Column Keys, byte[] Result)> NewKeysAsync(
        CollectionRecord collection, KeyedRequest? keyed, int rows, CancellationToken ct) => keyed is null
            ? (await generator.NewAsync(collection, rows, ct), [])
            : await generator.NewRepeatableAsync(collection, keyed.Spread(rows, collection.Channels.Length), null, ct);

    private async ValueTask<(Column Keys, byte[] Result)> NewKeysAsync(
        CollectionRecord collection, KeyedRequest? keyed, Column oldKeys, CancellationToken ct) => keyed is null
            ? (await generator.NewBesideAsync(collection, oldKeys, ct), [])
            : await generator.NewRepeatableAsync(collection, RepeatableIds.ShardsOf(collection, oldKeys), null, ct);

    /// <summary>
    /// One atomic append per shard: the delete of the given keys, then the new rows (S6). With an auto-id key a full upsert gives the rows
    /// new keys, as in Milvus. Rows with the same keys in other partitions are not affected.
    /// </summary>
    public async ValueTask<MutationResult> UpsertAsync(WriteCall call, UpsertRequest request, CancellationToken ct)
    {
        RowScope.RequireWhole(request.Namespace, request.RlsPrincipal);
        var isPartial = IsPartial(request);
        if (isPartial)
        {
            await catalog.FreshAsync(ct); // A stale catalog could hide imported rows (S12), and no shard would detect that.
        }

        return await WithCollectionAsync(call.Database, request.CollectionName, request.SchemaTimestamp,
            c => call.ApplyAsync(c, keyed => UpsertAsync(c, request, isPartial, keyed, ct), ct), ct);
    }

    public static bool IsPartial(UpsertRequest request) => request.PartialUpdate || request.FieldOps.Any(o => o.Op != Operation.Replace);

    private async ValueTask<MutationResult> UpsertAsync(
        CollectionRecord collection, UpsertRequest request, bool isPartial, KeyedRequest? keyed, CancellationToken ct)
    {
        Emit(Station.InsertHandler, collection, request.NumRows);
        var operations = new FieldOperations(collection.Schema, request);
        var filter = ReplaceFilterOf(collection, request, isPartial);
        if (filter is not null && request is { NumRows: 0, FieldsData: [] })
        {
            var (at, deleted) = await replacement.WriteAsync(
                collection, request.PartitionName, filter, () => [], isSchemaBound: false, keyed, ct);
            return Replaced(KeyColumns.Of(collection.Schema.PrimaryKey, []), at, deleted, keyed);
        }

        var rows = validator.Validate(collection, request.FieldsData, request.NumRows, KeyRule.Given, isPartial, ct);
        Emit(Station.RowValidator, collection, rows.Count);
        await generator.ReserveAsync(collection, rows.Keys, ct);
        var oldKeys = rows.Keys ?? throw MiniMilvusException.Internal("an upsert passed validation without keys");
        KeyColumns.RequireDistinct("upsert", collection.Schema.PrimaryKey, oldKeys);
        MutationResult result;
        if (isPartial)
        {
            var (keys, tick) = await partialUpdate.UpsertAsync(collection, request.PartitionName, rows, operations, keyed, ct);
            result = Result(keys, tick, isUpsert: true);
        }
        else
        {
            result = await OverwriteAsync(collection, request, oldKeys, rows, filter, keyed, ct);
        }

        metrics.Inserted(keyed is { IsRepeat: true } ? 0 : rows.Count);
        return result;
    }

    /// <summary>Null for a plain upsert.</summary>
    private static FilterExpression? ReplaceFilterOf(CollectionRecord collection, UpsertRequest request, bool isPartial)
    {
        if (!request.HasReplaceFilter)
        {
            return request.ExprTemplateValues.Count == 0
                ? null
                : throw MiniMilvusException.Invalid("upsert: found the parameters of a replace filter, but no replace filter");
        }

        if (isPartial)
        {
            throw MiniMilvusException.Invalid("upsert: a replace filter needs whole rows, so it cannot be combined with a partial update");
        }

        return FilterText.Parse(request.ReplaceFilter, collection, request.ExprTemplateValues, TimeZones.Of(collection))
            ?? throw MiniMilvusException.Invalid("upsert: expected a replace filter, found an empty one");
    }

    private async ValueTask<MutationResult> OverwriteAsync(
        CollectionRecord collection, UpsertRequest request, Column oldKeys, ValidRows rows, FilterExpression? filter, KeyedRequest? keyed,
        CancellationToken ct)
    {
        var partition = Partition(collection, request.PartitionName);
        var (keys, result) = collection.Schema.PrimaryKey.IsAutoId ? await NewKeysAsync(collection, keyed, oldKeys, ct) : (oldKeys, []);
        var writes = Route(keys);
        Emit(Station.RowRouter, collection, rows.Count);
        await locks.WaitAsync(collection.Id, oldKeys, ct);
        await RequireUnambiguousAsync(collection, request.PartitionName, oldKeys, ct);
        var isSchemaBound = IsSchemaBound(collection, request.SchemaTimestamp);
        if (filter is null)
        {
            return Result(keys, await writer.WriteAsync(collection, writes, isSchemaBound, ct), isUpsert: true);
        }

        var (tick, deleted) = await replacement.WriteAsync(
            collection, request.PartitionName, filter, RouteRound, isSchemaBound, keyed, ct);
        return Replaced(keys, tick, deleted, keyed);

        ImmutableArray<ShardWrite> Route(Column newKeys)
        {
            var routed = router.RouteUpsert(collection, partition, oldKeys, Batch(collection, rows, newKeys), ifUnchangedSince: null);
            return keyed?.Attach(collection.Channels, routed, _ => result) ?? routed;
        }

        // A replacement may be written more than once. Generated keys must then be those of the receipts, and replace their own rows.
        ImmutableArray<ShardWrite> RouteRound()
        {
            if (!collection.Schema.PrimaryKey.IsAutoId)
            {
                return writes;
            }

            if (keyed is { IsRepeat: true })
            {
                writes = Route(RepeatableIds.Restore(keyed, collection, RepeatableIds.ShardsOf(collection, oldKeys), keys));
            }

            return RowRouter.WithImpliedDeletes(writes);
        }
    }

    private MutationResult Replaced(Column keys, Timestamp tick, int deleted, KeyedRequest? keyed)
    {
        metrics.Deleted(keyed is { IsRepeat: true } ? 0 : deleted);
        return Result(keys, tick, isUpsert: true, deleted);
    }

    private async ValueTask RequireUnambiguousAsync(CollectionRecord collection, string partitionName, Column keys, CancellationToken ct)
    {
        if (partitionName.Length == 0)
        {
            await guard.RequireNoOtherPartitionAsync(collection, Partition(collection, partitionName), keys, ct);
        }
    }

    /// <summary>
    /// A caller with an outdated schema sends the values of a new field as dynamic keys. If it named its schema, it can rebuild the rows.
    /// </summary>
    private static bool IsSchemaBound(CollectionRecord collection, ulong schemaTimestamp) =>
        schemaTimestamp != 0 && collection.Schema.DynamicField is not null;

    /// <summary>
    /// Writes with the cached collection, so that a successful write reads no metadata. A rejection may only mean that the cache is stale,
    /// so the write is retried once if the collection has changed.
    /// </summary>
    private async ValueTask<MutationResult> WithCollectionAsync(
        string database, string name, ulong schemaTimestamp, Func<CollectionRecord, ValueTask<MutationResult>> write, CancellationToken ct)
    {
        var cached = await CollectionAsync(database, name, schemaTimestamp, ct);
        try
        {
            return await write(cached);
        }
        catch (MiniMilvusException e) when (e.Kind is ErrorKind.Invalid or ErrorKind.NotFound && e.Reason != ErrorReason.PartlyApplied)
        {
            if (ReferenceEquals(await catalog.FreshCollectionAsync(database, name, ct), cached))
            {
                throw;
            }
        }

        // The request was authorized for the collection that an alias named before.
        var current = await CollectionAsync(database, name, schemaTimestamp, ct);
        return current.Name == cached.Name
            ? await write(current)
            : throw MiniMilvusException.Conflict(ErrorReason.SchemaMismatch,
                $"'{name}': expected collection '{cached.Name}', found '{current.Name}'; describe the collection again");
    }

    private async ValueTask<CollectionRecord> CollectionAsync(string database, string name, ulong schemaTimestamp, CancellationToken ct)
    {
        var collection = await catalog.CollectionAsync(database, name, ct);
        if (schemaTimestamp > collection.UpdatedAt.Value)
        {
            // The client has a newer schema than the cached one.
            collection = await catalog.FreshCollectionAsync(database, name, ct);
        }

        // A timestamp that is still newer belongs to a different collection that previously had this name or alias.
        return schemaTimestamp == 0 || schemaTimestamp == collection.UpdatedAt.Value
            ? collection
            : throw MiniMilvusException.Conflict(ErrorReason.SchemaMismatch,
                $"collection '{name}': the request was built for the schema of {schemaTimestamp}, "
                + $"but it changed at {collection.UpdatedAt.Value}; describe the collection again");
    }

    public static PartitionId Partition(CollectionRecord collection, string name) =>
        Catalog.Partition(collection, name.Length > 0 ? name : CollectionRecord.DefaultPartition).Id;

    private static RowBatch Batch(CollectionRecord collection, ValidRows rows, Column keys) =>
        new(collection.Schema.PrimaryKey.Id, [keys, .. rows.Columns]);

    /// <param name="deleted">For a replacement: the number of other rows that it deleted.</param>
    public static MutationResult Result(Column keys, Timestamp tick, bool isUpsert, int? deleted = null) => new()
    {
        Status = StatusMapper.Success(),
        IDs = keys.ToIds(),
        InsertCnt = keys.Count,
        UpsertCnt = isUpsert ? keys.Count : 0,
        DeleteCnt = deleted ?? (isUpsert ? keys.Count : 0),
        Acknowledged = true,
        Timestamp = tick.Value,
        SuccIndex = { Enumerable.Range(0, keys.Count).Select(i => (uint)i) },
    };

    private void Emit(Station station, CollectionRecord collection, long rows)
    {
        if (stations.IsEnabled)
        {
            stations.Emit(new StationEvent(station, collection.Channels[0].Name, Timestamp.Zero, LogPosition.Beginning, rows));
        }
    }
}
