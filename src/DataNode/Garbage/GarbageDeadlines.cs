using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.DataNode.Garbage;

/// <summary>Derives from the catalog when files become garbage, so that no deadline is lost in a restart.</summary>
internal static class GarbageDeadlines
{
    /// <summary>The shard's obsolete records, each with the time until its files may be deleted.</summary>
    public static IEnumerable<(object Record, TimeSpan DueIn)> Of(
        CatalogSnapshot snapshot, SharedFiles shared, CollectionRecord collection, VChannel shard, DropHorizon horizon,
        Timestamp retainedFrom)
    {
        var segments = snapshot.SegmentsOf(collection.Id).Values.Where(s => s.Channel == shard).ToList();
        foreach (var segment in segments.Where(s => s.State is SegmentState.Compacted or SegmentState.Dropped))
        {
            // A shared segment becomes due when its last snapshot or fork is dropped.
            if (segment.Inherited is not null || !shared.Contains(segment.ManifestPath))
            {
                yield return (segment, Between(horizon.OfFiles(segment), segment.CompactedAt));
            }
        }

        var live = segments.FindAll(s => s.State == SegmentState.Flushed);
        var partitions = collection.Partitions.Select(p => p.Id).ToHashSet();
        foreach (var segment in live.Where(s => !partitions.Contains(s.Partition)))
        {
            var drop = collection.DroppedPartitions?.FirstOrDefault(d => (d.Retained ?? []).Any(p => p.Id == segment.Partition));
            yield return (segment, Between(retainedFrom, drop?.DroppedAt ?? Timestamp.Zero));
        }

        foreach (var file in AppliedDeleteFiles(snapshot, shard, live))
        {
            yield return (file, Between(horizon.OfRecords, file.MaxTick));
        }

        // An erasure also rewrites delete files, and the old ones have no record.
        if (snapshot.CheckpointOf(shard)?.ErasedUntil is { Value: > 0 } erased)
        {
            yield return ((shard, erased), Between(horizon.OfRecords, erased));
        }
    }

    /// <summary>
    /// A delete affects only earlier rows, and every row below the checkpoint is in a flushed segment. A delete file that ends at or before
    /// the checkpoint can therefore be discarded once it no longer applies to any flushed segment (S7).
    /// </summary>
    public static IEnumerable<DeleteFileRecord> AppliedDeleteFiles(CatalogSnapshot snapshot, VChannel shard, List<SegmentRecord> live)
    {
        var checkpoint = snapshot.CheckpointOf(shard)?.Position ?? LogPosition.Beginning;
        return snapshot.DeleteFilesOf(shard).Values
            .Where(f => f.Until <= checkpoint && !live.Exists(s => CompactionPlanner.Concerns(f, s)));
    }

    private static TimeSpan Between(Timestamp horizon, Timestamp at) =>
        at <= horizon ? TimeSpan.Zero : TimeSpan.FromMilliseconds(1 + at.UnixMilliseconds - horizon.UnixMilliseconds);
}
