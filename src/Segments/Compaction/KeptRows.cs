using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Segments.Compaction;

/// <summary>The keys and ticks of one flushed segment, and which of its rows survive.</summary>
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

    public bool IsKept(int row) => !_dropped[row];

    public static async ValueTask<KeptRows> OpenAsync(IObjectStore objects, SegmentRecord segment, CancellationToken ct)
    {
        var reader = await SegmentReader.OpenAsync(objects, segment.ManifestPath, ct);
        if (reader.Manifest.Segment != segment.StoredId || reader.Manifest.Rows != segment.Rows)
        {
            throw MiniMilvusException.Corrupted(
                $"{segment.ManifestPath}: expected {segment.Rows} rows of segment {segment.Id}, "
                + $"found {reader.Manifest.Rows} of segment {reader.Manifest.Segment}");
        }

        var rows = new KeptRows(
            segment, reader, await reader.ReadColumnAsync(reader.Manifest.PrimaryKey, ct), await reader.ReadTicksAsync(ct));
        for (var row = 0; segment.MaxTick > segment.RowsUntil && row < rows.Count; row++)
        {
            if (rows.TickOf(row) > segment.RowsUntil.Value)
            {
                rows.Drop(row); // The file is inherited, and the source collection inserted this row after the fork (F1).
            }
        }

        return rows;
    }

    /// <summary>Drops the rows that a delete file removes. Returns the latest tick of those deletes.</summary>
    public Timestamp DropDeleted(DeleteBatch batch)
    {
        var (deletes, rows) = Intersect(batch);
        return new DeletedKeys(deletes, segment.Partition).DropDeletedRows(this, rows);
    }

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
