using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Query;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Engine.Deployment;

/// <summary>
/// Tells the coordinator of objects that were found damaged, so that the data node writes them again, from the log or as a new index, while
/// that can be done: when somebody needs them the log may have been truncated.
/// </summary>
public sealed class DamageReports(CatalogView catalog, ICoordinator coordinator)
{
    public async ValueTask ReportAsync(string key, CancellationToken ct)
    {
        if (Find(catalog.Current, key) is { } report)
        {
            await coordinator.CommitAsync(report, ct);
        }
    }

    /// <summary>Null when nothing in the catalog stands on the object any more.</summary>
    public static SegmentCommit? Find(CatalogSnapshot now, string key)
    {
        if (ObjectPaths.ParseSegment(key) is not { } place)
        {
            var file = now.Collections.Values.SelectMany(c => c.Channels).SelectMany(c => now.DeleteFilesOf(c).Values)
                .FirstOrDefault(f => f.Path == key);
            return file is null ? null : new ReportDamagedDeletes(file.Channel, default, file.Collection, file.Id, file.Path);
        }

        if (now.FindSegment(place.Collection, place.Segment) is not { State: SegmentState.Flushed } segment)
        {
            return null;
        }

        key = ObjectPaths.IndexFileOf(key); // Rebuilding an index also rebuilds its cold index.
        if (ObjectPaths.IsIndexFile(key))
        {
            var index = segment.Indexes.FirstOrDefault(i => i.Path == key);
            return index is null ? null : new DiscardIndex(segment.Channel, default, segment.Id, segment.Collection, index.IndexId, key);
        }

        return new ReportDamage(segment.Channel, default, segment.Id, segment.Collection, segment.ManifestPath);
    }
}
