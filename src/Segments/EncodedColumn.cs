using System.Buffers;
using System.Runtime.InteropServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Segments;

/// <summary>A column file that is ready for upload. It references values in place, so they must stay valid until it is written.</summary>
public sealed record EncodedColumn(FieldId Field, DataType Type, int Rows, ReadOnlySequence<byte> File)
{
    /// <summary>Encodes one column.</summary>
    public static EncodedColumn Of(Column column) => new(column.Field, column.Type, column.Count, ColumnFile.Around(column));

    /// <summary>Encodes the concatenation of columns of one field.</summary>
    public static EncodedColumn Concat(IReadOnlyList<Column> parts) => IsGathered(parts[0])
        ? Gather([.. parts.Select(part => new RowRange(part, 0, part.Count))])
        : Of(parts.Count == 1 ? parts[0] : Columns.Concat(parts));

    /// <summary>Whether <see cref="Gather"/> accepts the column.</summary>
    public static bool IsGathered(Column column) => column is FloatVectorColumn or NarrowVectorColumn or { IsVariable: true };

    /// <summary>Encodes ranges of vectors or variable-length values in place. The file equals that of the concatenated rows.</summary>
    public static EncodedColumn Gather(IReadOnlyList<RowRange> ranges)
    {
        // Floats from before cluster version 2 are narrowed if any part is narrow.
        var first = ranges.Select(range => range.Column).OfType<NarrowVectorColumn>().FirstOrDefault() ?? ranges[0].Column;
        var rows = ranges.Sum(range => range.Count);
        var valid = ranges.Any(range => range.Column.Valid is not null) ? new bool[rows] : null;
        for (int i = 0, row = 0; valid is not null && i < ranges.Count; i++)
        {
            for (var j = 0; j < ranges[i].Count; j++)
            {
                valid[row++] = !ranges[i].Column.IsNull(ranges[i].First + j);
            }
        }

        var pieces = first.IsVariable ? VariablePieces(ranges, rows) : VectorPieces(ranges, first);
        return new EncodedColumn(first.Field, first.Type, rows, ColumnFile.Around(first, rows, valid, pieces));
    }

    private static ReadOnlyMemory<byte>[] VariablePieces(IReadOnlyList<RowRange> ranges, int rows)
    {
        var (header, row) = (new byte[sizeof(int) * (rows + 1)], 0);
        var offsets = MemoryMarshal.Cast<byte, int>(header.AsSpan());
        var packed = ranges.Select(range => range.Column).Distinct().ToDictionary(column => column, column => column.Pack().Packed!);
        List<ReadOnlyMemory<byte>> pieces = [header];
        foreach (var (column, first, count) in ranges)
        {
            var from = packed[column].Offsets[first..];
            for (var i = 0; i < count; i++, row++)
            {
                offsets[row + 1] = offsets[row] + from[i + 1] - from[i];
            }

            pieces.AddRange(packed[column].PiecesOf(first, count));
        }

        return [.. pieces];
    }

    private static ReadOnlyMemory<byte>[] VectorPieces(IReadOnlyList<RowRange> ranges, Column first)
    {
        var pieces = new ReadOnlyMemory<byte>[ranges.Count];
        var bytesOf = new Dictionary<Column, ReadOnlyMemory<byte>>();
        var rowBytes = DimOf(first) * VectorElements.BytesOf(first.Type);
        for (var i = 0; i < ranges.Count; i++)
        {
            var (column, from, count) = ranges[i];
            if (!bytesOf.TryGetValue(column, out var bytes))
            {
                var part = first is NarrowVectorColumn && column is FloatVectorColumn old ? NarrowVectorColumn.Of(old, first.Type) : column;
                bytesOf[column] = bytes = part.Type == first.Type && DimOf(part) == DimOf(first)
                    ? ColumnFile.BytesOf(part)
                    : throw MiniMilvusException.Internal($"field {first.Field}: expected {DimOf(first)}-dimensional vectors in every part");
            }

            pieces[i] = bytes.Slice(from * rowBytes, count * rowBytes);
        }

        return pieces;
    }

    private static int DimOf(Column vectors) => vectors is NarrowVectorColumn narrow ? narrow.Dim : ((FloatVectorColumn)vectors).Dim;
}
