using MiniMilvus.Core;
using MiniMilvus.Core.Rows;

namespace MiniMilvus.Maintenance.Backups;

/// <summary>
/// Collects rows, which arrive in tick order, into inserts of one partition each. Rows of different partitions change their order only if
/// their keys differ: a read returns the newest row of a key, so that row must be inserted last.
/// </summary>
/// <param name="batchBytes">The size at which a batch is complete.</param>
internal sealed class PartitionBatches(long batchBytes)
{
    private const int BufferedBatchesMax = 16;

    /// <summary>The objects of a part outweigh its values if partitions alternate after every few rows.</summary>
    private const int PartBytes = 512;
    private readonly Dictionary<PartitionId, (List<RowBatch> Parts, long Bytes)> _pending = [];
    private readonly Dictionary<PrimaryKey, PartitionId> _partitionOfKey = [];
    private long _bytes;

    /// <returns>The batches to insert now, in this order.</returns>
    public List<(PartitionId Partition, RowBatch Rows)> Add(PartitionId partition, RowBatch rows)
    {
        var ready = new List<(PartitionId, RowBatch)>();
        for (var row = 0; row < rows.Count; row++)
        {
            if (_partitionOfKey.TryGetValue(rows.KeyAt(row), out var other) && other != partition)
            {
                ready.Add(Take(other));
            }

            _partitionOfKey[rows.KeyAt(row)] = partition;
        }

        var (parts, bytes) = _pending.GetValueOrDefault(partition, ([], 0));
        parts.Add(rows);
        _pending[partition] = (parts, bytes + rows.Bytes);
        _bytes += rows.Bytes + PartBytes;
        while (_bytes > 0 && Math.Max(_pending.GetValueOrDefault(partition).Bytes, _bytes / BufferedBatchesMax) >= batchBytes)
        {
            ready.Add(Take(_pending.MaxBy(p => p.Value.Bytes).Key));
        }

        return ready;
    }

    public IEnumerable<(PartitionId Partition, RowBatch Rows)> TakeRest() => _pending.Keys.ToList().Select(Take);

    private (PartitionId, RowBatch) Take(PartitionId partition)
    {
        _pending.Remove(partition, out var batch);
        _bytes -= batch.Bytes + ((long)batch.Parts.Count * PartBytes);
        var rows = Columns.Concat(batch.Parts);
        for (var row = 0; row < rows.Count; row++)
        {
            _partitionOfKey.Remove(rows.KeyAt(row));
        }

        return (partition, rows);
    }
}
