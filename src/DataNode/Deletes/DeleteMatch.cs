using MiniMilvus.Core;
using MiniMilvus.Core.Rows;
using MiniMilvus.Segments;
using MiniMilvus.Segments.Compaction;

namespace MiniMilvus.DataNode.Deletes;

/// <summary>
/// Determines which deletes of a batch are needed: for each row of the added segments, the earliest delete that removes it. All other
/// deletes can be dropped without changing any read result.
/// </summary>
internal sealed class DeleteMatch
{
    private readonly Dictionary<(PrimaryKey Key, long Partition), int> _groups = []; // Deletes are grouped by key and partition.
    private readonly int[] _groupStarts; // Each group's offset in the arrays below, plus the end offset.
    private readonly int[] _deletes; // Indexes into the batch, sorted by group and then in log order.
    // A delete removes the rows inserted before its cutoff timestamp. This array holds the running maximum of the cutoffs within each
    // group, which allows a binary search.
    private readonly ulong[] _maxCutoffs;
    private readonly bool[] _isNeeded;

    public DeleteMatch(DeleteBatch batch)
    {
        var groups = new int[batch.Count];
        for (var i = 0; i < batch.Count; i++)
        {
            var key = (RowBatch.KeyOf(batch.Keys, i), batch.Partitions.Span[i]);
            if (!_groups.TryGetValue(key, out groups[i]))
            {
                _groups[key] = groups[i] = _groups.Count;
            }
        }

        _groupStarts = new int[_groups.Count + 1];
        _deletes = new int[batch.Count];
        _maxCutoffs = new ulong[batch.Count];
        _isNeeded = new bool[batch.Count];
        // Counting sort by group. It is stable, so each group stays in log order.
        foreach (var group in groups)
        {
            _groupStarts[group + 1]++;
        }

        for (var group = 0; group < _groups.Count; group++)
        {
            _groupStarts[group + 1] += _groupStarts[group];
        }

        var nextSlots = _groupStarts[..^1];
        for (var i = 0; i < batch.Count; i++)
        {
            var at = nextSlots[groups[i]]++;
            _deletes[at] = i;
            _maxCutoffs[at] = Math.Max(batch.BeforeOf(i).Value, at > _groupStarts[groups[i]] ? _maxCutoffs[at - 1] : 0);
        }
    }

    public void Add(KeptRows rows)
    {
        for (var row = 0; row < rows.Count; row++)
        {
            var first = FindFirstDelete(rows, row);
            if (first < int.MaxValue)
            {
                _isNeeded[first] = true;
            }
        }
    }

    /// <summary>The batch index of the first delete that removes the row, or int.MaxValue if none does.</summary>
    public int FindFirstDelete(KeptRows rows, int row)
    {
        var (key, tick) = (RowBatch.KeyOf(rows.Keys, row), rows.TickOf(row));
        return Math.Min(FindFirstDelete(key, PartitionId.All, tick), FindFirstDelete(key, rows.Segment.Partition.Whole, tick));
    }

    /// <summary>The batch indexes of the deletes to keep, ascending.</summary>
    public int[] NeededIndexes() => [.. Enumerable.Range(0, _isNeeded.Length).Where(i => _isNeeded[i])];

    private int FindFirstDelete(PrimaryKey key, PartitionId partition, ulong tick)
    {
        if (!_groups.TryGetValue((key, partition.Value), out var group))
        {
            return int.MaxValue;
        }

        var (low, end) = (_groupStarts[group], _groupStarts[group + 1]);
        for (var high = end; low < high;)
        {
            var middle = (low + high) >>> 1;
            (low, high) = _maxCutoffs[middle] > tick ? (low, middle) : (middle + 1, high);
        }

        return low < end ? _deletes[low] : int.MaxValue;
    }
}
