using ParquetSharp;
using ParquetSharp.Schema;

namespace MiniMilvus.Import.Formats;

/// <summary>An open row group. It owns the column readers and limits the decoded size of a row, which compression can hide.</summary>
internal sealed class ParquetRowGroup(ParquetFileReader file, int index, int rowBytesMax) : IDisposable
{
    /// <summary>Each open leaf column has its own buffers.</summary>
    private const int LeavesMax = 1024;

    private readonly RowGroupReader _group = file.RowGroup(index);
    private readonly List<ColumnReader> _readers = [];

    public long Rows => _group.MetaData.NumRows;

    public long RowBytes { get; private set; }

    public ColumnReader Open(Node leaf)
    {
        if (_readers.Count == LeavesMax)
        {
            throw new FormatException($"expected at most {LeavesMax} columns and struct members, found '{leaf.Path.ToDotString()}' too");
        }

        _readers.Add(_group.Column(file.FileMetaData.Schema.ColumnIndex(leaf)));
        return _readers[^1];
    }

    /// <summary>The number of values and nulls that the column has in this group.</summary>
    public long EntriesOf(ColumnReader reader)
    {
        using var chunk = _group.MetaData.GetColumnChunkMetaData(reader.ColumnIndex);
        return chunk.NumValues;
    }

    public void BeginRow() => RowBytes = 0;

    public void Count(long bytes)
    {
        RowBytes += bytes;
        if (RowBytes > rowBytesMax)
        {
            throw new FormatException($"expected a row of at most {rowBytesMax} bytes, found a larger one");
        }
    }

    public void Dispose()
    {
        _readers.ForEach(r => r.Dispose());
        _group.Dispose();
    }
}
