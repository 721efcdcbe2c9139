using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.DataNode.Indexing;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.DataNode.Garbage;

/// <summary>
/// Decides which files of a collection the owner of a pchannel may delete. It is not enough that no record references a file, because an
/// older copy of the catalog references none of the newer files (D1). There must be evidence:
/// <code>
/// dropped or replaced   the segment's record says so
/// abandoned             the attempt has ended, and every file that the catalog uses instead exists
/// </code>
/// </summary>
/// <param name="files">All segment and delete files of the collection, listed after the snapshot was taken.</param>
/// <param name="isFinished">Whether an attempt number was issued before the snapshot and can no longer be committed (S9).</param>
/// <param name="dropHorizon">Tells which compacted segments have no readers left.</param>
internal sealed class GarbageFiles(
    CatalogSnapshot snapshot, CollectionRecord collection, PChannel channel, IReadOnlySet<string> files, Func<long, bool> isFinished,
    DropHorizon dropHorizon)
{
    public static bool IsPastDropTolerance(SegmentRecord segment, Timestamp dropHorizon) =>
        (segment.State == SegmentState.Compacted || (segment.State == SegmentState.Dropped && segment.End > LogPosition.Beginning))
        && segment.CompactedAt <= dropHorizon;

    public IEnumerable<string> Find()
    {
        var shards = collection.Channels.Where(v => v.PChannel == channel).ToList();
        var (segmentFolder, deleteFolder) = (ObjectPaths.CollectionPrefix(collection.Id), ObjectPaths.DeletesPrefix(collection.Id));
        var used = snapshot.SegmentsOf(collection.Id).Values
            .Where(s => s.State == SegmentState.Flushed && s.Channel.PChannel == channel).Select(s => s.ManifestPath)
            .Concat(shards.SelectMany(v => snapshot.DeleteFilesOf(v).Values).Select(f => f.Path))
            .Where(path => IsIn(segmentFolder, path) || IsIn(deleteFolder, path)) // Inherited files are in another collection's folders.
            .ToHashSet();

        // If a file in use is missing, an unreferenced one may be its replacement, and the only copy of its rows.
        var isComplete = used.All(files.Contains);
        return files.Where(key => ObjectPaths.ParseSegment(key) is { } path
            ? IsSegmentGarbage(key, path.Partition, path.Segment, isComplete)
            : isComplete && HasEnded(key) && !used.Contains(key) && shards.Exists(v => IsIn($"{deleteFolder}{v.Name}/", key)));
    }

    private static bool IsIn(string folder, string key) => key.StartsWith(folder, StringComparison.Ordinal);

    // A manifest and its column files share one attempt number; each index has its own.
    private static bool IsReferenced(SegmentRecord segment, string key) => ObjectPaths.IsIndexFile(key)
        ? segment.Indexes.Any(i => i.Path == key)
        : ObjectPaths.ParseAttempt(segment.ManifestPath) == ObjectPaths.ParseAttempt(key);

    private bool HasEnded(string key) => ObjectPaths.ParseAttempt(key) is { } number && isFinished(number);

    private bool IsSegmentGarbage(string key, PartitionId partition, SegmentId id, bool isComplete)
    {
        var segment = snapshot.FindSegment(collection.Id, id);
        // A partition is created before the ids of its segments are issued.
        var isPartitionDropped = isFinished(id.Value) && collection.Partitions.All(p => p.Id != partition);
        if (ObjectPaths.IsGrowingGraph(key))
        {
            return isPartitionDropped || (segment is not null && !CanReuseGraph(segment));
        }

        var file = ObjectPaths.IndexFileOf(key); // A cold index lives as long as its index file.
        return segment?.Channel.PChannel == channel && HasEnded(file) && segment.State switch
        {
            SegmentState.Dropped => true,
            SegmentState.Compacted when IsPastDropTolerance(segment, dropHorizon.OfFiles(segment)) => true,
            // The manifest is written last. A complete upload is kept until a committed flush replaces it.
            SegmentState.Growing => isPartitionDropped || !files.Contains(ObjectPaths.ManifestOf(file)),
            _ => isComplete && !IsReferenced(segment, file),
        };
    }

    private bool CanReuseGraph(SegmentRecord segment) => segment.State == SegmentState.Growing
        || (segment.State == SegmentState.Flushed && collection.Indexes.Any(i => MissingIndex.IsMissing(collection.Schema, segment, i)));
}
