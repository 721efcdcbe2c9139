using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.InteropServices;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Storage.Objects;
using static MiniMilvus.Segments.BlockTable;

namespace MiniMilvus.Segments;

/// <summary>
/// One read of selected rows of a column file. It fetches their blocks in parallel, verifies them, and copies the rows into the layout of
/// <see cref="ColumnCodec"/>, which then decodes every type.
/// </summary>
internal sealed class BlockReader
{
    private const int BatchBytes = 4 << 20;
    private const int GapBytesMax = BlockBytes;
    private readonly IObjectStore _store;
    private readonly SegmentFile _file;
    private readonly BlockTable _table;
    private readonly ReadOnlyMemory<int> _rows;
    private readonly ArrayBufferWriter<byte> _result;
    private readonly int _offsetsAt;
    private readonly int _valuesAt;
    private int _copied;

    public BlockReader(IObjectStore store, SegmentFile file, BlockTable table, ReadOnlyMemory<int> rows)
    {
        (_store, _file, _table, _rows) = (store, file, table, rows);
        _offsetsAt = ColumnCodec.HeaderBytes + (table.HasNulls ? rows.Length : 0);
        _valuesAt = _offsetsAt + (int)table.OffsetBytes(rows.Length);
        _result = new ArrayBufferWriter<byte>(_valuesAt + (rows.Length * table.RowBytes));
        _result.Advance(_valuesAt);
    }

    private Span<byte> Written => MemoryMarshal.AsMemory(_result.WrittenMemory).Span;

    public async ValueTask<Column> ReadAsync(CancellationToken ct)
    {
        while (_copied < _rows.Length)
        {
            var blocks = NextBatch();
            var ranges = Coalesce(blocks.SelectMany(b => new[] { b.Validity, b.Offsets, b.Values }));
            var starts = ranges.ConvertAll(range => range.Start);
            var fetched = await Task.WhenAll(ranges.Select(range => FetchAsync(range, ct)));
            foreach (var block in blocks)
            {
                CopyRows(block, BytesOf(block.Validity), BytesOf(block.Offsets), BytesOf(block.Values));
            }

            ReadOnlySpan<byte> BytesOf(Extent part)
            {
                var found = starts.BinarySearch(part.Start);
                var range = found < 0 ? ~found - 1 : found;
                return part.Bytes == 0 ? [] : fetched[range].Span.Slice((int)(part.Start - starts[range]), (int)part.Bytes);
            }
        }

        BinaryPrimitives.WriteInt64LittleEndian(Written, _file.Field.Value);
        BinaryPrimitives.WriteInt32LittleEndian(Written[8..], (int)_file.Type);
        BinaryPrimitives.WriteInt32LittleEndian(Written[12..], _rows.Length);
        BinaryPrimitives.WriteInt32LittleEndian(Written[16..], _table.Dim);
        BinaryPrimitives.WriteInt32LittleEndian(Written[20..], _table.HasNulls ? 1 : 0);
        BinaryPrimitives.WriteInt64LittleEndian(Written[24..], _result.WrittenCount - _offsetsAt);
        var encoded = _result.WrittenMemory;
        return SealedFile.Column(ref encoded, _file.Path);
    }

    private List<Block> NextBatch()
    {
        var (blocks, last, bytes) = (new List<Block>(), default(Block), 0L);
        for (var i = _copied; i < _rows.Length && bytes < BatchBytes; i++)
        {
            if (_rows.Span[i] >= last.EndRow)
            {
                var next = _table.BlockOf(_rows.Span[i]);
                bytes += Cost(last.Validity, next.Validity) + Cost(last.Offsets, next.Offsets) + Cost(last.Values, next.Values);
                blocks.Add(last = next);
            }
        }

        return blocks;

        static long Cost(Extent last, Extent next) => next.Bytes > 0 && AreNear(last, next) ? next.End - last.End : next.Bytes;
    }

    private static bool AreNear(Extent first, Extent second) => second.Start - first.End <= GapBytesMax;

    private static List<Extent> Coalesce(IEnumerable<Extent> parts)
    {
        var ranges = new List<Extent>();
        foreach (var part in parts.Where(p => p.Bytes > 0).OrderBy(p => p.Start))
        {
            if (ranges is [.., var last] && AreNear(last, part))
            {
                ranges[^1] = last with { Bytes = part.End - last.Start };
            }
            else
            {
                ranges.Add(part);
            }
        }

        return ranges;
    }

    private async Task<ReadOnlyMemory<byte>> FetchAsync(Extent range, CancellationToken ct)
    {
        var bytes = await _store.GetRangeAsync(_file.Path, range.Start, range.Bytes, ct);
        return bytes.Length == range.Bytes
            ? bytes
            : throw MiniMilvusException.Corrupted($"{_file.Path}: expected {range.Bytes} bytes at {range.Start}, found {bytes.Length}");
    }

    private void CopyRows(Block block, ReadOnlySpan<byte> validity, ReadOnlySpan<byte> offsetBytes, ReadOnlySpan<byte> values)
    {
        block.Verify(_file.Path, validity, offsetBytes, values);
        var offsets = MemoryMarshal.Cast<byte, int>(offsetBytes);
        for (; _copied < _rows.Length && _rows.Span[_copied] < block.EndRow; _copied++)
        {
            var row = _rows.Span[_copied] - block.FirstRow;
            if (_table.HasNulls)
            {
                Written[ColumnCodec.HeaderBytes + _copied] = validity[row];
            }

            if (!_table.IsVariable)
            {
                _result.Write(values.Slice(row * _table.RowBytes, _table.RowBytes));
                continue;
            }

            var (from, to) = (offsets[row] - offsets[0], offsets[row + 1] - offsets[0]);
            _result.Write(from >= 0 && from <= to && to <= values.Length
                ? values[from..to]
                : throw MiniMilvusException.Corrupted($"{_file.Path}: expected a row within {values.Length} bytes, found {from} to {to}"));
            MemoryMarshal.Cast<byte, int>(Written[_offsetsAt..])[_copied + 1] = _result.WrittenCount - _valuesAt;
        }
    }
}
