using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Segments.Backups;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Maintenance.Backups;

/// <summary>
/// Backs up collections from one <see cref="CollectionCut"/>. If compaction, log truncation or garbage collection removes data that is
/// being read, the unfinished collections restart from a newer cut. So does a finished one whose name or aliases have changed: it may have
/// been a half-filled replacement that has since been put into service.
/// </summary>
internal sealed class BackupRun(BackupSource source, TimeProvider time)
{
    /// <summary>The limit of consecutive attempts that finish no collection.</summary>
    private const int AttemptsMax = 20;

    private readonly StagedFiles _staged = new(source.Files);
    private readonly Dictionary<CollectionId, IObjectStore> _targets = [];

    /// <summary>How many bytes of rows from the log are buffered before a segment of the backup is written.</summary>
    public long FreshBytesMax { get; init; } = 64L << 20;

    public Func<BackupManifest, Task> Report { get; init; } = _ => Task.CompletedTask;

    /// <summary>The finished collections, each with the names that it had.</summary>
    public Dictionary<CollectionId, (BackupManifest Manifest, string Names)> Finished { get; } = [];

    public static CollectionRecord Find(CatalogSnapshot catalog, (string Database, string Name) of)
    {
        if (catalog.FindCollection(of.Database, of.Name) is { State: DdlState.Created } found)
        {
            return found;
        }

        var names = catalog.Collections.Values.Where(c => c.Database == of.Database && c.State == DdlState.Created)
            .Select(c => $"'{c.Name}'").Order(StringComparer.Ordinal).ToList();
        throw MiniMilvusException.NotFound(ErrorReason.CollectionNotFound,
            $"database '{of.Database}': expected a collection '{of.Name}', found {(names.Count > 0 ? string.Join(", ", names) : "none")}");
    }

    /// <summary>Returns the catalog whose selected collections are now <see cref="Finished"/>.</summary>
    /// <param name="create">Returns an empty store for a collection's backup.</param>
    public async Task<CatalogSnapshot> RunAsync(Func<CatalogSnapshot, List<CollectionRecord>> select,
        Func<CollectionId, ValueTask<IObjectStore>> create, BackupPoint point, CancellationToken ct)
    {
        for (var (attempt, lastAttempt, finished) = (1, AttemptsMax, 0); ; attempt++)
        {
            var revision = 0L;
            try
            {
                var cut = await CollectionCut.OpenAsync(source with { Files = _staged }, Unfinished, point, time.GetUtcNow(), ct);
                await DiscardOutdatedAsync(select(cut.Catalog).Select(c => c.Id).Except(cut.Collections.Select(c => c.Id)), ct);
                await WriteAsync(cut, create, attempt, ct);
                return cut.Catalog;
            }
            catch (MiniMilvusException e) when (revision > 0 && e is { Kind: ErrorKind.Unavailable, Reason: not ErrorReason.DiskFull })
            {
                (lastAttempt, finished) = Finished.Count > finished ? (attempt + AttemptsMax, Finished.Count) : (lastAttempt, finished);
                if (attempt == lastAttempt || (await source.ReadMetadataAsync(ct)).Revision == revision)
                {
                    throw;
                }
            }

            List<CollectionRecord> Unfinished(CatalogSnapshot catalog)
            {
                var aliases = AliasesIn(catalog);
                revision = catalog.Revision;
                return select(catalog).FindAll(c => Finished.GetValueOrDefault(c.Id).Names != NamesOf(c, aliases));
            }
        }
    }

    private static string NamesOf(CollectionRecord collection, ILookup<CollectionId, string> aliases) =>
        string.Join('/', [collection.Database, collection.Name, .. aliases[collection.Id].Order(StringComparer.Ordinal)]);

    private static ILookup<CollectionId, string> AliasesIn(CatalogSnapshot catalog) =>
        catalog.Aliases.Values.ToLookup(alias => alias.Collection, alias => alias.Alias);

    private async Task DiscardOutdatedAsync(IEnumerable<CollectionId> kept, CancellationToken ct)
    {
        foreach (var (id, target) in _targets.ExceptBy(kept, pair => pair.Key))
        {
            Finished.Remove(id);
            await target.DeleteAsync(BackupManifest.Key, ct);
            await foreach (var file in target.ListAsync(ObjectPaths.SegmentsRoot, ct))
            {
                await target.DeleteAsync(file.Key, ct);
            }
        }
    }

    private async Task WriteAsync(CollectionCut cut, Func<CollectionId, ValueTask<IObjectStore>> create, int attempt, CancellationToken ct)
    {
        var (writers, aliases) = (new Dictionary<CollectionId, BackupWriter>(), AliasesIn(cut.Catalog));
        foreach (var collection in cut.Collections)
        {
            var target = _targets[collection.Id] = _targets.GetValueOrDefault(collection.Id) ?? await create(collection.Id);
            writers[collection.Id] = new(collection, target, attempt);
        }

        // The log comes first, because it is truncated while large segments are copied.
        await foreach (var fresh in cut.FreshAsync(FreshBytesMax, ct))
        {
            await writers[fresh.Channel.Collection].AddAsync(fresh, ct);
        }

        foreach (var collection in cut.Collections)
        {
            var writer = writers[collection.Id];
            var wasOvertaken = attempt > 1 && collection.Id == cut.Collections[0].Id;
            await (wasOvertaken ? _staged.UpdateAsync(cut.Catalog, collection, writer.Target, ct) : Task.CompletedTask);
            await cut.ReadSealedAsync(collection, rows => writer.AddAsync(rows, ct), ct);
            await _staged.RetainAsync([], ct);
            var manifest = await writer.FinishAsync(cut, time.GetUtcNow(), ct);
            Finished[collection.Id] = (manifest, NamesOf(collection, aliases));
            await Report(manifest);
        }
    }
}
