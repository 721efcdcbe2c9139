using System.Collections;
using MiniMilvus.Contracts;
using MiniMilvus.Contracts.Mapping;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Streaming;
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
    PlanServices services, RowValidator validator, WriteRunner runner, VersionedWriter versioned, RowLocks locks,
    ITimestampOracle oracle, MessageRoom room, ProxyMetrics metrics)
{
    /// <param name="mayReplace">Whether the caller may replace the row of an existing key.</param>
    public async ValueTask<MutationResult> InsertAsync(WriteCall call, InsertRequest request, bool mayReplace, CancellationToken ct)
    {
        RowScope.RequireWhole(request.Namespace, request.RlsPrincipal);
        if (DryRun.IsAskedBy(request))
        {
            return await WithCollectionAsync(
                call.Database, request.CollectionName, request.SchemaTimestamp, c => CheckAsync(c, request, mayReplace, ct), ct);
        }

        return await WithCollectionAsync(call.Database, request.CollectionName, request.SchemaTimestamp,
            c => call.ApplyAsync(c, keyed => InsertAsync(c, request, mayReplace, keyed, ct), ct), ct);
    }

    private async ValueTask<MutationResult> InsertAsync(
        CollectionRecord collection, InsertRequest request, bool mayReplace, KeyedRequest? keyed, CancellationToken ct)
    {
        services.Emit(Station.InsertHandler, collection, request.NumRows);
        var keyRule = KeyRuleOf(collection, request);
        await room.Current.ReserveAsync(RowMemory.Of(collection, request.FieldsData, request.NumRows), presentBytes: 0, ct);
        var rows = validator.Validate(collection, request.FieldsData, request.NumRows, keyRule, isPartial: false, ct);
        services.Emit(Station.RowValidator, collection, rows.Count);
        await services.Generator.ReserveAsync(collection, rows.Keys, ct);
        var (keys, result) = rows.Keys is { } given ? (given, []) : await services.Generator.NewAsync(collection, rows.Count, keyed, ct);
        var batch = Batch(collection, rows, keys);
        KeyScope? scope = null;
        if (rows.Keys is not null && !RestoredRows.AreIn(request))
        {
            // S17. A generated key has no row to replace.
            scope = KeyGuard.ScopeOfInsert(collection, request.PartitionName, mayReplace);
            await locks.WaitAsync(collection.Id, keys, ct);
            if (DocumentRule.Of(collection) is { } rule)
            {
                var versions = new VersionedPlan(services, rule, request.PartitionName, keyed)
                {
                    Rows = new InsertPlan(services, new RowWrite(request.PartitionName, batch, result), scope),
                    CannotRemove = mayReplace ? null : $"which needs the privilege Upsert or Delete on collection '{collection.Name}'",
                    IsSchemaBound = IsSchemaBound(collection, request.SchemaTimestamp),
                };
                return await versioned.WriteAsync(collection, versions, isUpsert: false, keyed, ct);
            }

            batch = RepeatedKeys.Collapse(collection.Schema, batch);
        }

        var plan = new InsertPlan(services, new RowWrite(request.PartitionName, batch, result), scope)
        {
            IsSchemaBound = IsSchemaBound(collection, request.SchemaTimestamp),
        };
        var done = await runner.RunAsync(collection, plan, keyed, ct);
        metrics.Inserted(keyed is { IsRepeat: true } ? 0 : batch.Count);
        return Result(keys, done.Tick, isUpsert: false);
    }

    /// <summary>Applies the limits and key rules of an insert, and writes nothing. The caller must find repeated keys itself.</summary>
    private async ValueTask<MutationResult> CheckAsync(
        CollectionRecord collection, InsertRequest request, bool mayReplace, CancellationToken ct)
    {
        var keyRule = KeyRuleOf(collection, request);
        await room.Current.ReserveAsync(RowMemory.Of(collection, request.FieldsData, request.NumRows), presentBytes: 0, ct);
        var rows = validator.Validate(collection, request.FieldsData, request.NumRows, keyRule, isPartial: false, ct);
        var keys = rows.Keys ?? throw MiniMilvusException.Invalid("dry run: expected the primary keys of the rows, found none");
        var isNewPartition = request.PartitionName.Length > 0 && collection.Partitions.All(p => p.Name != request.PartitionName);
        var write = new RowWrite(isNewPartition ? "" : request.PartitionName, Batch(collection, rows, keys), Result: []);
        var claim = write.ClaimIn(collection, KeyGuard.ScopeOfInsert(collection, request.PartitionName, mayReplace));
        services.Router.Route(collection, claim.Partition, write.Rows); // Checks the sizes.
        var replaced = isNewPartition ? 0 : await services.Guard.CountReplacedAsync(collection, claim, ct);
        return new MutationResult { Status = StatusMapper.Success(), DeleteCnt = DocumentRule.Of(collection) is null ? replaced : 0 };
    }

    private static KeyRule KeyRuleOf(CollectionRecord collection, InsertRequest request) =>
        AutoIdProperties.AllowsInsert(collection) || SuppliedKeys.AreIn(request) ? KeyRule.Either : KeyRule.BySchema;

    public async ValueTask<MutationResult> UpsertAsync(WriteCall call, UpsertRequest request, CancellationToken ct)
    {
        RowScope.RequireWhole(request.Namespace, request.RlsPrincipal);
        var isPartial = IsPartial(request);
        if (isPartial)
        {
            await services.Catalog.FreshAsync(ct); // A stale catalog could hide imported rows (S12), and no shard would detect that.
        }

        return await WithCollectionAsync(call.Database, request.CollectionName, request.SchemaTimestamp,
            c => call.ApplyAsync(c, keyed => UpsertAsync(c, request, isPartial, keyed, ct), ct), ct);
    }

    public static bool IsPartial(UpsertRequest request) => request.PartialUpdate || request.FieldOps.Any(o => o.Op != Operation.Replace);

    private async ValueTask<MutationResult> UpsertAsync(
        CollectionRecord collection, UpsertRequest request, bool isPartial, KeyedRequest? keyed, CancellationToken ct)
    {
        services.Emit(Station.InsertHandler, collection, request.NumRows);
        var operations = new FieldOperations(collection.Schema, request);
        var filter = ReplaceFilterOf(collection, request, isPartial);
        if (filter is not null && request is { NumRows: 0, FieldsData: [] })
        {
            return await ReplaceAsync(collection, request, filter, write: null, givenKeys: null, keyed, ct);
        }

        var keyRule = filter is not null && collection.Schema.PrimaryKey.IsAutoId ? KeyRule.Either : KeyRule.Given;
        await room.Current.ReserveAsync(RowMemory.Of(collection, request.FieldsData, request.NumRows), presentBytes: 0, ct);
        var rows = validator.Validate(collection, request.FieldsData, request.NumRows, keyRule, isPartial, ct);
        services.Emit(Station.RowValidator, collection, rows.Count);
        if (DocumentRule.Of(collection) is { } rule)
        {
            return await UpsertVersionsAsync(collection, request, rule, rows, isPartial ? operations : null, keyed, ct);
        }

        if (rows.Keys is not null)
        {
            await services.Generator.ReserveAsync(collection, rows.Keys, ct);
            RepeatedKeys.RequireNone("upsert", collection.Schema, rows.Keys);
        }

        var result = isPartial
            ? await MergeAsync(collection, request, rows, operations, keyed, ct)
            : await OverwriteAsync(collection, request, rows, filter, keyed, ct);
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

        if (DocumentRule.Of(collection) is not null)
        {
            throw MiniMilvusException.Invalid(
                $"upsert: in collection '{collection.Name}', a higher version replaces a document; send the rows without a replace filter");
        }

        return FilterText.Parse(request.ReplaceFilter, collection, request.ExprTemplateValues, TimeZones.Of(collection))
            ?? throw MiniMilvusException.Invalid("upsert: expected a replace filter, found an empty one");
    }

    /// <param name="operations">Null unless the upsert is partial.</param>
    private async ValueTask<MutationResult> UpsertVersionsAsync(
        CollectionRecord collection, UpsertRequest request, DocumentRule rule, ValidRows rows, FieldOperations? operations,
        KeyedRequest? keyed, CancellationToken ct)
    {
        var (partition, keys) = (request.PartitionName, rows.Keys!);
        IRowPlan rowPlan;
        if (operations is null)
        {
            var write = new RowWrite(partition, Batch(collection, rows, keys), Result: []);
            rowPlan = new InsertPlan(services, write, KeyGuard.ScopeOfUpsert(collection, partition));
            await locks.WaitAsync(collection.Id, keys, ct);
        }
        else
        {
            RepeatedKeys.RequireNone("upsert", collection.Schema, keys);
            rowPlan = new PartialUpsertPlan(services, partition, rows, operations, keyed);
        }

        using var held = operations is null ? null : await locks.AcquireAsync(collection.Id, keys, ct);
        var plan = new VersionedPlan(services, rule, partition, keyed)
        {
            Rows = rowPlan,
            CannotRemove = operations is null ? null : "which a partial upsert does not do; name all of its rows, or upsert whole rows",
            IsSchemaBound = IsSchemaBound(collection, request.SchemaTimestamp),
        };
        return await versioned.WriteAsync(collection, plan, isUpsert: true, keyed, ct);
    }

    private async ValueTask<MutationResult> MergeAsync(
        CollectionRecord collection, UpsertRequest request, ValidRows rows, FieldOperations operations, KeyedRequest? keyed,
        CancellationToken ct)
    {
        using var held = await locks.AcquireAsync(collection.Id, rows.Keys!, ct);
        var plan = new PartialUpsertPlan(services, request.PartitionName, rows, operations, keyed)
        {
            IsSchemaBound = IsSchemaBound(collection, request.SchemaTimestamp),
        };
        var done = await runner.RunAsync(collection, plan, keyed, ct);
        return Result(plan.Keys, done.Tick, isUpsert: true);
    }

    private async ValueTask<MutationResult> OverwriteAsync(
        CollectionRecord collection, UpsertRequest request, ValidRows rows, FilterExpression? filter, KeyedRequest? keyed,
        CancellationToken ct)
    {
        var (keys, result) = await KeysOfUpsertAsync(collection, request.PartitionName, rows, keyed, ct);
        var write = new RowWrite(request.PartitionName, Batch(collection, rows, keys), result);
        await locks.WaitAsync(collection.Id, keys, ct);
        if (filter is not null)
        {
            return await ReplaceAsync(collection, request, filter, write, rows.Keys, keyed, ct);
        }

        var plan = new UpsertPlan(services, write) { IsSchemaBound = IsSchemaBound(collection, request.SchemaTimestamp) };
        return Result(keys, (await runner.RunAsync(collection, plan, keyed, ct)).Tick, isUpsert: true);
    }

    /// <summary>
    /// With auto id, a key that has a row is kept, so that a repeat doubles nothing. Any other key is a placeholder for a generated one.
    /// </summary>
    private async ValueTask<(Column Keys, byte[] Result)> KeysOfUpsertAsync(
        CollectionRecord collection, string partitionName, ValidRows rows, KeyedRequest? keyed, CancellationToken ct)
    {
        if (rows.Keys is not { } given)
        {
            return await services.Generator.NewAsync(collection, rows.Count, keyed, ct);
        }

        if (!collection.Schema.PrimaryKey.IsAutoId)
        {
            return (given, []);
        }

        var scope = KeyGuard.ScopeOfUpsert(collection, partitionName) | KeyScope.OwnPartition;
        var claim = new KeyClaim(Catalog.WrittenPartition(collection, partitionName), given, Tenants: null, scope);
        var isNew = new BitArray(rows.Count, defaultValue: true);
        foreach (var row in await services.Guard.FindTakenAsync(collection, claim, ct))
        {
            isNew[row] = false;
        }

        return await services.Generator.NewWhereAsync(collection, given, isNew, keyed, ct);
    }

    private async ValueTask<MutationResult> ReplaceAsync(
        CollectionRecord collection, UpsertRequest request, FilterExpression filter, RowWrite? write, Column? givenKeys,
        KeyedRequest? keyed, CancellationToken ct)
    {
        // Replacements of one document queue in their proxy, which spares them a round.
        var field = collection.Schema.PrimaryKey;
        var footprint = Footprints.Of(filter, Catalog.WrittenPartition(collection, request.PartitionName));
        var queue = new StringColumn(field.Id, new[] { $"\0{string.Join(' ', footprint.Terms)}" });
        using var held = await locks.AcquireAsync(collection.Id, queue, ct);
        var plan = new ReplacePlan(services, request.PartitionName, filter, write, givenKeys, keyed)
        {
            IsSchemaBound = write is not null && IsSchemaBound(collection, request.SchemaTimestamp),
        };
        var done = await runner.RunAsync(collection, plan, keyed, ct);
        var tick = done.Tick == Timestamp.Zero ? (await oracle.AllocateTimestampsAsync(1, ct)).First : done.Tick;
        metrics.Deleted(keyed is { IsRepeat: true } ? 0 : done.Deleted);
        return Result(write?.Rows.PrimaryKeyColumn ?? KeyColumns.Of(field, []), tick, isUpsert: true, done.Deleted);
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
            if (ReferenceEquals(await services.Catalog.FreshCollectionAsync(database, name, ct), cached))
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
        var collection = await services.Catalog.CollectionAsync(database, name, ct);
        if (schemaTimestamp > collection.UpdatedAt.Value)
        {
            // The client has a newer schema than the cached one.
            collection = await services.Catalog.FreshCollectionAsync(database, name, ct);
        }

        // A timestamp that is still newer belongs to a different collection that previously had this name or alias.
        return schemaTimestamp == 0 || schemaTimestamp == collection.UpdatedAt.Value
            ? collection
            : throw MiniMilvusException.Conflict(ErrorReason.SchemaMismatch,
                $"collection '{name}': the request was built for the schema of {schemaTimestamp}, "
                + $"but it changed at {collection.UpdatedAt.Value}; describe the collection again");
    }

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
}
