using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Rows;
using MiniMilvus.Segments;

namespace MiniMilvus.DataNode.Compaction;

/// <summary>The keys and ticks of one compaction input, and which of its rows survive.</summary>
internal sealed class KeptRows(SegmentRecord segment, SegmentReader reader, Column keys, ReadOnlyMemory<long> ticks)
{
    private readonly bool[] _dropped = new bool[keys.Count];
    private KeyBloomFilter? _filter;

    public SegmentRecord Segment => segment;
    public SegmentReader Reader => reader;
    public Column Keys => keys;
    public int Count => keys.Count;
    public int Dropped { get; private set; }
    public int Kept => Count - Dropped;

    public ulong TickOf(int row) => (ulong)ticks.Span[row];

    /// <summary>Narrows a delete file and the segment to the keys that they may share.</summary>
    public (DeleteBatch Deletes, int[] Rows) Intersect(DeleteBatch batch)
    {
        var deletes = batch.Take((_filter ??= new KeyBloomFilter(keys.KeyHashes)).Candidates(batch.Keys));
        return (deletes, new KeyBloomFilter(deletes.Keys.KeyHashes).Candidates(keys));
    }

    /// <summary>Returns false if the row was already dropped.</summary>
    public bool Drop(int row)
    {
        if (_dropped[row])
        {
            return false;
        }

        Dropped++;
        return _dropped[row] = true;
    }

    /// <summary>The surviving rows, ascending.</summary>
    public int[] Rows()
    {
        var rows = new int[Kept];
        for (int row = 0, at = 0; row < Count; row++)
        {
            if (!_dropped[row])
            {
                rows[at++] = row;
            }
        }

        return rows;
    }
}
