using MiniMilvus.Core;
using MiniMilvus.Core.Messages;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Storage.Progress;
using MiniMilvus.Woodpecker.Inspection;

namespace MiniMilvus.Engine.Deployment;

/// <summary>
/// Detects metadata that is lost, older than the stored data, or that of another deployment (D2). It only reads, and may run beside a
/// server: the storage is read before the metadata, which is always written first.
/// </summary>
/// <param name="folder">Null if the logs are in a bucket.</param>
internal sealed class MetadataAge(
    string place, IObjectStore objects, IDisk? folder, LogInspector logs, Func<CancellationToken, ValueTask<MetaRange?>> readMetadata)
{
    /// <summary>Returns null if the metadata is current or cannot be read.</summary>
    public async Task<MetadataProblem?> FindProblemAsync(CancellationToken ct)
    {
        var deployment = await DeploymentMark.FindAsync(objects, ct);
        var marks = await ProgressMark.ListAsync(objects, await readMetadata(ct) is { } earlier ? ProgressMark.In(earlier) : [], ct);
        if (await readMetadata(ct) is not { } metadata)
        {
            return null;
        }

        if (deployment is not null && DeploymentMark.FindMismatch(deployment, metadata, place) is { } mismatch)
        {
            return mismatch;
        }

        // The progress marks rule out an unmounted folder or a wrong bucket. A new server may have written both since the first read.
        if (marks.Count > 0 && DeploymentMark.Find(metadata) is { IsPlaced: true }
            && (deployment ?? await DeploymentMark.FindAsync(objects, ct)) is null)
        {
            return new($"storage: {place} has no {DeploymentMark.ObjectKey}");
        }

        var evidence = ProgressMark.FindUnreached(marks, ProgressMark.In(metadata))
            ?? await FindUnrecordedLogAsync(metadata, findsUnknown: marks.Count == 0 || folder is not null, ct)
            ?? (marks.Count == 0 ? await FindUnknownCollectionAsync(metadata, ct) : null);
        return evidence is null ? null : new(OutdatedMetadata.Describe(evidence));
    }

    /// <summary>A log does not wait for its marks. A finding must be repeatable, because a running server outdates any snapshot.</summary>
    /// <param name="findsUnknown">Whether to search for logs without a record, which passes over all delete markers in a bucket.</param>
    private async Task<string?> FindUnrecordedLogAsync(MetaRange before, bool findsUnknown, CancellationToken ct) =>
        await StaleLogMetadata.FindAsync(ReadOnlyMetaStore.Of(before), objects, folder, findsUnknown, ct) is { } finding
        && await readMetadata(ct) is { } after
        && await StaleLogMetadata.FindAsync(ReadOnlyMetaStore.Of(after), objects, folder, findsUnknown, ct) == finding
            ? finding
            : null;

    /// <summary>
    /// For data of releases that stored no marks. A collection enters the catalog before its rows enter the log, and leaves it only after
    /// its drop is in the log.
    /// </summary>
    private async Task<string?> FindUnknownCollectionAsync(MetaRange before, CancellationToken ct)
    {
        // The log stores may not be running yet, and the drop may be on them.
        await foreach (var log in logs.InspectAllAsync(ct).Where(l => l.Segments.All(s => s.Replicas is null)))
        {
            var withRows = new HashSet<CollectionId>();
            await foreach (var read in new LogReplay(logs, log).ReadAsync(log.TruncatedUntil ?? default, LogPosition.Max, ct))
            {
                switch (read.Message?.Body)
                {
                    case InsertBody insert:
                        withRows.Add(insert.Collection);
                        break;
                    case DropCollectionBody drop:
                        withRows.Remove(drop.Collection);
                        break;
                    case null:
                        withRows.Clear(); // Lost entries may have included a drop.
                        break;
                }
            }

            withRows.ExceptWith(CollectionsOf(before));
            if (withRows.Count > 0 && await readMetadata(ct) is { } after
                && withRows.Except(CollectionsOf(after)).ToList() is [var unknown, ..])
            {
                return $"log '{log.Name}' has rows of collection {unknown}, which was not dropped and is not in the catalog";
            }
        }

        return null;
    }

    private static IEnumerable<CollectionId> CollectionsOf(MetaRange metadata) =>
        metadata.Entries.Select(entry => CatalogKeys.CollectionOf(entry.Key)).OfType<CollectionId>();
}
