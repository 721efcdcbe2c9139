using System.Buffers;
using System.Runtime.InteropServices;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Core.Rows;

/// <summary>Values of any length, as bytes: rows + 1 offsets, then the bytes.</summary>
public abstract class BytesColumn(FieldId field, DataType type, ReadOnlyMemory<ReadOnlyMemory<byte>> values, bool[]? valid)
    : ValueColumn<ReadOnlyMemory<byte>>(field, type, 1, values, valid)
{
    public override long Bytes => ValueBytes;

    internal override long ValueBytes => Packed?.Bytes ?? (sizeof(int) + Enumerable.Range(0, Count).Sum(ValueBytesAt));

    internal sealed override ReadOnlyMemory<byte> At(int row) => Packed?[row] ?? base.At(row);

    internal sealed override ReadOnlyMemory<byte> BytesAt(int row) => At(row);

    internal override void Encode(IBufferWriter<byte> to) => Pack().Packed!.Encode(to);

    internal override Column Decode(FieldId field, int dim, ReadOnlyMemory<byte> values, int count, bool[]? valid) =>
        Over(field, PackedValues.Decode(field, values, count), valid);

    private protected override ReadOnlyMemory<byte> Detach(ReadOnlyMemory<byte> value) =>
        !value.IsEmpty && MemoryMarshal.TryGetArray(value, out _) ? value : value.ToArray();

    private protected override long ValueBytesAt(int row) => sizeof(int) + At(row).Length;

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
