using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Segments.Compaction;

/// <summary>
/// Decides which segments are compacted: those that have lost many rows are rewritten, small ones are merged, and what is rewritten takes
/// small ones along. No segment is in two plans, and no output is larger than allowed, a lone segment's aside.
/// </summary>
public static class CompactionPlanner
{
    /// <param name="segments">Flushed ones that nothing else works on.</param>
    /// <param name="isRewritten">Whether so much of a segment is deleted that it is worth a rewrite.</param>
    /// <param name="isForced">Somebody asked: two small segments are enough.</param>
    /// <param name="homeOf">Which partition the rows of one come to lie in; null = the same.</param>
    public static IEnumerable<PlannedCompaction> Plan(
        IEnumerable<SegmentRecord> segments, CompactionOptions options, Func<SegmentRecord, bool> isRewritten, bool isForced,
        Func<PartitionId, PartitionId>? homeOf = null)
    {
        var groups = segments.Where(s => s.State == SegmentState.Flushed)
            .GroupBy(s => (s.Channel, Partition: homeOf?.Invoke(s.Partition) ?? s.Partition))
            .OrderBy(g => g.Key.Channel.Name, StringComparer.Ordinal).ThenBy(g => g.Key.Partition);
        foreach (var group in groups)
        {
            var small = new List<SegmentRecord>();
            var rewritten = new List<SegmentRecord>();
            foreach (var segment in group.OrderByDescending(s => Fill(s, options)).ThenBy(s => s.Id))
            {
                if (isRewritten(segment))
                {
                    rewritten.Add(segment);
                }
                else if (Fill(segment, options) < options.SmallProportion)
                {
                    small.Add(segment);
                }
            }

            while (rewritten.Count > 0)
            {
                // Where rows are replaced all the time, most segments are of this kind: together they cost one commit.
                var bucket = new List<SegmentRecord>();
                Fill(bucket, rewritten, options);
                Fill(bucket, small, options);
                yield return Of(group.Key.Channel, group.Key.Partition, bucket);
            }

            while (small.Count > 1)
            {
                if (!isForced && Fill(small[0], options) > options.LargestToRest * small.Skip(1).Sum(s => Fill(s, options)))
                {
                    small.RemoveAt(0);
                    continue;
                }

                var bucket = new List<SegmentRecord>();
                Fill(bucket, small, options);
                var isWorth = bucket.Count >= options.SegmentsMin
                    || (bucket.Count > 1 && (isForced || bucket.Sum(s => Fill(s, options)) >= options.CompactableProportion));
                if (isWorth)
                {
                    yield return Of(group.Key.Channel, group.Key.Partition, bucket);
                }
            }
        }
    }

    /// <summary>
    /// Maps an imported part to its partition once no read or fork can precede the import. Only the part records when its rows became
    /// visible, so merging it into the partition ends the history before that time (S12, F5).
    /// </summary>
    /// <param name="horizon">The start of the retention period.</param>
    public static Func<PartitionId, PartitionId> HomesOf(
        CollectionRecord collection, CompactionOptions options, Timestamp now, Timestamp horizon)
    {
        var fresh = collection.Partitions.Where(p => p.Id.IsPart && (p.CreatedAt > horizon || p.CreatedAt.Plus(options.ImportedAge) > now))
            .Select(p => p.Id).ToHashSet();
        return partition => fresh.Contains(partition) ? partition : partition.Whole;
    }

    /// <summary>
    /// The delete files whose every delete is old enough to be applied in the files themselves: a prefix, in the order of the log, up to a
    /// damaged one.
    /// </summary>
    public static IEnumerable<DeleteFileRecord> Retained(IEnumerable<DeleteFileRecord> files, Timestamp horizon) =>
        files.OrderBy(f => f.From).ThenBy(f => f.Until).TakeWhile(f => f.MaxTick <= horizon && !f.IsDamaged);

    /// <summary>
    /// Whether a delete of the file may touch a row of the segment. Without the keys, a segment that is never compacted would be concerned
    /// by every later delete, and keep all their files.
    /// </summary>
    public static bool Concerns(DeleteFileRecord file, SegmentRecord segment) =>
        file.Until > segment.DeletesUntil && file.MaxTick > segment.MinTick
        && (file.Keys is null || segment.Keys is null || file.Keys.Meets(segment.Keys));

    /// <summary>Moves segments into the bucket, the first in any case, as long as there is room.</summary>
    private static void Fill(List<SegmentRecord> bucket, List<SegmentRecord> from, CompactionOptions options)
    {
        var (bytes, rows) = (bucket.Sum(s => s.Bytes), bucket.Sum(s => s.Rows));
        for (var i = 0; i < from.Count && bucket.Count < options.SegmentsMax;)
        {
            var next = from[i];
            if (bucket.Count > 0 && (bytes + next.Bytes > options.SegmentBytesMax || rows + next.Rows > options.SegmentRowsMax))
            {
                i++;
                continue;
            }

            (bytes, rows) = (bytes + next.Bytes, rows + next.Rows);
            bucket.Add(next);
            from.RemoveAt(i);
        }
    }

    private static PlannedCompaction Of(VChannel channel, PartitionId partition, List<SegmentRecord> inputs) =>
        new(channel, partition, [.. inputs.OrderBy(s => s.MinTick).ThenBy(s => s.Id)]);

    private static double Fill(SegmentRecord segment, CompactionOptions options) =>
        Math.Max((double)segment.Bytes / options.SegmentBytesMax, (double)segment.Rows / options.SegmentRowsMax);
}
