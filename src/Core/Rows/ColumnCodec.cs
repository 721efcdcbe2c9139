using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.InteropServices;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Core.Rows;

/// <summary>
/// A column as bytes, little-endian; the same layout in log messages and in segment files (docs/formats/column.md). Header, 32 bytes: field
/// i64, type i32, rows i32, dim i32, flags i32 (1 = has nulls), value bytes i64; then one validity byte a row when flagged; then the
/// values, as their type encodes them. Decoding makes views: the bytes must stay unchanged as long as the column lives.
/// </summary>
public static class ColumnCodec
{
    public const int HeaderBytes = 32;
    private const int HasNulls = 1;

    public static void Encode(Column column, IBufferWriter<byte> to)
    {
        EncodeHeader(column, to);
        column.Encode(to);
    }

    /// <summary>What stands before the values.</summary>
    public static void EncodeHeader(Column column, IBufferWriter<byte> to) =>
        EncodeHeader(column, column.Count, column.Valid, column.ValueBytes, to);

    /// <summary>The header for other rows of the same field.</summary>
    public static void EncodeHeader(Column column, int rows, bool[]? valid, long valueBytes, IBufferWriter<byte> to)
    {
        var head = to.GetSpan(HeaderBytes)[..HeaderBytes];
        BinaryPrimitives.WriteInt64LittleEndian(head, column.Field.Value);
        BinaryPrimitives.WriteInt32LittleEndian(head[8..], (int)column.Type);
        BinaryPrimitives.WriteInt32LittleEndian(head[12..], rows);
        BinaryPrimitives.WriteInt32LittleEndian(head[16..], column.EncodedDim);
        BinaryPrimitives.WriteInt32LittleEndian(head[20..], valid is null ? 0 : HasNulls);
        BinaryPrimitives.WriteInt64LittleEndian(head[24..], valueBytes);
        to.Advance(HeaderBytes);
        if (valid is not null)
        {
            to.Write(MemoryMarshal.AsBytes(valid.AsSpan(0, rows)));
        }
    }

    public static long EncodedBytes(Column column) => HeaderBytes + (column.Valid is null ? 0 : column.Count) + column.ValueBytes;

    /// <summary>Reads one column and moves <paramref name="bytes"/> past it. Throws Corrupted when the bytes are not a column.</summary>
    public static Column Decode(ref ReadOnlyMemory<byte> bytes)
    {
        if (bytes.Length < HeaderBytes)
        {
            throw MiniMilvusException.Corrupted($"column: expected a header of {HeaderBytes} bytes, found {bytes.Length}");
        }

        var head = bytes.Span;
        var field = new FieldId(BinaryPrimitives.ReadInt64LittleEndian(head));
        var type = (DataType)BinaryPrimitives.ReadInt32LittleEndian(head[8..]);
        var count = BinaryPrimitives.ReadInt32LittleEndian(head[12..]);
        var dim = BinaryPrimitives.ReadInt32LittleEndian(head[16..]);
        var flags = BinaryPrimitives.ReadInt32LittleEndian(head[20..]);
        var length = BinaryPrimitives.ReadInt64LittleEndian(head[24..]);
        var validBytes = (flags & HasNulls) != 0 ? count : 0;
        if ((flags & ~HasNulls) != 0)
        {
            throw MiniMilvusException.Corrupted($"column {field}: expected flags 0 or {HasNulls}, found {flags}");
        }

        if (count < 0 || length < 0 || length > bytes.Length - HeaderBytes - (long)validBytes)
        {
            throw MiniMilvusException.Corrupted(
                $"column {field}: {count} rows and {length} value bytes do not fit in {bytes.Length} bytes");
        }

        bool[]? valid = null;
        if (validBytes > 0)
        {
            valid = new bool[count];
            var flagsSpan = head.Slice(HeaderBytes, count);
            for (var i = 0; i < count; i++)
            {
                valid[i] = flagsSpan[i] != 0;
            }
        }

        var values = bytes.Slice(HeaderBytes + validBytes, (int)length);
        bytes = bytes[(HeaderBytes + validBytes + (int)length)..];
        var empty = VectorElements.IsNarrow(type) ? new NarrowVectorColumn(field, type, 1, default) : ColumnTypes.Find(type);
        return empty is { } known
            ? known.Decode(field, dim, values, count, valid)
            : throw MiniMilvusException.Corrupted($"column {field}: unknown type {(int)type} with dim {dim}");
    }
}
