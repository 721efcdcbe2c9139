using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.Segments.Compaction;

namespace MiniMilvus.DataNode.Deletes;

/// <summary>Delete files to merge, consecutive in log order.</summary>
/// <param name="IsMatched">Whether to read the sealed segments and drop the deletes that match no row.</param>
internal sealed record PlannedMerge(ImmutableArray<DeleteFileRecord> Files, bool IsMatched);

/// <summary>
/// Chooses which delete files of a shard to merge. Merging is normally size-tiered: a file is merged once the newer files together have at
/// least as many deletes. This keeps both the file count and the number of rewrites per delete logarithmic.
/// <para>
/// A merge can also match the deletes against the segments' keys and drop those that remove no row. This happens when the number of deletes
/// not yet matched reaches 1/10 of the row count. It keeps the number of deletes from growing far beyond the row count, at an amortized
/// cost of ten row lookups per delete.
/// </para>
/// </summary>
internal static class DeleteMergePlanner
{
    /// <summary>The most files that one metadata transaction can replace.</summary>
    public const int FilesMax = 100;

    private const int RowLookupsPerDeleteMax = 10;
    // With fewer unmatched deletes than this, matching waits until the shard has DeleteFilesMin files.
    private const long DeletesToMatchMin = 10_000;

    /// <param name="checkpoint">Deletes after this position are not merged, because the rows that they remove may be unflushed.</param>
    /// <param name="horizon">The start of the retention period. Rows deleted by this time may be purged.</param>
    /// <param name="rows">The row count of the shard's sealed segments, or null if any is unreadable.</param>
    public static List<PlannedMerge> Plan(IEnumerable<DeleteFileRecord> files, LogPosition checkpoint, Timestamp horizon,
        TimeSpan retention, long? rows, CompactionOptions options, bool isForced = false)
    {
        var checkpointed = files.OrderBy(f => f.From).ThenBy(f => f.Until).TakeWhile(f => f.Until <= checkpoint).ToList();
        var unmatched = checkpointed.Where(f => !f.IsDamaged).Sum(f => f.Deletes - (f.Matched ?? 0));
        if (isForced ? rows is not null : unmatched > 0 && RowLookupsPerDeleteMax * unmatched >= rows
            && (unmatched >= DeletesToMatchMin || checkpointed.Count >= options.DeleteFilesMin))
        {
            return [
                .. SplitByBucket(checkpointed, TimeBucketOf, f => f.IsDamaged).SelectMany(s => SplitByLimits(s, options))
                    .Select(s => new PlannedMerge([.. s], IsMatched: true))];
        }

        // A file that is more than half full is not worth rewriting.
        return [
            .. SplitByBucket(checkpointed, TimeBucketOf, f => f.IsDamaged || 2 * f.Deletes > options.SegmentRowsMax)
                .Select(s => PickSizeTiered(s, options))
                .Where(s => s.Count > 1).Take(1).Select(s => new PlannedMerge([.. s], IsMatched: false))];

        // Compaction applies a file only once its newest delete is older than the retention period, so merging old deletes with new ones
        // delays purging. To limit that delay, merge only files in the same time bucket, which spans 1/10 of the period.
        long TimeBucketOf(DeleteFileRecord file) => file.MaxTick <= horizon
            ? 0
            : 1 + (file.MaxTick.UnixMilliseconds / Math.Max(1, (long)(retention / 10).TotalMilliseconds));
    }

    /// <summary>Splits the files into consecutive runs of the same time bucket. A skipped file is omitted and ends its run.</summary>
    private static List<List<DeleteFileRecord>> SplitByBucket(
        List<DeleteFileRecord> files, Func<DeleteFileRecord, long> bucketOf, Func<DeleteFileRecord, bool> isSkipped)
    {
        var (parts, lastBucket) = (new List<List<DeleteFileRecord>>(), default(long?));
        foreach (var file in files)
        {
            long? bucket = isSkipped(file) ? null : bucketOf(file);
            if (bucket is not null && bucket != lastBucket)
            {
                parts.Add([]);
            }

            if (bucket is not null)
            {
                parts[^1].Add(file);
            }

            lastBucket = bucket;
        }

        return parts;
    }

    /// <summary>
    /// Finds the oldest file that has no more deletes than all newer files together, and selects it and those newer files. Returns an empty
    /// list if that gives fewer than DeleteFilesMin files. If it gives more than <see cref="FilesMax"/>, selects the window of consecutive
    /// files with the fewest deletes.
    /// </summary>
    private static List<DeleteFileRecord> PickSizeTiered(List<DeleteFileRecord> files, CompactionOptions options)
    {
        var (first, newerDeletes) = (0, files.Skip(1).Sum(f => f.Deletes));
        while (first < files.Count - 1 && files[first].Deletes > newerDeletes)
        {
            newerDeletes -= files[++first].Deletes;
        }

        var count = files.Count - first;
        if (count < options.DeleteFilesMin)
        {
            return [];
        }

        var width = Math.Min(count, FilesMax);
        var deletes = files.Skip(first).Take(width).Sum(f => f.Deletes);
        var (start, fewest) = (first, deletes);
        for (var next = first + width; next < files.Count; next++)
        {
            deletes += files[next].Deletes - files[next - width].Deletes;
            if (deletes < fewest)
            {
                (start, fewest) = (next - width + 1, deletes);
            }
        }

        return SplitByLimits(files.GetRange(start, width), options).First();
    }

    /// <summary>Groups files so that no merged file has more deletes than a full segment has rows.</summary>
    private static IEnumerable<List<DeleteFileRecord>> SplitByLimits(List<DeleteFileRecord> files, CompactionOptions options)
    {
        var (part, deletes) = (new List<DeleteFileRecord>(), 0L);
        foreach (var file in files)
        {
            if (part.Count > 0 && (part.Count == FilesMax || deletes + file.Deletes > options.SegmentRowsMax))
            {
                yield return part;
                (part, deletes) = ([], 0);
            }

            part.Add(file);
            deletes += file.Deletes;
        }

        if (part.Count > 0)
        {
            yield return part;
        }
    }
}
