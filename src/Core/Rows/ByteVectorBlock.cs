using System.Runtime.InteropServices;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Core.Rows;

/// <summary>Packs sparse or binary vectors into native chunks, each sized for the remaining rows at the mean length so far.</summary>
internal sealed class ByteVectorBlock(FieldId id, DataType type, int capacity, List<IDisposable> chunks) : ColumnBlock(id, capacity)
{
    private readonly ReadOnlyMemory<byte>[] _rows = new ReadOnlyMemory<byte>[capacity];
    private Memory<byte> _free;
    private long _bytes;

    public static ReadOnlyMemory<byte> OnHeap(ReadOnlyMemory<byte> vector) =>
        !vector.IsEmpty && MemoryMarshal.TryGetArray(vector, out _) ? vector : vector.ToArray();

    public override bool Accepts(Column? column) => column is BytesColumn && column.Type == type;

    public override Column Write(int at, Column from, int fromRow, int count)
    {
        var row = at;
        foreach (var vector in ((BytesColumn)from).Values.Span.Slice(fromRow, count))
        {
            _bytes += vector.Length;
            if (vector.Length > _free.Length)
            {
                var expected = (int)Math.Min(_bytes * (_rows.Length - row) / (row + 1), SegmentRows.ChunkBytesMax);
                _free = FixedValues.Allocate<byte>(Math.Max(vector.Length, expected), chunks);
            }

            vector.CopyTo(_free);
            _rows[row++] = _free[..vector.Length];
            _free = _free[vector.Length..];
        }

        var (rows, valid) = (_rows.AsMemory(0, row), WriteValid(at, from, fromRow, count));
        return type == DataType.BinaryVector ? new BinaryVectorColumn(Field, rows, valid) : new SparseVectorColumn(Field, rows, valid);
    }
}
