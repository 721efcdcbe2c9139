using System.Buffers;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Core.Rows;

/// <summary>
/// Float16, bfloat16 or int8 vectors in their own width, row after row. A row without a vector has zeros. Rows that were written before
/// cluster version 2 are in a <see cref="FloatVectorColumn"/> instead, so one field, and one growing segment, can have both kinds.
/// </summary>
public sealed class NarrowVectorColumn(FieldId field, DataType type, int dim, ReadOnlyMemory<byte> values, bool[]? valid = null)
    : ValueColumn<byte>(field, type, dim * VectorElements.BytesOf(type), values, valid)
{
    public int Dim { get; } = dim;

    public override long Bytes => Unverified.Length;

    public override FilterValueKind FilterKind => FilterValueKind.None;

    internal override int EncodedDim => Dim;

    internal override long ValueBytes => Unverified.Length;

    public override byte Filler => 0;

    /// <summary>Converts floats that were widened from <paramref name="type"/>. Throws Internal if that would change a value.</summary>
    public static NarrowVectorColumn Of(FloatVectorColumn floats, DataType type)
    {
        var values = GC.AllocateUninitializedArray<byte>(floats.Values.Length * VectorElements.BytesOf(type));
        return VectorElements.TryNarrow(floats.Values.Span, type, values)
            ? new NarrowVectorColumn(floats.Field, type, floats.Dim, values, floats.Valid)
            : throw MiniMilvusException.Internal($"field {floats.Field}: expected values of type {type}, found other floats");
    }

    public ReadOnlySpan<byte> Row(int row) => RowsAt(row, 1);

    /// <summary>Fills <paramref name="to"/> with the floats of the rows from <paramref name="firstRow"/> on.</summary>
    public void Widen(int firstRow, Span<float> to) => VectorElements.Widen(RowsAt(firstRow, (to.Length + Dim - 1) / Dim), Type, to);

    public FloatVectorColumn ToFloats()
    {
        var floats = GC.AllocateUninitializedArray<float>(Count * Dim);
        Widen(0, floats);
        return new FloatVectorColumn(Field, Dim, floats, Valid);
    }

    public override void Check(CollectionSchema schema, FieldSchema field, ValueLimits limits) => ToFloats().Check(schema, field, limits);

    internal override void Encode(IBufferWriter<byte> to) => to.Write(Values.Span);

    internal override Column Decode(FieldId field, int dim, ReadOnlyMemory<byte> values, int count, bool[]? valid) =>
        dim is > 0 and <= int.MaxValue / 2
            ? new NarrowVectorColumn(
                field, Type, dim, FixedValues.Decode<byte>(field, values, (long)count * dim * VectorElements.BytesOf(Type)), valid)
            : throw MiniMilvusException.Corrupted($"column {field}: expected a dim of 1 to {int.MaxValue / 2}, found {dim}");

    private protected override Memory<byte> Allocate(int length, List<IDisposable> chunks) => FixedValues.Allocate<byte>(length, chunks);

    private protected override long ValueBytesAt(int row) => Width;

    private protected override string Text(int row) => FormattableString.Invariant($"a vector of {Dim}");

    private protected override Column New(FieldId field, int width, ReadOnlyMemory<byte> values, bool[]? valid) =>
        new NarrowVectorColumn(field, Type, width / VectorElements.BytesOf(Type), values, valid);

    private protected override bool AreSame(ReadOnlySpan<byte> values, ReadOnlySpan<byte> others) => values.SequenceEqual(others);

    private protected override byte Parse(string json) => throw MiniMilvusException.Internal("a default value for a vector");

    private protected override int WidthOf(FieldSchema field) => field.Dim * VectorElements.BytesOf(Type);
}
