using MiniMilvus.Coordinator.Ddl;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Coordinator.Snapshots;

/// <summary>Creates snapshots and forks. Both are a <see cref="RecordCopy"/>; they differ in the record that owns the copies.</summary>
internal sealed class SnapshotDdl(DdlContext context, CollectionDdl collections, SnapshotCatalog snapshots, AbandonedData abandoned)
{
    private const int DescriptionLengthMax = 4096;
    private const int RoundsMax = 100;

    private readonly ForkPoint _point = new(context);

    /// <summary>Reads the definition to copy, and the entry whose change invalidates it.</summary>
    private delegate ValueTask<(CollectionRecord Source, MetaEntry Owner)> ReadSource();

    /// <summary>Runs under the catalog's gate. Returns the revision, or null if the source has changed.</summary>
    private delegate ValueTask<long?> Commit(RecordCopy copy, CollectionRecord contents, MetaEntry owner);

    public async ValueTask<long> CreateAsync(CreateSnapshot command, CancellationToken ct)
    {
        SchemaRules.CheckName("snapshot", command.Name);
        if (command.Description.Length > DescriptionLengthMax)
        {
            throw MiniMilvusException.Invalid($"snapshot '{command.Name}': expected a description of at most {DescriptionLengthMax} "
                + $"characters, found {command.Description.Length}");
        }

        var (collection, _) = await context.RequireAsync(command.Database, command.Collection, ct);
        await snapshots.RequireFreeNameAsync(collection, command.Name, command.Requester, ct);
        var (id, at) = (new CollectionId(await context.Ids.AllocateIdsAsync(1, ct)), await context.NowAsync(ct));
        var key = CatalogKeys.Snapshot(collection.Id, command.Name);
        return await CopyCollectionAsync(collection, id, at, isNow: true, async (copy, contents, owner) =>
        {
            await snapshots.RequireFreeNameAsync(collection, command.Name, command.Requester, ct);
            var snapshot = new SnapshotRecord(collection.Id, command.Name, command.Description, at, contents, [])
            {
                Owner = command.Requester?.User,
            };
            return await copy.TryCommitAsync(owner, key, [new MetaOperation.Put(key, CatalogCodec.Encode(snapshot))], ct);
        }, ct);
    }

    public async ValueTask<long> RestoreAsync(RestoreSnapshot command, CancellationToken ct)
    {
        SchemaRules.CheckName("collection", command.Target);
        var (collection, _) = await context.RequireAsync(command.Database, command.Collection, ct);
        command.Requester?.RequireAuthorized(collection);
        await RequireFreeNameAsync(command.TargetDatabase, command.Target, ct);
        var started = await context.NowAsync(ct);
        CollectionRecord? fork = null;
        if (command.Name.Length == 0)
        {
            var at = command.At is { } past ? _point.Check(collection, past, started) : started;
            await CopyCollectionAsync(collection, command.Id, at, isNow: command.At is null, CommitAsync, ct);
        }
        else
        {
            var (snapshot, created) = await snapshots.RequireAsync(collection, command.Name, ct);
            await CopyAsync(command.Id, snapshot.At, async () =>
            {
                var (_, entry) = await snapshots.RequireAsync(collection, command.Name, ct);
                return entry.CreateRevision == created.CreateRevision
                    ? (snapshot.Contents, entry)
                    : throw MiniMilvusException.Unavailable($"snapshot '{command.Name}' was replaced during the restore; try again");
            }, CommitAsync, ct);
        }

        return await collections.CompleteCreateAsync(fork!, ct);

        // From here on the fork is created like any other collection, even after a crash (S11).
        async ValueTask<long?> CommitAsync(RecordCopy copy, CollectionRecord contents, MetaEntry owner)
        {
            await RequireFreeNameAsync(command.TargetDatabase, command.Target, ct);
            await collections.RequireCapacityAsync(ct);
            var now = await context.NowAsync(ct);
            fork = contents with
            {
                Database = command.TargetDatabase,
                Name = command.Target,
                Schema = contents.Schema with { Name = command.Target },
                CreatedAt = now,
                UpdatedAt = now,
                Restored = new RestoreRecord(command.Name, started),
            };
            var name = CatalogKeys.CollectionName(fork.Database, fork.Name);
            var revision = await copy.TryCommitAsync(owner, name,
                [
                    new MetaOperation.Put(name, CatalogCodec.Encode(fork.Id.Value)),
                    new MetaOperation.Put(CatalogKeys.Collection(fork.Id), CatalogCodec.Encode(fork)),
                ], ct);
            if (revision is not null)
            {
                collections.CountShards(fork);
            }

            return revision;
        }
    }

    /// <param name="isNow">Whether the caller left the timestamp open, so that another attempt would use a later one.</param>
    private async ValueTask<long> CopyCollectionAsync(
        CollectionRecord collection, CollectionId target, Timestamp at, bool isNow, Commit commit, CancellationToken ct)
    {
        try
        {
            await _point.FlushAsync(collection, at, ct);
            return await CopyAsync(target, at, async () =>
            {
                var entry = await context.Meta.GetAsync(CatalogKeys.Collection(collection.Id), ct);
                if (entry is null || CatalogCodec.Collection(entry) is not { State: DdlState.Created } source)
                {
                    throw MiniMilvusException.NotFound(
                        ErrorReason.CollectionNotFound, $"collection not found: '{collection.Name}' was dropped");
                }

                ForkPoint.RequireHistory(source, at);
                return (source, entry);
            }, commit, ct);
        }
        catch (MiniMilvusException e) when (isNow && e.Reason == ErrorReason.HistoryNotRetained)
        {
            throw MiniMilvusException.Unavailable($"collection '{collection.Name}' discarded rows during the snapshot; try again", e);
        }
    }

    private async ValueTask<long> CopyAsync(CollectionId target, Timestamp at, ReadSource read, Commit commit, CancellationToken ct)
    {
        using var inProgress = await context.EnterShardsAsync(target, ct); // Keeps AbandonedData away from the copies.
        try
        {
            var copy = await RecordCopy.BeginAsync(context, target, at, ct);
            for (var round = 0; round < RoundsMax; round++)
            {
                var (source, owner) = await read();
                if (await copy.TryUpdateAsync(source, owner, ct) is not { } contents)
                {
                    continue;
                }

                // An import ends, and a partition is dropped, under this gate. One that took an earlier timestamp has committed by now.
                using var gate = await context.Gate.EnterAsync(ct);
                if (await commit(copy, contents, owner) is { } revision)
                {
                    return revision;
                }
            }

            throw MiniMilvusException.Unavailable($"the source changed {RoundsMax} times while its records were copied; try again");
        }
        catch
        {
            abandoned.Wake();
            throw;
        }
    }

    private async ValueTask RequireFreeNameAsync(string database, string name, CancellationToken ct)
    {
        await context.RequireDatabaseAsync(database, ct);
        if (await context.Meta.GetAsync(CatalogKeys.CollectionName(database, name), ct) is not null)
        {
            throw MiniMilvusException.Conflict(
                ErrorReason.CollectionAlreadyExists, $"collection '{name}' already exists in database '{database}'; choose another name");
        }

        if (await context.Meta.GetAsync(CatalogKeys.Alias(database, name), ct) is not null)
        {
            throw MiniMilvusException.Conflict(
                ErrorReason.AliasNameConflict, $"collection name [{name}] conflicts with an existing alias, please choose a unique name");
        }
    }
}
