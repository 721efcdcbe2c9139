using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Segments.Backups;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Woodpecker.Inspection;

namespace MiniMilvus.Maintenance.Backups;

/// <summary>
/// Writes a snapshot of a collection at one tick as new segments, followed by the manifest that lists them. The server keeps running.
/// </summary>
/// <param name="logs">The logs of the source.</param>
/// <param name="source">The segments and delete files of the source.</param>
/// <param name="metadata">Reads all metadata of the source; returns null if it is unavailable.</param>
/// <param name="target">An empty store that receives the backup.</param>
/// <param name="time">The clock.</param>
/// <param name="freshBytesMax">How many bytes of rows from the log are buffered before a segment of the backup is written.</param>
public sealed class BackupJob(
    LogInspector logs, IObjectStore source, Func<CancellationToken, ValueTask<MetaRange?>> metadata, IObjectStore target, TimeProvider time,
    long freshBytesMax = BackupJob.FreshBytesMax)
{
    public const long FreshBytesMax = 64L << 20;

    public async Task<BackupManifest> RunAsync(string database, string name, BackupPoint point, CancellationToken ct)
    {
        var run = new BackupRun(new(logs, source, metadata) { SkipsDamage = false }, time) { FreshBytesMax = freshBytesMax };
        await run.RunAsync(catalog => [Find(catalog, (database, name))], _ => new(target), point, ct);
        return run.Finished.Values.Single().Manifest;
    }

    internal static CollectionRecord Find(CatalogSnapshot catalog, (string Database, string Name) of)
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
}
