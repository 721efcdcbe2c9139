using System.Buffers;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Core.Rows;

/// <summary>
/// FloatVector: <c>Count × Dim</c> floats, row after row; may be a view over a log message's payload. A row without a vector has zeros.
/// </summary>
public sealed class FloatVectorColumn(FieldId field, int dim, ReadOnlyMemory<float> values, bool[]? valid = null)
    : ValueColumn<float>(field, DataType.FloatVector, dim, values, valid)
{
    public int Dim => Width;

    public override long Bytes => 4L * Unverified.Length;

    public override FilterValueKind FilterKind => FilterValueKind.None;

    internal override int EncodedDim => Dim;

    internal override long ValueBytes => 4L * Unverified.Length;

    public override float Filler => 0;

    public ReadOnlySpan<float> Row(int row) => RowsAt(row, 1);

    public override void Check(CollectionSchema schema, FieldSchema field, ValueLimits limits)
    {
        if (FiniteNumbers.IndexOfOther(Values.Span) is >= 0 and var bad)
        {
            throw MiniMilvusException.Invalid(
                $"field '{field.Name}', row {bad / Dim}: expected finite numbers, found {Values.Span[bad]} at element {bad % Dim}");
        }
    }

    internal override void Encode(IBufferWriter<byte> to) => FixedValues.Encode(Values.Span, to);

    internal override Column Decode(FieldId field, int dim, ReadOnlyMemory<byte> values, int count, bool[]? valid) => dim > 0
        ? new FloatVectorColumn(field, dim, FixedValues.Decode<float>(field, values, (long)count * dim), valid)
        : throw MiniMilvusException.Corrupted($"column {field}: expected a dim of at least 1, found {dim}");

    private protected override Memory<float> Allocate(int length, List<IDisposable> chunks) => FixedValues.Allocate<float>(length, chunks);

    private protected override long ValueBytesAt(int row) => 4L * Dim;

    private protected override string Text(int row) => FormattableString.Invariant($"a vector of {Dim}");

    private protected override Column New(FieldId field, int width, ReadOnlyMemory<float> values, bool[]? valid) =>
        new FloatVectorColumn(field, width, values, valid);

    private protected override bool AreSame(ReadOnlySpan<float> values, ReadOnlySpan<float> others) => FixedValues.AreSame(values, others);

    private protected override float Parse(string json) => throw MiniMilvusException.Internal("a default value for a vector");

    private protected override int WidthOf(FieldSchema field) => field.Dim;
}
