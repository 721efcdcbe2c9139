using System.Runtime.InteropServices;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Core.Rows;

/// <summary>Packs variable-length values into native chunks, each sized for the remaining rows at the mean length so far.</summary>
internal sealed class PackedBlock(FieldId id, DataType type, int capacity, List<IDisposable> owned) : ColumnBlock(id, capacity)
{
    private readonly byte[] _offsets = new byte[sizeof(int) * (capacity + 1)];
    private (int Start, ReadOnlyMemory<byte> Bytes)[] _chunks = [(0, default)];
    private Memory<byte> _free;

    public override bool Accepts(Column? column) => column?.Type == type;

    public override Column Write(int at, Column from, int fromRow, int count)
    {
        var offsets = MemoryMarshal.Cast<byte, int>(_offsets.AsSpan());
        for (var row = at; row < at + count; row++)
        {
            var value = from.BytesAt(fromRow + row - at);
            offsets[row + 1] = checked(offsets[row] + value.Length);
            if (value.Length > _free.Length)
            {
                var expected = (long)offsets[row + 1] * (offsets.Length - row) / (row + 1);
                _free = FixedValues.Allocate<byte>(Math.Max(value.Length, (int)Math.Min(expected, SegmentRows.ChunkBytesMax)), owned);
                _chunks = [.. _chunks, (offsets[row], _free)];
            }

            value.CopyTo(_free);
            _free = _free[value.Length..];
        }

        var values = new PackedValues(_offsets.AsMemory(0, sizeof(int) * (at + count + 1)), _chunks);
        return from.Over(Field, values, WriteValid(at, from, fromRow, count));
    }
}
