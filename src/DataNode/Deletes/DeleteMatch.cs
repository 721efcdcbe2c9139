using MiniMilvus.Core;
using MiniMilvus.Core.Rows;
using MiniMilvus.DataNode.Compaction;
using MiniMilvus.Segments;

namespace MiniMilvus.DataNode.Deletes;

/// <summary>Finds the first delete of each row in the given segments. Dropping all other deletes changes no read result.</summary>
internal sealed class DeleteMatch
{
    private readonly Dictionary<(PrimaryKey Key, long Partition), int> _groups = [];
    private readonly int[] _starts; // Each group's offset in the arrays below, plus the end offset.
    private readonly int[] _deletes; // Sorted by group, then in log (tick) order.
    private readonly ulong[] _before; // The running maximum of the insert cutoff within each group.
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

        (_starts, _deletes, _before, _isNeeded) =
            (new int[_groups.Count + 1], new int[batch.Count], new ulong[batch.Count], new bool[batch.Count]);
        foreach (var group in groups)
        {
            _starts[group + 1]++;
        }

        for (var group = 0; group < _groups.Count; group++)
        {
            _starts[group + 1] += _starts[group];
        }

        var ends = _starts[..^1];
        for (var i = 0; i < batch.Count; i++)
        {
            var at = ends[groups[i]]++;
            _deletes[at] = i;
            _before[at] = Math.Max(batch.BeforeOf(i).Value, at > _starts[groups[i]] ? _before[at - 1] : 0);
        }
    }

    public void Add(KeptRows rows)
    {
        for (var row = 0; row < rows.Count; row++)
        {
            var (key, tick) = (RowBatch.KeyOf(rows.Keys, row), rows.TickOf(row));
            var first = Math.Min(First(key, PartitionId.All, tick), First(key, rows.Segment.Partition.Whole, tick));
            if (first < int.MaxValue)
            {
                _isNeeded[first] = true;
            }
        }
    }

    /// <summary>The batch indexes of the deletes to keep, ascending.</summary>
    public int[] Needed() => [.. Enumerable.Range(0, _isNeeded.Length).Where(i => _isNeeded[i])];

    private int First(PrimaryKey key, PartitionId partition, ulong tick)
    {
        if (!_groups.TryGetValue((key, partition.Value), out var group))
        {
            return int.MaxValue;
        }

        var (low, end) = (_starts[group], _starts[group + 1]);
        for (var high = end; low < high;)
        {
            var middle = (low + high) >>> 1;
            (low, high) = _before[middle] > tick ? (low, middle) : (middle + 1, high);
        }

        return low < end ? _deletes[low] : int.MaxValue;
    }
}
