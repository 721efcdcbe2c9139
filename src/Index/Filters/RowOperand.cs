using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Index.Filters;

/// <summary>An operand bound to the columns of a batch.</summary>
internal abstract class RowOperand
{
    public abstract FilterValue At(int row);

    /// <param name="isSingle">Computes in single precision.</param>
    /// <param name="withArrays">Yields a JSON array as a value that can be compared.</param>
    public static RowOperand Bind(
        FilterOperand operand, in ColumnBatch batch, bool isSingle = false, bool withArrays = false) => operand switch
    {
        ConstantOperand o => new ConstantValue(isSingle ? RoundToFloat32(o.Value) : o.Value),
        FieldOperand o => ValueOf(o.Field, batch.Find(o.Field.Id)),
        JsonOperand o => batch.Find(o.Field.Id) is JsonColumn c
            ? new JsonValue(c, new JsonPath(o.Path), o.Field.IsArray ? FilterValue.Undefined : FilterValue.Missing, withArrays)
            : new ConstantValue(FilterValue.Null),
        ArrayLengthOperand o => batch.Find(o.Array.Field.Id) is JsonColumn c
            ? new ArrayLengthValue(c, new JsonPath(o.Array.Path))
            : new ConstantValue(FilterValue.Null),
        ArithmeticOperand o =>
            new ArithmeticValue(Bind(o.Left, batch, isSingle), o.Operator, Bind(o.Right, batch, isSingle), isSingle, batch.Stop),
        StringToDoubleOperand o => new StringToDoubleValue(Bind(o.Operand, batch)),
        IntervalOperand o => new IntervalValue(Bind(o.Operand, batch), o.Interval),
        _ => throw new NotSupportedException(operand.GetType().Name),
    };

    private static RowOperand ValueOf(FieldSchema field, Column? column)
    {
        if (column is not null && (column.Valid is null || field.DefaultValueJson is null)) return new ColumnValue(column);
        FilterValue missing = field.DefaultValueJson is null ? FilterValue.Null : ColumnTypes.Of(field).NewDefault(field, 1).ValueAt(0);
        return column is null ? new ConstantValue(missing) : new ColumnValueOrDefault(column, missing);
    }

    /// <summary>Rounds to the precision of a Float field: 0.1f is not 0.1.</summary>
    public static FilterValue RoundToFloat32(FilterValue value) => value.IsNumber ? FilterValue.Of((double)(float)value.Number) : value;

    private sealed class ConstantValue(FilterValue value) : RowOperand
    {
        public override FilterValue At(int row) => value;
    }

    private sealed class ColumnValue(Column column) : RowOperand
    {
        public override FilterValue At(int row) => column.ValueAt(row);
    }

    /// <param name="missing">The default value, for rows that predate the field.</param>
    private sealed class ColumnValueOrDefault(Column column, FilterValue missing) : RowOperand
    {
        public override FilterValue At(int row) => column.IsNull(row) ? missing : column.ValueAt(row);
    }

    /// <param name="absent">The value of a missing path. An out-of-range array element fails both == and !=, as in Milvus.</param>
    private sealed class JsonValue(JsonColumn column, JsonPath path, FilterValue absent, bool withArrays) : RowOperand
    {
        public override FilterValue At(int row)
        {
            if (column.IsNull(row)) return FilterValue.Null;
            FilterValue value = path.Read(column.Values.Span[row].Span, withArrays);
            return value.Kind == FilterValueKind.None ? absent : value;
        }
    }

    private sealed class ArrayLengthValue(JsonColumn column, JsonPath path) : RowOperand
    {
        private readonly List<FilterValue> _elements = [];

        public override FilterValue At(int row) =>
            column.IsNull(row) ? FilterValue.Null
            : path.TryReadArray(column.Values.Span[row].Span, _elements) ? FilterValue.Of((long)_elements.Count) : FilterValue.Of(0L);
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

    private sealed class ArithmeticValue(RowOperand left, ArithmeticOperator op, RowOperand right, bool isSingle, CancellationToken stop)
        : RowOperand
    {
        public override FilterValue At(int row)
        {
            stop.ThrowIfCancellationRequested();
            FilterValue value = ArithmeticOperand.Compute(left.At(row), op, right.At(row));
            return isSingle ? RoundToFloat32(value) : value;
        }
    }
}
