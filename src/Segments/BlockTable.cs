using System.Buffers;
using System.Runtime.InteropServices;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Storage.Checksums;

namespace MiniMilvus.Segments;

/// <summary>
/// Locates and verifies rows of a column file without reading its header (docs/formats/blocks.md). A block is a run of whole rows. Its
/// checksum covers its part of each section of the file: validity bytes, offsets and values.
/// </summary>
internal sealed class BlockTable
{
    public const int BlockBytes = 8192;
    private const int Version = 1;
    private const int HeaderWords = 4;
    private const int ValidityAt = ColumnFile.HeaderBytes + ColumnCodec.HeaderBytes;
    private readonly ReadOnlyMemory<byte> _table;
    private readonly int _rows;

    private BlockTable(ReadOnlyMemory<byte> table, int rows) => (_table, _rows) = (table, rows);

    public int Dim => Words[1];
    public bool HasNulls => Words[2] != 0;

    /// <summary>Zero if rows vary in length.</summary>
    public int RowBytes => Words[3];
    public bool IsVariable => RowBytes == 0;

    private ReadOnlySpan<int> Words => MemoryMarshal.Cast<byte, int>(_table.Span);
    private int Count => (Words.Length - HeaderWords) / (IsVariable ? 3 : 1);
    private ReadOnlySpan<int> EndRows => Words.Slice(HeaderWords + Count, Count);
    private ReadOnlySpan<int> EndOffsets => Words.Slice(HeaderWords + (2 * Count), Count);
    private long OffsetsAt => ValidityAt + (HasNulls ? _rows : 0L);
    public long ValuesAt => OffsetsAt + OffsetBytes(_rows);

    /// <summary>False for an unknown version too, because the file can still be read whole.</summary>
    public static bool Exists(SegmentFile file) => MemoryMarshal.TryRead(file.Blocks.Span, out int version) && version == Version;

    public static BlockTable Open(SegmentFile file, int rows)
    {
        var table = new BlockTable(file.Blocks, rows);
        return table.Describes(file.Bytes)
            ? table
            : throw MiniMilvusException.Corrupted(
                $"{file.Path}: expected a block table for {rows} rows in {file.Bytes} bytes, found one that does not match");
    }

    public static byte[] Encode(EncodedColumn column)
    {
        var (file, rows) = (column.File, column.Rows);
        var header = MemoryMarshal.Cast<byte, int>(file.Slice(ColumnFile.HeaderBytes, ColumnCodec.HeaderBytes).ToArray());
        var (dim, flags, valueBytes) = (header[4], header[5], header[6]);
        var validity = file.Slice(ValidityAt);
        var offsets = validity.Slice(flags == 0 ? 0 : rows);
        int[] words = ColumnTypes.Find(column.Type) is StringColumn or BytesColumn
            ? [Version, dim, flags, 0, .. Split(offsets, rows)]
            : [Version, dim, flags, valueBytes / rows, .. new int[FixedCount(rows, valueBytes / rows)]];
        var encoded = MemoryMarshal.AsBytes(words.AsSpan()).ToArray();
        var table = new BlockTable(encoded, rows);
        var values = file.Slice(table.ValuesAt);
        for (var i = 0; i < table.Count; i++)
        {
            var block = table.BlockAt(i);
            var state = Append(Crc32C.Start, validity.Slice(0, block.Validity.Bytes));
            state = Append(state, offsets.Slice(0, block.Offsets.Bytes));
            state = Append(state, values.Slice(0, block.Values.Bytes));
            MemoryMarshal.Write(encoded.AsSpan((HeaderWords + i) * sizeof(int)), Crc32C.Finish(state));

            // Cursors, because a compaction's file has many pieces, and slicing from the start would walk them all for each block.
            validity = validity.Slice(block.Validity.Bytes);
            offsets = offsets.Slice(table.IsVariable ? (block.EndRow - block.FirstRow) * sizeof(int) : 0);
            values = values.Slice(block.Values.Bytes);
            if (i % 128 == 127)
            {
                Thread.Yield(); // once per MiB, as in Crc32C.Of
            }
        }

        return encoded;
    }

    public long OffsetBytes(int rows) => IsVariable ? (rows + 1L) * sizeof(int) : 0;

    public Block BlockOf(int row)
    {
        var index = IsVariable ? EndRows.BinarySearch(row + 1) : row / FixedRows(RowBytes);
        return BlockAt(index < 0 ? ~index : index);
    }

    /// <summary>The size of a run of rows, to within a block.</summary>
    public long BytesBetween(int first, int last) => BlockOf(last).Values.Start - BlockOf(first).Values.Start + OffsetBytes(last - first);

    /// <summary>Marks the rows of every block that is damaged or cut off.</summary>
    public void MarkDamagedRows(ReadOnlySpan<byte> file, Span<bool> isDamaged)
    {
        for (var index = 0; index < Count; index++)
        {
            var block = BlockAt(index);
            if (block.Values.End > file.Length
                || ChecksumOf(block.Validity.In(file), block.Offsets.In(file), block.Values.In(file)) != block.Checksum)
            {
                isDamaged[block.FirstRow..block.EndRow].Fill(true);
            }
        }
    }

    private static uint ChecksumOf(ReadOnlySpan<byte> validity, ReadOnlySpan<byte> offsets, ReadOnlySpan<byte> values) =>
        Crc32C.Finish(Crc32C.Append(Crc32C.Append(Crc32C.Append(Crc32C.Start, validity), offsets), values));

    private Block BlockAt(int index)
    {
        var (first, from) = index == 0 ? (0, 0) : EndOf(index - 1);
        var (end, to) = EndOf(index);
        return new Block(
            first, end, (uint)Words[HeaderWords + index], new Extent(ValidityAt + first, HasNulls ? end - first : 0),
            new Extent(OffsetsAt + ((long)first * sizeof(int)), OffsetBytes(end - first)), new Extent(ValuesAt + from, to - from));
    }

    private (int Row, long Offset) EndOf(int index)
    {
        var row = IsVariable ? EndRows[index] : (int)Math.Min(_rows, (index + 1L) * FixedRows(RowBytes));
        return (row, IsVariable ? EndOffsets[index] : (long)row * RowBytes);
    }

    private bool Describes(long fileBytes) => Words.Length > HeaderWords && RowBytes >= 0 && Count > 0
        && (IsVariable ? IsAscending(EndRows, 1) && IsAscending(EndOffsets, 0) : Count == FixedCount(_rows, RowBytes))
        && EndOf(Count - 1) == (_rows, fileBytes - SealedFile.FooterBytes - ValuesAt);

    private static bool IsAscending(ReadOnlySpan<int> values, long stepMin)
    {
        for (var i = 0; i < values.Length; i++)
        {
            if (values[i] < (i == 0 ? 0 : values[i - 1]) + stepMin)
            {
                return false;
            }
        }

        return true;
    }

    private static int FixedRows(int rowBytes) => Math.Max(1, BlockBytes / rowBytes);

    private static int FixedCount(int rows, int rowBytes) => ((rows - 1) / FixedRows(rowBytes)) + 1;

    /// <summary>Splits variable-length rows into blocks. Returns space for the checksums, the end rows and the end offsets.</summary>
    private static int[] Split(ReadOnlySequence<byte> offsets, int rows)
    {
        var reader = new SequenceReader<byte>(offsets.Slice(sizeof(int)));
        var (endRows, endOffsets, start, filled) = (new List<int>(), new List<int>(), 0, 0);
        for (var row = 0; row < rows && reader.TryReadLittleEndian(out int end); row++)
        {
            var bytes = sizeof(int) + end - start;
            if (filled > 0 && filled + bytes > BlockBytes)
            {
                endRows.Add(row);
                endOffsets.Add(start);
                filled = 0;
            }

            (start, filled) = (end, filled + bytes);
        }

        return [.. new int[endRows.Count + 1], .. endRows, rows, .. endOffsets, start];
    }

    private static uint Append(uint state, ReadOnlySequence<byte> bytes)
    {
        foreach (var piece in bytes)
        {
            state = Crc32C.Append(state, piece.Span);
        }

        return state;
    }

    internal readonly record struct Block(int FirstRow, int EndRow, uint Checksum, Extent Validity, Extent Offsets, Extent Values)
    {
        public void Verify(string path, ReadOnlySpan<byte> validity, ReadOnlySpan<byte> offsets, ReadOnlySpan<byte> values)
        {
            var found = ChecksumOf(validity, offsets, values);
            if (found != Checksum)
            {
                throw MiniMilvusException.Corrupted(
                    $"{path}: expected checksum {Checksum:x8} for rows {FirstRow}-{EndRow - 1}, found {found:x8}");
            }
        }
    }

    internal readonly record struct Extent(long Start, long Bytes)
    {
        public long End => Start + Bytes;

        public ReadOnlySpan<byte> In(ReadOnlySpan<byte> file) => Bytes == 0 ? [] : file.Slice((int)Start, (int)Bytes);
    }
}
