using System.Collections.Immutable;
using System.Globalization;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Core.Expressions;

/// <summary>Timestamps, geometries and arrays. In the finished tree, a timestamp constant is an integer: microseconds in UTC.</summary>
internal sealed partial class FilterBinder
{
    /// <summary>About 36,000 years. Adding an interval to a smaller value cannot overflow.</summary>
    private const long MicrosecondsMax = 1L << 60;

    /// <summary><c>ISO '…'</c></summary>
    public FilterNode Timestamp(FilterNode text) =>
        Constant(text.Position, FilterValue.OfTimestamp(Literal(text.Position, l => l.ParseTimestamp(AsText(text, "a timestamp")))));

    /// <summary><c>left + INTERVAL '…'</c></summary>
    public FilterNode AddInterval(FilterNode left, bool isSubtracted, FilterNode text)
    {
        var interval = Interval.Parse(AsText(text, "an interval")) ?? throw lexer.Error(
            text.Position, $"expected an ISO 8601 duration of at most {Interval.YearsMax} years, such as P1Y2M3DT4H5M6S", "another string");
        interval = isSubtracted ? interval.Negated() : interval;
        return left.Operand switch
        {
            FieldOperand { Kind: FilterValueKind.Timestamp } field =>
                new FilterNode(left.Position, null, new IntervalOperand(field, interval)),
            ConstantOperand { Kind: FilterValueKind.Timestamp, Value.Int: > -MicrosecondsMax and < MicrosecondsMax and var time } =>
                Constant(left.Position, FilterValue.OfTimestamp(interval.AddTo(time))),
            _ => throw lexer.Error(left.Position, "expected a Timestamptz field or an ISO literal before INTERVAL", Describe(left)),
        };
    }

    public FilterExpression Spatial(FilterToken function, SpatialPredicate predicate, List<FilterNode> arguments)
    {
        CheckArguments(function, arguments, SpatialFilter.ArgumentsOf(predicate));
        if (arguments[0].Operand is not FieldOperand { Field.WireType: DataType.Geometry } field)
        {
            throw lexer.Error(arguments[0].Position, "expected a Geometry field", Describe(arguments[0]));
        }

        if (predicate == SpatialPredicate.IsValid)
        {
            return new SpatialFilter(field, predicate);
        }

        var text = AsText(arguments[1], "a geometry in WKT");
        var shape = Literal(arguments[1].Position, l => l.NormalizeGeometry(text));
        if (predicate != SpatialPredicate.DWithin)
        {
            return new SpatialFilter(field, predicate, shape);
        }

        if (!shape.StartsWith("POINT", StringComparison.Ordinal) || !shape.EndsWith(')'))
        {
            throw lexer.Error(arguments[1].Position, "expected a point", "another geometry");
        }

        return AsConstant(arguments[2]) is { IsNumber: true, Number: >= 0 and var meters }
            ? new SpatialFilter(field, predicate, shape, meters)
            : throw lexer.Error(arguments[2].Position, "expected a distance of at least 0 meters", Describe(arguments[2]));
    }

    private FilterExpression CompareTimestamps(FilterNode left, CompareOperator op, FilterNode right) =>
        (AsTimestamp(left), AsTimestamp(right)) switch
        {
            (ConstantOperand a, ConstantOperand b) => new ConstantFilter(FilterValue.Holds(a.Value, op, b.Value)),
            // An interval of fixed length moves to the constant, so that an index on the field can be used.
            (IntervalOperand { Interval.Months: 0 } a, ConstantOperand b) => new CompareFilter(a.Operand, op, Subtract(b, a.Interval)),
            (ConstantOperand a, IntervalOperand { Interval.Months: 0 } b) => new CompareFilter(Subtract(a, b.Interval), op, b.Operand),
            var (a, b) => new CompareFilter(a, op, b),
        };

    private static ConstantOperand Subtract(ConstantOperand time, Interval interval) =>
        new(FilterValue.Of(interval.Negated().AddTo(time.Value.Int)));

    private FilterOperand AsTimestamp(FilterNode node) => node.Operand switch
    {
        ConstantOperand constant => new ConstantOperand(ToMicroseconds(constant.Value, node.Position)),
        { Kind: FilterValueKind.Timestamp } operand => operand,
        _ => throw lexer.Error(node.Position, "expected a Timestamptz field or a timestamp literal", Describe(node)),
    };

    /// <summary>A client's integer is rejected, because its unit is unknown.</summary>
    private FilterValue ToMicroseconds(FilterValue value, int position) => value.Kind switch
    {
        FilterValueKind.Timestamp => FilterValue.Of(value.Int),
        FilterValueKind.Text => FilterValue.Of(Literal(position, l => l.ParseTimestamp(value.Text))),
        _ => throw lexer.Error(position, "expected a timestamp such as ISO '2025-05-01T00:00:00Z'", value.ToString()),
    };

    private CompareFilter CompareArray(FilterNode other, CompareOperator op, ArrayLiteral array, int position)
    {
        if (op is not (CompareOperator.Equal or CompareOperator.NotEqual))
        {
            throw lexer.Error(position, "expected == or != with an array", "an ordering comparison");
        }

        return other.Operand is JsonOperand operand and not { Field.IsArray: true, Path.Length: > 0 }
            ? new CompareFilter(operand, op, new ConstantOperand(FilterValue.OfArray(AsElements(operand.Field, array.Elements, position))))
            : throw lexer.Error(other.Position, "expected an array field or a JSON value to compare with an array", Describe(other));
    }

    /// <summary>The elements of an array field have a type; those of a JSON array do not.</summary>
    private ImmutableArray<FilterValue> AsElements(FieldSchema field, ImmutableArray<FilterValue> values, int position)
    {
        if (field.IsArray && ColumnTypes.Find(field.ElementType) is { } elements)
        {
            foreach (var value in values)
            {
                CheckComparable(elements.FilterKind, CompareOperator.Equal, value.Kind, position);
            }
        }

        return field.ElementType == DataType.Float ? [.. values.Select(AsFloatElement)] : values;
    }

    /// <summary>Rounds a constant that is compared with an element of a Float array, unless rounding could change an ordering.</summary>
    private static FilterOperand RoundedFor(FilterOperand element, CompareOperator op, FilterOperand operand) =>
        element is JsonOperand { Field.ElementType: DataType.Float } && operand is ConstantOperand { Value: var value }
        && (op is CompareOperator.Equal or CompareOperator.NotEqual || (float)value.Number == value.Number)
            ? new ConstantOperand(AsFloatElement(value))
            : operand;

    /// <summary>Float arrays are stored as JSON, with the shortest decimal that identifies each element.</summary>
    private static FilterValue AsFloatElement(FilterValue value) => value.IsNumber && float.IsFinite((float)value.Number)
        ? FilterValue.Of(double.Parse(((float)value.Number).ToString("R", CultureInfo.InvariantCulture), CultureInfo.InvariantCulture))
        : value;

    private T Literal<T>(int position, Func<IFilterLiterals, T> parse)
    {
        try
        {
            return parse(literals ?? throw new FormatException($"expected an {nameof(IFilterLiterals)} to read this literal, found none"));
        }
        catch (FormatException e)
        {
            throw lexer.Error(position, e.Message);
        }
    }

    private static FilterNode Constant(int position, FilterValue value) => new(position, null, new ConstantOperand(value));
}

/// <summary>A list on one side of a comparison. It exists only during parsing.</summary>
internal sealed record ArrayLiteral(ImmutableArray<FilterValue> Elements) : FilterOperand
{
    public override FilterValueKind Kind => FilterValueKind.Array;
}
