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
/// Chooses which delete files of a shard to merge. An older file is merged once the newer ones have as many deletes, which keeps the file
/// count logarithmic and rewrites a delete once per doubling. When the unmatched deletes reach a tenth of the row count, all deletes are
/// matched against the rows. That bounds their number by the row count, at an amortized cost of ten row lookups each.
/// </summary>
internal static class DeleteMergePlanner
{
    /// <summary>The most files that one metadata transaction can replace.</summary>
    public const int FilesMax = 100;

    private const int RowsPerDelete = 10;
    private const long DeletesToMatchMin = 10_000; // Fewer wait until there are enough files.

    /// <param name="checkpoint">Deletes above it are not merged, because their rows may be unflushed.</param>
    /// <param name="horizon">Deletes up to this timestamp are old enough to purge their rows.</param>
    /// <param name="rows">The row count of the shard's sealed segments, or null if any is unreadable.</param>
    public static List<PlannedMerge> Plan(IEnumerable<DeleteFileRecord> files, LogPosition checkpoint, Timestamp horizon,
        TimeSpan retention, long? rows, CompactionOptions options)
    {
        var settled = files.OrderBy(f => f.From).ThenBy(f => f.Until).TakeWhile(f => f.Until <= checkpoint).ToList();
        var unmatched = settled.Where(f => !f.IsDamaged).Sum(f => f.Deletes - (f.Matched ?? 0));
        if (unmatched > 0 && RowsPerDelete * unmatched >= rows
            && (unmatched >= DeletesToMatchMin || settled.Count >= options.DeleteFilesMin))
        {
            return [
                .. Split(settled, AgeOf, f => f.IsDamaged).SelectMany(s => SplitByLimits(s, options))
                    .Select(s => new PlannedMerge([.. s], true))];
        }

        // A file that is more than half full is not worth rewriting.
        return [
            .. Split(settled, AgeOf, f => f.IsDamaged || 2 * f.Deletes > options.SegmentRowsMax).Select(s => PickSizeTiered(s, options))
                .Where(s => s.Count > 1).Take(1).Select(s => new PlannedMerge([.. s], false))];

        // The newest delete of a file delays the purge of all its rows, so merge only within a tenth of the retention period.
        long AgeOf(DeleteFileRecord file) => file.MaxTick <= horizon
            ? 0
            : 1 + (file.MaxTick.UnixMilliseconds / Math.Max(1, (long)(retention / 10).TotalMilliseconds));
    }

    private static List<List<DeleteFileRecord>> Split(
        List<DeleteFileRecord> files, Func<DeleteFileRecord, long> ageOf, Func<DeleteFileRecord, bool> isSkipped)
    {
        var (parts, last) = (new List<List<DeleteFileRecord>>(), default(long?));
        foreach (var file in files)
        {
            long? age = isSkipped(file) ? null : ageOf(file);
            if (age is not null && age != last)
            {
                parts.Add([]);
            }

            if (age is not null)
            {
                parts[^1].Add(file);
            }

            last = age;
        }

        return parts;
    }

    /// <summary>
    /// Selects the files starting at the first that has no more deletes than all newer ones together, or none if they are too few. If they
    /// are too many for one merge, selects the consecutive files with the fewest deletes.
    /// </summary>
    private static List<DeleteFileRecord> PickSizeTiered(List<DeleteFileRecord> files, CompactionOptions options)
    {
        var (first, newer) = (0, files.Skip(1).Sum(f => f.Deletes));
        while (first < files.Count - 1 && files[first].Deletes > newer)
        {
            newer -= files[++first].Deletes;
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
