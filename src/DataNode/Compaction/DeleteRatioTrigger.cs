using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.DataNode.Compaction;

/// <summary>
/// Measures the fraction of a segment's rows that a compaction could purge. Delete files do not say which segments they affect, so this
/// requires comparing primary keys, and the result is cached. A segment is measured again only if the new deletes could bring it to the
/// threshold and the number of deletes has grown by at least 50%. The second condition avoids constant rescans when upserts of new keys
/// produce many deletes that match no row.
/// </summary>
internal sealed class DeleteRatioTrigger(IObjectStore objects, IComputePool compute, CompactionOptions options)
{
    private readonly Dictionary<SegmentId, Measurement> _measured = [];

    /// <param name="files">The shard's delete files that are older than the retention period, in log order.</param>
    /// <param name="fractionMin">The required fraction of deleted rows, if it is higher than the configured one.</param>
    public async ValueTask<bool> IsWorthCompactingAsync(
        SegmentRecord segment, IReadOnlyList<DeleteFileRecord> files, CancellationToken ct, double fractionMin = 0)
    {
        var threshold = Math.Max(1, (int)Math.Ceiling(Math.Max(options.DeletedShare, fractionMin) * segment.Rows));
        var applicable = files.Where(f => CompactionPlanner.Concerns(f, segment)).ToList();
        var previous = _measured.GetValueOrDefault(segment.Id);
        var newDeletes = applicable.Where(f => f.Until > previous.Until).Sum(f => f.Deletes);
        if (previous.Deleted >= threshold || newDeletes == 0 || previous.Deleted + newDeletes < threshold
            || 2 * newDeletes < previous.Compared)
        {
            return previous.Deleted >= threshold; // The cached count is a lower bound, because deletes are never undone.
        }

        var selection = await RowSelection.CreateAsync(objects, compute, [segment], applicable, ct, dropLimit: threshold);
        _measured[segment.Id] = new Measurement(
            segment.Collection, applicable[^1].Until, applicable.Sum(f => f.Deletes), selection.Inputs[0].Dropped);
        return selection.Inputs[0].Dropped >= threshold;
    }

    /// <summary>Removes the measurements of segments that have been compacted or dropped.</summary>
    public void Prune(CatalogSnapshot snapshot)
    {
        var measured = _measured.Select(m => (m.Key, Record: snapshot.FindSegment(m.Value.Collection, m.Key)));
        foreach (var (id, _) in measured.Where(m => m.Record is not { State: SegmentState.Flushed }).ToList())
        {
            _measured.Remove(id);
        }
    }

    /// <param name="Compared">The number of deletes compared with the segment.</param>
    /// <param name="Deleted">The number of the segment's rows that those deletes matched.</param>
    private readonly record struct Measurement(CollectionId Collection, LogPosition Until, long Compared, long Deleted);
}
