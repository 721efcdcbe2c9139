using System.Runtime.InteropServices;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Core.Rows;

/// <summary>SparseFloatVector: the elements that are not zero, as <see cref="SparseVector"/> reads them.</summary>
public sealed class SparseVectorColumn(FieldId field, ReadOnlyMemory<ReadOnlyMemory<byte>> values, bool[]? valid = null)
    : BytesColumn(field, DataType.SparseFloatVector, values, valid)
{
    public override FilterValueKind FilterKind => FilterValueKind.None;

    public override ReadOnlyMemory<byte> Filler => default;

    public override void Check(CollectionSchema schema, FieldSchema field, ValueLimits limits)
    {
        for (var row = 0; row < Count; row++)
        {
            if (!IsNull(row) && SparseVector.Fault(Values.Span[row].Span) is { } fault)
            {
                throw MiniMilvusException.Invalid($"field '{field.Name}', row {row}: {fault}");
            }
        }
    }

    internal override ColumnBlock NewBlock(int rows, List<IDisposable> chunks) => new Block(Field, rows, chunks);

    private protected override ReadOnlyMemory<byte> Detach(ReadOnlyMemory<byte> value) =>
        !value.IsEmpty && MemoryMarshal.TryGetArray(value, out _) ? value : value.ToArray();

    private protected override string Text(int row) =>
        FormattableString.Invariant($"a sparse vector of {SparseVector.CountOf(Values.Span[row].Span)}");

    private protected override Column New(FieldId field, int width, ReadOnlyMemory<ReadOnlyMemory<byte>> values, bool[]? valid) =>
        new SparseVectorColumn(field, values, valid);

    private protected override ReadOnlyMemory<byte> Parse(string json) =>
        throw MiniMilvusException.Internal("a default value for a vector");

    /// <summary>Packs the vectors into native chunks, each sized for the block's remaining rows at the mean length so far.</summary>
    private sealed class Block(FieldId id, int capacity, List<IDisposable> chunks) : ColumnBlock(id, capacity)
    {
        private readonly ReadOnlyMemory<byte>[] _rows = new ReadOnlyMemory<byte>[capacity];
        private Memory<byte> _free;
        private long _bytes;

        public override bool Accepts(Column? column) => column is SparseVectorColumn;

        public override Column Write(int at, Column from, int fromRow, int count)
        {
            var row = at;
            foreach (var vector in ((SparseVectorColumn)from).Values.Span.Slice(fromRow, count))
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

            return new SparseVectorColumn(Field, _rows.AsMemory(0, row), WriteValid(at, from, fromRow, count));
        }
    }
}
