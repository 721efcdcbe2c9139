using System.Buffers;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Segments;

/// <summary>
/// One column as a file (docs/formats/column.md): header of 96 bytes (magic "MMCOLUMN", format version, column bytes), the column as
/// <see cref="ColumnCodec"/> writes it, footer of 16 bytes with a masked CRC32C of everything before. The header's size makes vectors begin
/// at a multiple of 64 bytes, so that they are scanned where they are mapped. Version 1 had a header of 64 bytes and is still read. Only
/// narrow vectors are written in version 3.
/// </summary>
public static class ColumnFile
{
    public const int FormatVersion = 2;
    public const int HeaderBytes = 96;
    private const int NarrowVersion = 3;
    internal static ReadOnlySpan<byte> Magic => "MMCOLUMN"u8;

    public static ReadOnlyMemory<byte> Encode(Column column)
    {
        var expected = ColumnCodec.EncodedBytes(column);
        var file = new ArrayBufferWriter<byte>(SealedFile.TotalBytes(expected, HeaderBytes));
        SealedFile.Begin(file, Magic, VersionOf(column), column.Field.Value, expected, HeaderBytes);
        ColumnCodec.Encode(column, file);
        SealedFile.End(file);
        return file.WrittenMemory;
    }

    /// <summary>The same file, around the values of vectors, which are not copied and must stay unchanged as long as it is read.</summary>
    public static ReadOnlySequence<byte> Around(Column column) => column is FloatVectorColumn or NarrowVectorColumn
        ? Around(column, column.Count, column.Valid, [BytesOf(column)])
        : new ReadOnlySequence<byte>(Encode(column));

    /// <summary>The encoded values of dense vectors, in place.</summary>
    internal static ReadOnlyMemory<byte> BytesOf(Column vectors) =>
        vectors is NarrowVectorColumn narrow ? narrow.Values : ValueBytes.Of(((FloatVectorColumn)vectors).Values);

    /// <summary>The file of a column like the given one whose encoded values are the pieces, in order.</summary>
    internal static ReadOnlySequence<byte> Around(Column like, int rows, bool[]? valid, ReadOnlyMemory<byte>[] pieces)
    {
        var valueBytes = pieces.Sum(piece => (long)piece.Length);
        var content = ColumnCodec.HeaderBytes + (valid is null ? 0 : rows) + valueBytes;
        _ = SealedFile.TotalBytes(content, HeaderBytes);
        var start = new ArrayBufferWriter<byte>(HeaderBytes + ColumnCodec.HeaderBytes);
        SealedFile.Begin(start, Magic, VersionOf(like), like.Field.Value, content, HeaderBytes);
        ColumnCodec.EncodeHeader(like, rows, valid, valueBytes, start);
        return SealedFile.End(start.WrittenMemory, pieces);
    }

    /// <summary>Makes a view: the bytes must stay unchanged as long as the column lives. Throws Corrupted with the name.</summary>
    /// <param name="name">The object's key, for messages.</param>
    public static Column Decode(ReadOnlyMemory<byte> file, FieldId field, string name) => Decode(file, field, name, null);

    /// <param name="checksum">The CRC-32C of the whole file, if the caller has computed it.</param>
    internal static Column Decode(ReadOnlyMemory<byte> file, FieldId field, string name, uint? checksum)
    {
        var content = SealedFile.Open(file, Magic, NarrowVersion, field.Value, name, HeaderBytes, checksum);
        var column = SealedFile.Column(ref content, name);
        return column.Field == field && content.IsEmpty
            ? column
            : throw MiniMilvusException.Corrupted(
                $"{name}: expected field {field} alone, found field {column.Field} and {content.Length} trailing bytes");
    }

    private static int VersionOf(Column column) => column is NarrowVectorColumn ? NarrowVersion : FormatVersion;
}
