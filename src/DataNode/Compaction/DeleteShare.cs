using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.DataNode.Compaction;

/// <summary>
/// Measures the share of a segment's rows that can be purged. Delete files do not name segments, so this requires comparing keys. A segment
/// is measured again only if the new deletes could change the answer and the total has grown by half. Otherwise, upserts of new keys would
/// cause every segment to be compared with all deletes repeatedly.
/// </summary>
internal sealed class DeleteShare(IObjectStore objects, IComputePool compute, CompactionOptions options)
{
    private readonly Dictionary<SegmentId, Measure> _measured = [];

    /// <param name="files">The shard's delete files that are old enough to purge their rows, in log order.</param>
    /// <param name="shareMin">Raises the configured share of deleted rows.</param>
    public async ValueTask<bool> IsWorthAsync(
        SegmentRecord segment, IReadOnlyList<DeleteFileRecord> files, CancellationToken ct, double shareMin = 0)
    {
        var threshold = Math.Max(1, (int)Math.Ceiling(Math.Max(options.DeletedShare, shareMin) * segment.Rows));
        var applicable = files.Where(f => CompactionPlanner.Concerns(f, segment)).ToList();
        var known = _measured.GetValueOrDefault(segment.Id);
        var fresh = applicable.Where(f => f.Until > known.Until).Sum(f => f.Deletes);
        if (known.Deleted >= threshold || fresh == 0 || known.Deleted + fresh < threshold || 2 * fresh < known.Compared)
        {
            return known.Deleted >= threshold; // Rows that are gone stay gone.
        }

        var selection = await RowSelection.MakeAsync(objects, compute, [segment], applicable, ct, enough: threshold);
        _measured[segment.Id] = new Measure(
            segment.Collection, applicable[^1].Until, applicable.Sum(f => f.Deletes), selection.Inputs[0].Dropped);
        return selection.Inputs[0].Dropped >= threshold;
    }

    public void Keep(CatalogSnapshot snapshot)
    {
        var measured = _measured.Select(m => (m.Key, Record: snapshot.FindSegment(m.Value.Collection, m.Key)));
        foreach (var (gone, _) in measured.Where(m => m.Record is not { State: SegmentState.Flushed }).ToList())
        {
            _measured.Remove(gone);
        }
    }

    /// <param name="Compared">The number of deletes compared with the segment.</param>
    /// <param name="Deleted">The number of rows that they removed.</param>
    private readonly record struct Measure(CollectionId Collection, LogPosition Until, long Compared, long Deleted);
}
