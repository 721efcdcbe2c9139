using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Segments.Compaction;

/// <summary>
/// A lookup table of the deletes in one file that apply to one partition. For each key, it stores the latest delete's commit timestamp
/// (Tick) and its cutoff (Before): rows inserted before the cutoff are deleted.
/// </summary>
internal sealed class DeletedKeys
{
    private readonly Dictionary<PrimaryKey, (Timestamp Before, Timestamp Tick)> _latest;

    public DeletedKeys(DeleteBatch batch, PartitionId partition)
    {
        _latest = new Dictionary<PrimaryKey, (Timestamp, Timestamp)>(batch.Count);
        var partitions = batch.Partitions.Span;
        for (var i = 0; i < batch.Count; i++)
        {
            if (!new PartitionId(partitions[i]).Covers(partition))
            {
                continue;
            }

            var key = RowBatch.KeyOf(batch.Keys, i);
            var previous = _latest.GetValueOrDefault(key);
            _latest[key] = (Timestamp.Later(previous.Before, batch.BeforeOf(i)), Timestamp.Later(previous.Tick, batch.TickOf(i)));
        }
    }

    /// <summary>Drops the rows inserted before a delete of their key (S6). Returns the latest tick of those deletes.</summary>
    public Timestamp DropDeletedRows(KeptRows rows, int[] candidates)
    {
        var last = Timestamp.Zero;
        foreach (var row in candidates)
        {
            if (_latest.TryGetValue(RowBatch.KeyOf(rows.Keys, row), out var delete) && rows.TickOf(row) < delete.Before.Value
                && rows.Drop(row))
            {
                last = Timestamp.Later(last, delete.Tick);
            }
        }

        return last;
    }
}
