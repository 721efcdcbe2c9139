using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using ParquetSharp;
using ParquetSharp.Schema;

namespace MiniMilvus.Import.Formats;

/// <summary>
/// Apache Parquet. One page per column is in memory at a time, so the size of a row group does not matter (pandas writes a million rows
/// per group).
/// </summary>
internal sealed class ParquetRows : IRowSource
{
    private readonly Stream _file;
    private readonly IComputePool _pool;
    private readonly ParquetFileReader _reader;
    private readonly ImportFields _fields;
    private readonly long _rows;
    private readonly List<(int Target, string Name, Node Node)> _columns;
    private ParquetRowGroup? _group;
    private ParquetNode[] _nodes = [];
    private int _nextGroup;
    private long _leftInGroup;
    private long _read;

    private ParquetRows(Stream file, IComputePool pool, ParquetFileReader reader, ImportFields fields)
    {
        (_file, _pool, _reader, _fields) = (file, pool, reader, fields);
        _rows = reader.FileMetaData.NumRows;
        var nodes = reader.FileMetaData.Schema.GroupNode.Fields;
        var matches = fields.MatchAny([.. nodes.Select(n => n.Name)]);
        _columns = [.. matches.Zip(nodes, (field, node) => (field, node.Name, node)).Where(c => c.field != ImportFields.Skip)];
    }

    public long BytesRead => _rows <= _read ? _file.Length : (long)((double)_read / _rows * _file.Length);

    public long PageBytes { get; private set; }

    /// <param name="pageBytesMax">A file whose pages need more memory is rejected before any of them is decompressed.</param>
    /// <param name="pool">Runs the reads, because the library blocks.</param>
    public static async ValueTask<ParquetRows> OpenAsync(
        Stream file, ImportFields fields, long pageBytesMax, IComputePool pool, CancellationToken ct) =>
        await pool.RunAsync(() => Guard(() =>
        {
            using var properties = ReaderProperties.GetDefaultReaderProperties();
            properties.EnableBufferedStream();
            properties.EnablePageChecksumVerification();
            properties.BufferSize = ParquetPages.ReadBufferBytes;
            var patched = new PatchedStream(file, ParquetFooter.FindPatches(file));
            var rows = new ParquetRows(file, pool, new ParquetFileReader(patched, properties, leaveOpen: true), fields);
            rows.MeasurePages(pageBytesMax, ct);
            return rows;
        }), ct);

    public async ValueTask<RowChunk?> ReadAsync(CancellationToken ct) => await _pool.RunAsync(() => Guard(Read), ct);

    public async ValueTask ReleasePagesAsync() => await _pool.RunAsync(
        () =>
        {
            _group?.Dispose();
            _group = null;
            return true;
        }, CancellationToken.None);

    public async ValueTask DisposeAsync()
    {
        await _pool.RunAsync(
            () =>
            {
                _group?.Dispose();
                _reader.Dispose();
                return true;
            }, CancellationToken.None);
        await _file.DisposeAsync();
    }

    private void MeasurePages(long bytesMax, CancellationToken ct)
    {
        var schema = _reader.FileMetaData.Schema;
        var names = _columns.Select(c => c.Name).ToHashSet();
        var leaves = Enumerable.Range(0, schema.NumColumns).Where(leaf => names.Contains(schema.ColumnRoot(leaf).Name)).ToHashSet();
        PageBytes = ParquetPages.Measure(_file, leaves, ct);
        if (PageBytes > bytesMax)
        {
            _reader.Dispose();
            throw MiniMilvusException.Invalid(ErrorReason.MessageTooLarge,
                $"its pages need {(PageBytes >> 20) + 1} MiB of memory, and an import may use {bytesMax >> 20} MiB; "
                + "write it with smaller pages or row groups, skip columns, or provide more memory");
        }
    }

    private RowChunk? Read()
    {
        if (_group is null && _leftInGroup > 0)
        {
            ReopenGroup();
        }

        var rows = new ChunkBuilder(_fields);
        while (!rows.IsFull && (_leftInGroup > 0 || _nextGroup < _reader.FileMetaData.NumRowGroups))
        {
            if (_leftInGroup <= 0)
            {
                OpenNextGroup();
                continue;
            }

            AddRow(rows, _group!);
            _leftInGroup--;
            _read++;
        }

        return rows.Build();
    }

    /// <summary>Returns to the row at which the pages were released.</summary>
    private void ReopenGroup()
    {
        var left = _leftInGroup;
        _nextGroup--;
        OpenNextGroup();
        for (; _leftInGroup > left; _leftInGroup--)
        {
            _group!.BeginRow();
            Array.ForEach(_nodes, node => node.Read());
        }
    }

    private void OpenNextGroup()
    {
        _group?.Dispose();
        _group = null;
        var group = _group = new ParquetRowGroup(_reader, _nextGroup++, _fields.RowBytesMax);
        _leftInGroup = group.Rows;
        _nodes = _leftInGroup > 0 ? [.. _columns.Select(c => ParquetNode.Open(c.Node, group))] : [];
    }

    private void AddRow(ChunkBuilder rows, ParquetRowGroup group)
    {
        var at = 0;
        try
        {
            group.BeginRow();
            for (; at < _nodes.Length; at++)
            {
                rows.Add(_columns[at].Target, _columns[at].Name, _nodes[at].Read());
            }

            rows.EndRow(group.RowBytes);
        }
        catch (Exception e) when (e is FormatException or ParquetException)
        {
            throw at < _nodes.Length
                ? rows.Error(_columns[at].Name, $"{e.Message}; the column has the type {_nodes[at].TypeName}")
                : rows.Error(null, e.Message);
        }
    }

    private static T Guard<T>(Func<T> read)
    {
        try
        {
            return read();
        }
        catch (Exception e) when (e is DllNotFoundException or TypeInitializationException { InnerException: DllNotFoundException })
        {
            throw MiniMilvusException.Invalid(ErrorReason.NotSupported, $"Parquet files cannot be read on this system: {e.Message}");
        }
        catch (ParquetException e)
        {
            throw MiniMilvusException.Invalid($"expected a Parquet file: {e.Message}");
        }
    }
}
