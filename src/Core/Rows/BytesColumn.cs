using System.Buffers;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Core.Rows;

/// <summary>Values of any length, as bytes: rows + 1 offsets, then the bytes.</summary>
public abstract class BytesColumn(FieldId field, DataType type, ReadOnlyMemory<ReadOnlyMemory<byte>> values, bool[]? valid)
    : ValueColumn<ReadOnlyMemory<byte>>(field, type, 1, values, valid)
{
    public override long Bytes => Length + (24L * Count);

    internal override long ValueBytes => Length + VariableValues.OffsetBytes(Count);

    private long Length => LengthOf(Values.Span);

    private static long LengthOf(ReadOnlySpan<ReadOnlyMemory<byte>> values)
    {
        long sum = 0;
        foreach (var value in values)
        {
            sum += value.Length;
        }

        return sum;
    }

    internal override void Encode(IBufferWriter<byte> to)
    {
        var values = Values.Span;
        var offsets = new int[values.Length + 1];
        for (var row = 0; row < values.Length; row++)
        {
            offsets[row + 1] = offsets[row] + values[row].Length;
        }

        FixedValues.Encode<int>(offsets, to);
        foreach (var value in values)
        {
            to.Write(value.Span);
        }
    }

    internal override Column Decode(FieldId field, int dim, ReadOnlyMemory<byte> values, int count, bool[]? valid)
    {
        var offsets = VariableValues.DecodeOffsets(field, values.Span, count);
        var rows = new ReadOnlyMemory<byte>[count];
        var data = values[(int)VariableValues.OffsetBytes(count)..];
        for (var row = 0; row < count; row++)
        {
            rows[row] = data[offsets[row]..offsets[row + 1]];
        }

        return New(field, 1, rows, valid);
    }

    private protected override void Copy(ReadOnlySpan<ReadOnlyMemory<byte>> from, Span<ReadOnlyMemory<byte>> to)
    {
        Memory<byte> free = new byte[LengthOf(from)];
        for (var row = 0; row < from.Length; row++)
        {
            from[row].CopyTo(free);
            to[row] = free[..from[row].Length];
            free = free[from[row].Length..];
        }
    }

    private protected override long ValueBytesAt(int row) => sizeof(int) + Values.Span[row].Length;

    private protected override bool AreSame(ReadOnlySpan<ReadOnlyMemory<byte>> values, ReadOnlySpan<ReadOnlyMemory<byte>> others)
    {
        for (var i = 0; i < values.Length; i++)
        {
            if (!values[i].Span.SequenceEqual(others[i].Span))
            {
                return false;
            }
        }

        return true;
    }
}
