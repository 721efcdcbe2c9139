using System.Buffers;
using System.Text;
using System.Text.Json;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Core.Rows;

/// <summary>VarChar.</summary>
public sealed class StringColumn(FieldId field, ReadOnlyMemory<string> values, bool[]? valid = null)
    : ValueColumn<string>(field, DataType.VarChar, 1, values, valid)
{
    public override long Bytes => ValueBytes;

    public override FilterValueKind FilterKind => FilterValueKind.Text;

    internal override long ValueBytes => Packed?.Bytes ?? (sizeof(int) + Enumerable.Range(0, Count).Sum(ValueBytesAt));

    public override string Filler => "";

    public override FilterValue ValueAt(int row) => IsNull(row) ? FilterValue.Null : FilterValue.Of(At(row));

    public override void Check(CollectionSchema schema, FieldSchema field, ValueLimits limits)
    {
        if (field.WireType == DataType.Geometry)
        {
            return; // Its own limit was checked when the WKT was parsed.
        }

        var max = field.MaxLength > 0 ? field.MaxLength : limits.TextBytesMax;
        var texts = Values.Span;
        for (var row = 0; row < texts.Length; row++)
        {
            var text = texts[row];
            // A UTF-16 unit is at most three bytes of UTF-8: most texts need no count.
            if (text.Length * 3L > max && Encoding.UTF8.GetByteCount(text) is var bytes && bytes > max)
            {
                throw MiniMilvusException.Invalid(
                    $"field '{field.Name}', row {row}: expected at most {max} bytes (max_length), found {bytes}");
            }
        }
    }

    internal override string At(int row) => Packed is { } packed ? Encoding.UTF8.GetString(packed[row].Span) : base.At(row);

    internal override ReadOnlyMemory<byte> BytesAt(int row) => Packed?[row] ?? Encoding.UTF8.GetBytes(At(row));

    internal override Column Pack() => Packed is not null ? this : Over(
        Field, PackedValues.Of(Count, row => Encoding.UTF8.GetByteCount(At(row)), (to, row) => Encoding.UTF8.GetBytes(At(row), to)), Valid);

    internal override void Encode(IBufferWriter<byte> to) => Pack().Packed!.Encode(to);

    internal override Column Decode(FieldId field, int dim, ReadOnlyMemory<byte> values, int count, bool[]? valid) =>
        Over(field, PackedValues.Decode(field, values, count), valid);

    private protected override long ValueBytesAt(int row) => sizeof(int) + (Packed?[row].Length ?? Encoding.UTF8.GetByteCount(At(row)));

    private protected override string Text(int row) => $"'{At(row)}'";

    private protected override Column New(FieldId field, int width, ReadOnlyMemory<string> values, bool[]? valid) =>
        new StringColumn(field, values, valid);

    private protected override bool AreSame(ReadOnlySpan<string> values, ReadOnlySpan<string> others) => values.SequenceEqual(others);

    private protected override string Parse(string json)
    {
        using var document = JsonDocument.Parse(json);
        return document.RootElement.GetString() ?? "";
    }
}
