using System.Collections;
using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.DataNode.Deletes;
using MiniMilvus.Segments;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.DataNode.Planning;

/// <summary>
/// The exact number of deleted rows in a segment. A delete file does not say which segments it affects, so each file is matched once
/// against the segment's keys. One bit per row keeps a key that is deleted repeatedly from counting twice. Instances are immutable.
/// </summary>
/// <param name="Steps">One for each file that deleted a row, in log order.</param>
/// <param name="Last">The last file that was counted.</param>
internal sealed record DeadRows(BitArray Mask, ImmutableList<DeadRows.Step> Steps, DeleteFileRecord? Last)
{
    public static readonly DeadRows None = new(new BitArray(0), [], null);

    /// <summary>The file that ends at <paramref name="Until"/> deleted rows between two ticks, which raised the total.</summary>
    public sealed record Step(LogPosition Until, Timestamp FirstTick, Timestamp LastTick, long Total);

    public long Total => Steps.IsEmpty ? 0 : Steps[^1].Total;

    /// <param name="files">The shard's delete files, in log order.</param>
    public List<DeleteFileRecord> Uncounted(SegmentRecord segment, IEnumerable<DeleteFileRecord> files) =>
        [.. files.Where(f => (Last is null || f.Until > Last.Until) && CompactionPlanner.Concerns(f, segment))];

    public async Task<DeadRows> CountAsync(
        IObjectStore objects, IComputePool compute, SegmentRecord segment, IEnumerable<DeleteFileRecord> files, CancellationToken ct)
    {
        var rows = await KeptRows.OpenAsync(objects, segment, ct);
        var counted = this;
        foreach (var file in Uncounted(segment, files))
        {
            var batch = await DeleteFile.ReadAsync(objects, file, ct);
            counted = await compute.RunAsync(() => counted.Add(rows, file, batch), ct);
        }

        return counted;
    }

    private DeadRows Add(KeptRows rows, DeleteFileRecord file, DeleteBatch all)
    {
        var (batch, candidates) = rows.Intersect(all);
        var match = new DeleteMatch(batch);
        var mask = new BitArray(Mask) { Length = rows.Count };
        var (first, last, total) = (int.MaxValue, 0, Total);
        foreach (var row in candidates)
        {
            if (!mask[row] && match.FindFirstDelete(rows, row) is < int.MaxValue and var delete)
            {
                mask[row] = true;
                (first, last, total) = (Math.Min(first, delete), Math.Max(last, delete), total + 1);
            }
        }

        return new(mask, total == Total ? Steps : Steps.Add(new Step(file.Until, batch.TickOf(first), batch.TickOf(last), total)), file);
    }
}
