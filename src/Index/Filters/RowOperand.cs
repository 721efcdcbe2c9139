using System.Text;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Values;

namespace MiniMilvus.Index.Filters;

/// <summary>An operand bound to the columns of a batch.</summary>
internal abstract class RowOperand
{
    public abstract FilterValue At(int row);

    /// <summary>Returns the content of a string only as bytes, which saves decoding it.</summary>
    public virtual FilterValue At(int row, out ReadOnlySpan<byte> utf8)
    {
        FilterValue value = At(row);
        utf8 = value.Kind == FilterValueKind.Text ? Encoding.UTF8.GetBytes(value.Text) : [];
        return value;
    }

    /// <param name="isFloat32">Whether to round constants and arithmetic results to 32-bit floats.</param>
    /// <param name="withArrays">Whether to read the content of JSON arrays, which is needed to compare them with an array constant.</param>
    public static RowOperand Bind(
        FilterOperand operand, in ColumnBatch batch, bool isFloat32 = false, bool withArrays = false) => operand switch
    {
        ConstantOperand o => new ConstantValue(isFloat32 ? RoundToFloat32(o.Value) : o.Value),
        FieldOperand or JsonOperand when batch.Dictionary is { } values => new DictionaryValue(values),
        ArrayLengthOperand when batch.Dictionary is { } lengths => new DictionaryLength(lengths),
        FieldOperand o => BindField(o.Field, batch.Find(o.Field.Id)),
        JsonOperand o => batch.Find(o.Field.Id) is JsonColumn c
            ? new JsonValue(c, new JsonPath(o.Path), o.Field.IsArray ? FilterValue.Undefined : FilterValue.Missing, withArrays)
            : new ConstantValue(FilterValue.Null),
        ArrayLengthOperand o => batch.Find(o.Array.Field.Id) is JsonColumn c
            ? new ArrayLengthValue(c, new JsonPath(o.Array.Path))
            : new ConstantValue(FilterValue.Null),
        ArithmeticOperand o =>
            new ArithmeticValue(Bind(o.Left, batch, isFloat32), o.Operator, Bind(o.Right, batch, isFloat32), isFloat32, batch.Stop),
        StringToDoubleOperand o => new StringToDoubleValue(Bind(o.Operand, batch)),
        IntervalOperand o => new IntervalValue(Bind(o.Operand, batch), o.Interval),
        _ => throw new NotSupportedException(operand.GetType().Name),
    };

    private static RowOperand BindField(FieldSchema field, Column? column)
    {
        if (column is not null && (column.Valid is null || field.DefaultValueJson is null)) return new ColumnValue(column);
        FilterValue fallback = field.DefaultValueJson is null ? FilterValue.Null : ColumnTypes.Of(field).NewDefault(field, 1).ValueAt(0);
        return column is null ? new ConstantValue(fallback) : new ColumnValueOrDefault(column, fallback);
    }

    /// <summary>Rounds a number to the precision of a Float field. Otherwise, the constant 0.1 would not equal a stored 0.1f.</summary>
    public static FilterValue RoundToFloat32(FilterValue value) => value.IsNumber ? FilterValue.Of((double)(float)value.Number) : value;

    private sealed class ConstantValue(FilterValue value) : RowOperand
    {
        public override FilterValue At(int row) => value;
    }

    private sealed class DictionaryValue(ValueDictionary values) : RowOperand
    {
        public override FilterValue At(int row) => values[row];

        public override FilterValue At(int row, out ReadOnlySpan<byte> utf8) => values.At(row, out utf8);
    }

    private sealed class DictionaryLength(ValueDictionary lengths) : RowOperand
    {
        public override FilterValue At(int row) =>
            lengths[row] is { Kind: not FilterValueKind.Missing } length ? length : FilterValue.Of(0L);
    }

    private sealed class ColumnValue(Column column) : RowOperand
    {
        public override FilterValue At(int row) => column.ValueAt(row);
    }

    /// <param name="fallback">The default value, for rows that predate the field.</param>
    private sealed class ColumnValueOrDefault(Column column, FilterValue fallback) : RowOperand
    {
        public override FilterValue At(int row) => column.IsNull(row) ? fallback : column.ValueAt(row);
    }

    /// <param name="missingValue">
    /// The result if the path does not exist. For an Array field it is Undefined, so that an out-of-range element satisfies neither == nor
    /// !=, as in Milvus.
    /// </param>
    private sealed class JsonValue(JsonColumn column, JsonPath path, FilterValue missingValue, bool withArrays) : RowOperand
    {
        public override FilterValue At(int row)
        {
            if (column.IsNull(row)) return FilterValue.Null;
            FilterValue value = path.Read(column.At(row).Span, withArrays);
            return value.Kind == FilterValueKind.None ? missingValue : value;
        }

        public override FilterValue At(int row, out ReadOnlySpan<byte> utf8)
        {
            utf8 = default;
            if (column.IsNull(row)) return FilterValue.Null;
            FilterValue value = path.Read(column.At(row).Span, out utf8);
            return value.Kind == FilterValueKind.None ? missingValue : value;
        }
    }

    private sealed class ArrayLengthValue(JsonColumn column, JsonPath path) : RowOperand
    {
        public override FilterValue At(int row) =>
            column.IsNull(row) ? FilterValue.Null : FilterValue.Of(path.LengthOf(column.At(row).Span) ?? 0);
    }

    private sealed class StringToDoubleValue(RowOperand json) : RowOperand
    {
        public override FilterValue At(int row) => StringToDoubleOperand.Convert(json.At(row));
    }

    private sealed class IntervalValue(RowOperand time, Interval interval) : RowOperand
    {
        public override FilterValue At(int row) =>
            time.At(row) is { Kind: FilterValueKind.Int } value ? FilterValue.Of(interval.AddTo(value.Int)) : FilterValue.Null;
    }

    private sealed class ArithmeticValue(RowOperand left, ArithmeticOperator op, RowOperand right, bool isFloat32, CancellationToken stop)
        : RowOperand
    {
        public override FilterValue At(int row)
        {
            stop.ThrowIfCancellationRequested();
            FilterValue value = ArithmeticOperand.Compute(left.At(row), op, right.At(row));
            return isFloat32 ? RoundToFloat32(value) : value;
        }
    }
}
