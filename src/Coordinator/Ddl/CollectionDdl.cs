using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using MiniMilvus.Coordinator.Snapshots;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Schema;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Coordinator.Ddl;

/// <summary>
/// Creating and dropping a collection: an intent in the catalog, a message in the log of every shard, then the commit (S11).
/// What was left half done, by a crash or a client that gave up, is resumed.
/// </summary>
internal sealed class CollectionDdl(
    DdlContext context, IReadOnlyList<PChannel> channels, IObjectStore objects, AbandonedData abandoned, ILogger logger)
{
    private readonly ShardPlacement _shards = new(context, channels, logger);
    private readonly AccessDdl _access = new(context);
    private readonly SnapshotCatalog _snapshots = new(context, abandoned);

    public async ValueTask<long> CreateAsync(CreateCollection command, CancellationToken ct)
    {
        CollectionRecord record;
        long revision;
        using (await context.Gate.EnterAsync(ct))
        {
            (record, revision) = await BeginCreateAsync(command, ct);
        }

        return record.State == DdlState.Created ? revision : await CompleteCreateAsync(record, ct);
    }

    /// <summary>Counts the shards of a fork for the placement of later collections. Call it under the gate.</summary>
    public void CountShards(CollectionRecord fork) => _shards.Add(fork);

    /// <inheritdoc cref="ShardPlacement.RequireCapacityAsync"/>
    public ValueTask RequireCapacityAsync(CancellationToken ct) => _shards.RequireCapacityAsync(ct);

    /// <summary>Finishes a creation for which a client is waiting.</summary>
    public async ValueTask<long> CompleteCreateAsync(CollectionRecord record, CancellationToken ct)
    {
        try
        {
            return await DdlContext.AfterIntentAsync(record, FinishCreateAsync(record, ct), isRepeatable: record.Restored is null)
                ?? throw MiniMilvusException.Unavailable($"collection '{record.Name}' was dropped while it was being created");
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
        {
            await TakeBackAsync(record.Id, ct);
            throw;
        }
    }

    /// <summary>Else the collection would appear when the logs are mended, though its client was refused.</summary>
    private async ValueTask TakeBackAsync(CollectionId id, CancellationToken ct)
    {
        using var gate = await context.Gate.EnterAsync(ct);
        if (await context.Meta.GetAsync(CatalogKeys.Collection(id), ct) is { } entry
            && CatalogCodec.Collection(entry) is { State: DdlState.Creating } record)
        {
            await SetDroppingAsync(record, entry, new CatalogChange([], []), ct);
        }
    }

    private async ValueTask<(CollectionRecord Record, long Revision)> BeginCreateAsync(CreateCollection command, CancellationToken ct)
    {
        await context.RequireDatabaseAsync(command.Database, ct);
        var schema = SchemaRules.Complete(command.Schema, context.Options);
        if (command.Shards < 1 || command.Shards > context.Options.ShardsMax)
        {
            throw MiniMilvusException.Invalid(
                $"collection '{schema.Name}': expected 1 to {context.Options.ShardsMax} shards, found {command.Shards}");
        }

        if (await context.FindAsync(command.Database, schema.Name, alias: false, ct) is { } existing)
        {
            return SchemaComparison.Difference(existing.Record.Schema, schema) is not null
                || existing.Record.Channels.Length != command.Shards
                ? throw MiniMilvusException.Conflict(
                    ErrorReason.CollectionAlreadyExists,
                    $"create duplicate collection with different parameters, collection: {schema.Name}")
                : (existing.Record, existing.Entry.ModRevision);
        }

        if (await context.Meta.GetAsync(CatalogKeys.Alias(command.Database, schema.Name), ct) is not null)
        {
            throw MiniMilvusException.Conflict(ErrorReason.AliasNameConflict,
                $"collection name [{schema.Name}] conflicts with an existing alias, please choose a unique name");
        }

        var id = new CollectionId(await context.Ids.AllocateIdsAsync(1, ct));
        var partition = new PartitionId(await context.Ids.AllocateIdsAsync(1, ct));
        var created = await context.NowAsync(ct);
        var record = new CollectionRecord
        {
            Id = id,
            Database = command.Database,
            Name = schema.Name,
            Schema = schema,
            State = DdlState.Creating,
            Channels = await _shards.PlaceAsync(id, command.Shards, ct),
            Partitions = [new PartitionRecord(partition, CollectionRecord.DefaultPartition, DdlState.Created, created)],
            Consistency = command.Consistency,
            Properties = command.Properties,
            CreatedAt = created,
            UpdatedAt = created,
        };
        var name = CatalogKeys.CollectionName(command.Database, schema.Name);
        var intent = await context.Meta.TransactAsync(
            [MetaCompare.IsAbsent(name)],
            [new MetaOperation.Put(name, CatalogCodec.Encode(id.Value)),
                new MetaOperation.Put(CatalogKeys.Collection(id), CatalogCodec.Encode(record))],
            ct);
        if (!intent.Succeeded)
        {
            throw MiniMilvusException.Unavailable($"collection '{schema.Name}' was created concurrently; try again");
        }

        _shards.Add(record);
        return (record, intent.Revision);
    }

    /// <summary>From here on the collection is gone for everybody; <see cref="FinishDropAsync"/> takes away what it leaves.</summary>
    /// <returns>No collection when there was none.</returns>
    public async ValueTask<(CollectionRecord? Dropping, long Revision)> BeginDropAsync(DropCollection command, CancellationToken ct)
    {
        await context.RequireDatabaseAsync(command.Database, ct);
        if (await context.FindAsync(command.Database, command.Name, alias: false, ct) is not { } found)
        {
            if (await context.Meta.GetAsync(CatalogKeys.Alias(command.Database, command.Name), ct) is not null)
            {
                throw MiniMilvusException.Invalid($"cannot drop the collection via alias = {command.Name}");
            }

            // Milvus: dropping what is not there succeeds.
            return (null, (await context.Meta.RangeAsync(CatalogKeys.Database(command.Database), ct)).Revision);
        }

        foreach (var entry in (await context.Meta.RangeAsync(CatalogKeys.Aliases(command.Database), ct)).Entries)
        {
            if (CatalogCodec.Alias(entry) is { } alias && alias.Collection == found.Record.Id)
            {
                throw MiniMilvusException.Invalid($"unable to drop the collection [{command.Name}] because it has associated aliases "
                    + $"[{alias.Alias}], please remove all aliases before dropping the collection");
            }
        }

        await _snapshots.RequireUnpinnedAsync(found.Record.Id, ct);
        var grants = await _access.DropGrantsAsync(command.Database, command.Name, ct);
        return await SetDroppingAsync(found.Record, found.Entry, grants, ct);
    }

    private async ValueTask<(CollectionRecord Dropping, long Revision)> SetDroppingAsync(
        CollectionRecord record, MetaEntry entry, CatalogChange grants, CancellationToken ct)
    {
        var dropping = record with { State = DdlState.Dropping, IsLoaded = false };
        var result = await context.Meta.TransactAsync(
            [new MetaCompare.ModRevision(entry.Key, entry.ModRevision), .. grants.Compares],
            [new MetaOperation.Put(entry.Key, CatalogCodec.Encode(dropping)), .. grants.Operations,
                new MetaOperation.Delete(CatalogKeys.CollectionName(record.Database, record.Name))],
            ct);
        if (!result.Succeeded)
        {
            throw MiniMilvusException.Unavailable($"collection '{record.Name}' was changed concurrently; try again");
        }

        _shards.Remove(record);
        return (dropping, result.Revision);
    }

    /// <returns>Null if the collection was dropped meanwhile.</returns>
    public async ValueTask<long?> FinishCreateAsync(CollectionRecord record, CancellationToken ct)
    {
        using var turn = await context.EnterShardsAsync(record.Id, ct);
        if (await context.FindAsync(record.Id, ct) is { State: DdlState.Creating } creating)
        {
            await _shards.AnnounceAsync(creating, ct);
        }

        using var gate = await context.Gate.EnterAsync(ct);
        var entry = await context.Meta.GetAsync(CatalogKeys.Collection(record.Id), ct);
        if (entry is null || CatalogCodec.Collection(entry) is not { State: not DdlState.Dropping } current)
        {
            return null;
        }

        if (current.State != DdlState.Creating)
        {
            return entry.ModRevision;
        }

        var revision = await context.UpdateAsync(current with { State = DdlState.Created }, entry, ct);
        Log.CollectionState(logger, record.Name, record.Id, DdlState.Created);
        return revision;
    }

    /// <summary>
    /// Takes as long as it takes to delete the files, and keeps nobody else waiting. Doing it twice at once does no harm.
    /// </summary>
    public async ValueTask<long> FinishDropAsync(CollectionRecord record, CancellationToken deleting, CancellationToken ct)
    {
        using (await context.EnterShardsAsync(record.Id, ct))
        {
            await context.AppendToShardsAsync(record, new DropCollectionBody(record.Id), ct);
        }

        await _shards.ReleaseLogsAsync(record, ct);
        await _snapshots.DropAllAsync(record.Id, ct);
        var gone = new List<string>();
        foreach (var prefix in new[]
        {
            CatalogKeys.Segments(record.Id), CatalogKeys.DeleteFiles(record.Id), CatalogKeys.Compactions(record.Id),
            CatalogKeys.Imports(record.Id),
        })
        {
            gone.AddRange((await context.Meta.RangeAsync(prefix, ct)).Entries.Select(e => e.Key));
        }

        gone.AddRange(record.Channels.Select(c => CatalogKeys.Checkpoint(c)));
        // Files first: while the record stands, a crash here resumes the drop; ids are never given again, so nothing new has these keys.
        // If forks may reference some of them, all are left to AbandonedData (F3).
        var isShared = await context.Meta.GetAsync(CatalogKeys.Shared(record.Id), ct) is not null;
        try
        {
            _ = isShared ? 0 : await objects.DeleteCollectionAsync(record.Id, deleting);
        }
        catch (MiniMilvusException e)
        {
            // So are files that cannot be deleted now, because the collection's checkpoints would hold back the shared logs.
            Log.ResumePostponed(logger, e);
            await context.Meta.TransactAsync(
                [], [new MetaOperation.Put(CatalogKeys.Shared(record.Id), CatalogCodec.Encode(record.Id.Value))], ct);
            isShared = true;
        }

        try
        {
            var revision = await context.Meta.DeleteAsync(gone.Append(CatalogKeys.Collection(record.Id)), ct);
            Log.CollectionState(logger, record.Name, record.Id, DdlState.Dropping);
            return revision;
        }
        finally
        {
            if (isShared || record.Restored is not null)
            {
                abandoned.Wake();
            }
        }
    }
}
