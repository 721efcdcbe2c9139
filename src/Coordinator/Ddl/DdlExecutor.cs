using Microsoft.Extensions.Logging;
using MiniMilvus.Coordinator.Snapshots;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Schema;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Coordinator.Ddl;

/// <summary>Carries out DDL commands, one at a time where they change the catalog.</summary>
internal sealed class DdlExecutor(
    DdlContext context,
    IReadOnlyList<PChannel> channels,
    IObjectStore objects,
    AbandonedData abandoned,
    CompactionOptions compaction,
    RetentionOptions retention,
    ILogger logger)
{
    private const int ResumedTogether = 8;

    /// <summary>Milvus's key for what is no property.</summary>
    private const string DescriptionProperty = "collection.description";

    private readonly AsyncSignal _interrupted = new();
    private readonly CollectionDdl _collections = new(context, channels, objects, abandoned, logger);
    private readonly SnapshotCatalog _snapshots = new(context, abandoned);
    private readonly PartitionDdl _partitions = new(context);
    private readonly FieldDdl _fields = new(context);
    private readonly AliasDdl _aliases = new(context);
    private readonly DatabaseDdl _databases = new(context);
    private readonly IndexDdl _indexes = new(context);
    private readonly AccessDdl _access = new(context);
    private readonly CompactionDdl _compactions = new(context, compaction, retention);
    private readonly ImportDdl _imports = new(context);
    private readonly ResourceGroupDdl _groups = new(context);
    private readonly LoadDdl _loading = new(context);
    private readonly ShardMoves _shardMoves = new(context);

    private SnapshotDdl Copies => new(context, _collections, _snapshots, abandoned);

    /// <summary>Collects the garbage of snapshots and forks until it is cancelled.</summary>
    public Task CollectAsync(CancellationToken ct) => abandoned.RunAsync(ct);

    public Task StartAsync(CancellationToken ct) => _databases.EnsureDefaultAsync(ct);

    /// <summary>
    /// Completes when a command has failed and may have left something half done. Take it before <see cref="ResumeAsync"/>.
    /// </summary>
    public Task Interrupted => _interrupted.Next;

    /// <summary>
    /// Finishes what crashes, outages and clients that gave up have interrupted (S11). Corrupted: only damaged logs are in the way.
    /// </summary>
    public async ValueTask ResumeAsync(CancellationToken ct)
    {
        var all = await context.Meta.RangeAsync(CatalogKeys.CollectionPrefix, ct);
        var failures = new List<MiniMilvusException>();
        // What waits for a pchannel that is closed keeps nothing else from being finished.
        foreach (var some in all.Entries.Select(e => CatalogCodec.Collection(e)).Where(IsHalfDone).Chunk(ResumedTogether))
        {
            await Task.WhenAll(some.Select(TryFinishAsync));
        }

        if (failures.Count > 0)
        {
            throw failures.Find(f => f.Kind != ErrorKind.Corrupted) ?? failures[0]; // damage passes last
        }

        async Task TryFinishAsync(CollectionRecord record)
        {
            try
            {
                await FinishAsync(record, ct);
            }
            catch (MiniMilvusException e) when (e.Reason == ErrorReason.CollectionNotFound)
            {
                // The collection was dropped meanwhile, so nothing is left to finish.
            }
            catch (MiniMilvusException e)
            {
                // A concurrent drop removes the shards before the collection's record.
                if (e.Reason == ErrorReason.ChannelNotFound && record.State != DdlState.Dropping && await IsDroppedAsync(record, ct))
                {
                    return;
                }

                lock (failures)
                {
                    failures.Add(e);
                }
            }
        }
    }

    private async Task<bool> IsDroppedAsync(CollectionRecord record, CancellationToken ct) =>
        (await context.Meta.RangeAsync(CatalogKeys.CollectionPrefix, ct)).Entries.Select(e => CatalogCodec.Collection(e))
            .All(current => current.Id != record.Id || current.State == DdlState.Dropping);

    private static bool IsHalfDone(CollectionRecord record) =>
        record.State != DdlState.Created || record.NextSchema is not null || record.Partitions.Any(IsHalfDone);

    private static bool IsHalfDone(PartitionRecord partition) => partition.State is DdlState.Creating or DdlState.Dropping;

    private async Task FinishAsync(CollectionRecord record, CancellationToken ct)
    {
        if (record.State == DdlState.Dropping)
        {
            await TryFinishDropAsync(record, isResumed: true, ct);
            return;
        }

        if (record.State == DdlState.Creating)
        {
            await _collections.FinishCreateAsync(record, ct);
        }

        if (record.NextSchema is not null)
        {
            await _fields.FinishAsync(record, ct);
        }

        foreach (var partitions in record.Partitions.Where(IsHalfDone).GroupBy(p => p.State))
        {
            await _partitions.FinishAsync(record, [.. partitions], ct);
        }
    }

    public async ValueTask<long> ExecuteAsync(DdlCommand command, CancellationToken ct)
    {
        try
        {
            return command switch
            {
                CreateCollection c => await _collections.CreateAsync(c, ct),
                DropCollection c => await DropAsync(c, ct),
                CreatePartition c => await _partitions.CreateAsync(c, ct),
                DropPartition c => await _partitions.DropAsync(c, ct),
                TruncateCollection c => await _partitions.TruncateAsync(c, ct),
                AddField c => await _fields.AddAsync(c, ct),
                CreateSnapshot c => await Copies.CreateAsync(c, ct),
                RestoreSnapshot c => await Copies.RestoreAsync(c, ct),
                _ => await ExecuteAloneAsync(command, ct),
            };
        }
        catch (Exception e) when (e is not MiniMilvusException { Kind: ErrorKind.Invalid or ErrorKind.NotFound or ErrorKind.Conflict })
        {
            _interrupted.Pulse();
            throw;
        }
    }

    private async ValueTask<long> DropAsync(DropCollection command, CancellationToken ct)
    {
        CollectionRecord? dropping;
        long revision;
        using (await context.Gate.EnterAsync(ct))
        {
            (dropping, revision) = await _collections.BeginDropAsync(command, ct);
        }

        return dropping is null
            ? revision
            : await DdlContext.AfterIntentAsync(dropping, TryFinishDropAsync(dropping, isResumed: false, ct)) ?? revision;
    }

    /// <summary>
    /// It is gone for everybody. Whatever has very many files takes them away bit by bit, and holds nobody up. A resumed one waits for its
    /// pchannels as long as any command does, and then says which is closed.
    /// </summary>
    private async ValueTask<long?> TryFinishDropAsync(CollectionRecord dropping, bool isResumed, CancellationToken ct)
    {
        using var patience = new CancellationTokenSource(context.Options.DropPatience, context.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, patience.Token);
        try
        {
            return await _collections.FinishDropAsync(dropping, either.Token, isResumed ? ct : either.Token);
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            _interrupted.Pulse();
            return null;
        }
    }

    private async ValueTask<long> ExecuteAloneAsync(DdlCommand command, CancellationToken ct)
    {
        using var turn = await context.Gate.EnterAsync(ct);
        return command switch
        {
            CreateDatabase c => await _databases.CreateAsync(c, ct),
            DropDatabase c => await _databases.DropAsync(c, ct),
            AlterDatabase c => await _databases.AlterAsync(c, ct),
            RenameCollection c => await RenameAsync(c, ct),
            AlterField c => await _fields.AlterAsync(c, ct),
            AlterCollection c => await AlterAsync(c, ct),
            CreateAlias c => await _aliases.CreateAsync(c, ct),
            AlterAlias c => await _aliases.AlterAsync(c, ct),
            DropAlias c => await _aliases.DropAsync(c, ct),
            CreateIndex c => await _indexes.CreateAsync(c, ct),
            AlterIndex c => await _indexes.AlterAsync(c, ct),
            DropIndex c => await _indexes.DropAsync(c, ct),
            ChangeAccess c => await _access.ChangeAsync(c, ct),
            CompactCollection c => await _compactions.CompactAsync(c, ct),
            DropSnapshot c => await _snapshots.DropAsync(c, ct),
            PinSnapshot c => await _snapshots.PinAsync(c, ct),
            UnpinSnapshot c => await _snapshots.UnpinAsync(c, ct),
            CreateImport c => await _imports.CreateAsync(c, ct),
            BeginImport c => await _imports.BeginAsync(c, _interrupted.Pulse, ct),
            ReportImport c => await _imports.ReportAsync(c, ct),
            EndImport c => await _imports.EndAsync(c, _interrupted.Pulse, ct),
            AwaitImports => 0, // It has had its turn.
            LoadCollection c => await _loading.LoadAsync(c, ct),
            ReleaseCollection c => await _loading.ReleaseAsync(c, ct),
            TransferReplicas c => await _loading.TransferAsync(c, ct),
            MoveShards c => await _shardMoves.MoveAsync(c, ct),
            CreateResourceGroup c => await _groups.CreateAsync(c, ct),
            AlterResourceGroups c => await _groups.AlterAsync(c, ct),
            DropResourceGroup c => await _groups.DropAsync(c, ct),
            TransferNodes c => await _groups.TransferAsync(c, ct),
            _ => throw MiniMilvusException.Internal($"no handler for {command.GetType().Name}"),
        };
    }

    private async ValueTask<long> RenameAsync(RenameCollection command, CancellationToken ct)
    {
        SchemaRules.CheckName("collection", command.NewName);
        var (record, entry) = await context.RequireAsync(command.Database, command.Name, ct);
        command.Requester?.RequireAuthorized(record);
        var database = command.NewDatabase ?? command.Database;
        if (database != command.Database)
        {
            await context.RequireDatabaseAsync(database, ct);
            var aliases = (await context.Meta.RangeAsync(CatalogKeys.Aliases(command.Database), ct)).Entries;
            if (aliases.Any(a => CatalogCodec.Alias(a).Collection == record.Id))
            {
                throw MiniMilvusException.Invalid(
                    $"collection '{record.Name}' has aliases, which belong to database '{command.Database}'; drop them first");
            }
        }

        var to = CatalogKeys.CollectionName(database, command.NewName);
        var now = await context.NowAsync(ct);
        var renamed = FormerName.Add(record, record.Name, now) with
        {
            Database = database,
            Name = command.NewName,
            Schema = record.Schema with { Name = command.NewName },
            UpdatedAt = now,
            RenamedAt = command.NewName == record.Name ? record.RenamedAt : now,
            MovedAt = database == record.Database ? record.MovedAt : now,
        };
        var grants = await _access.MoveGrantsAsync(record, renamed, ct);
        var result = await context.Meta.TransactAsync(
            [
                .. grants.Compares,
                MetaCompare.IsAbsent(to),
                MetaCompare.IsAbsent(CatalogKeys.Alias(database, command.NewName)),
                new MetaCompare.ModRevision(entry.Key, entry.ModRevision),
            ],
            [
                .. grants.Operations,
                new MetaOperation.Delete(CatalogKeys.CollectionName(command.Database, record.Name)),
                new MetaOperation.Put(to, CatalogCodec.Encode(record.Id.Value)),
                new MetaOperation.Put(entry.Key, CatalogCodec.Encode(renamed)),
            ],
            ct);
        return result.Succeeded
            ? result.Revision
            : throw MiniMilvusException.Conflict(
                ErrorReason.CollectionAlreadyExists,
                $"duplicated new collection name {database}:{command.NewName} with other collection name or alias");
    }

    private async ValueTask<long> AlterAsync(AlterCollection command, CancellationToken ct)
    {
        var (record, entry) = await context.RequireAsync(command.Database, command.Name, ct);
        var (set, schema, consistency) = (command.Set, record.Schema, record.Consistency);
        if (set.TryGetValue("consistency_level", out var level)
            && !(Enum.TryParse(level, ignoreCase: true, out consistency) && Enum.IsDefined(consistency)))
        {
            throw MiniMilvusException.Invalid($"consistency_level: expected Strong, Session, Bounded or Eventually, found '{level}'");
        }

        if (set.TryGetValue(DescriptionProperty, out var description))
        {
            (set, schema) = (set.Remove(DescriptionProperty), schema with { Description = description });
        }

        var properties = record.Properties.RemoveRange(command.Remove).SetItems(set);
        var changed = record with { Properties = properties, Schema = schema, Consistency = consistency };
        RestoredAges.CheckChange(record, changed);
        changed = LoadDdl.Follow(changed, [.. set.Keys, .. command.Remove]);
        changed = await new HistoryRecorder(context).AddTimeToLiveAsync(record, changed, ct);
        return await context.UpdateAsync(changed, entry, ct);
    }
}
