using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;
using MiniMilvus.Index.Values;

namespace MiniMilvus.Index.Filters;

/// <summary>
/// The base class of conditions that have no columnar implementation. It binds the operands to a batch's columns once, then evaluates the
/// condition row by row.
/// </summary>
internal abstract class RowNode(bool isNegated) : PredicateNode
{
    public override bool IsRowWise => true;

    protected bool IsNegated => isNegated;

    /// <summary>Returns whether the value of a code matches. The condition must read only the dictionary's field or path.</summary>
    public virtual Func<int, bool> Bind(ValueDictionary values, CancellationToken stop)
    {
        Func<int, bool?> test = Bind(new ColumnBatch([], values.Count, stop) { Dictionary = values });
        return code => test(code) == !isNegated;
    }

    /// <summary>Returns a function that evaluates the condition on one row of the batch. A null result means SQL's UNKNOWN.</summary>
    protected abstract Func<int, bool?> Bind(in ColumnBatch batch);

    public override void Evaluate(in ColumnBatch batch, Span<ulong> into)
    {
        into.Clear();
        Func<int, bool?> test = Bind(batch);
        for (int row = 0; row < batch.Rows; row++)
        {
            batch.Stop.ThrowIfCancellationRequested();
            if (test(row) == !isNegated) into[row >> 6] |= 1UL << row;
        }
    }
}

internal sealed class CompareRowNode(FilterOperand left, CompareOperator op, FilterOperand right, bool isNegated) : RowNode(isNegated)
{
    private readonly bool _isFloat32 = left.FitsSingle && right.FitsSingle && left is not ConstantOperand;

    private readonly Func<ReadOnlySpan<byte>, CancellationToken, bool>? _textTest =
        right is ConstantOperand constant ? PredicateCompiler.TextComparison(op, constant.Value) : null;

    protected override Func<int, bool?> Bind(in ColumnBatch batch)
    {
        RowOperand a = RowOperand.Bind(left, batch, _isFloat32, withArrays: right.Kind == FilterValueKind.Array);
        RowOperand b = RowOperand.Bind(right, batch, _isFloat32);
        return row =>
        {
            ReadOnlySpan<byte> utf8 = default;
            FilterValue x = _textTest is null ? a.At(row) : a.At(row, out utf8);
            if (_textTest is not null && x.Kind == FilterValueKind.Text) return _textTest(utf8, default);
            FilterValue y = b.At(row);
            return x.Kind == FilterValueKind.None || y.Kind == FilterValueKind.None ? null : FilterValue.Holds(x, op, y);
        };
    }
}

internal sealed class InRowNode(FilterOperand operand, ConstantSet set, bool isNegated, bool isFloat32 = false) : RowNode(isNegated)
{
    protected override Func<int, bool?> Bind(in ColumnBatch batch)
    {
        RowOperand reader = RowOperand.Bind(operand, batch, isFloat32);
        return row =>
        {
            FilterValue value = reader.At(row, out ReadOnlySpan<byte> utf8);
            if (value.Kind == FilterValueKind.Text) return set.Contains(utf8);
            return value.Kind == FilterValueKind.None ? null : set.Contains(value);
        };
    }
}

internal sealed class LikeRowNode(FilterOperand operand, LikePattern pattern, bool isNegated) : RowNode(isNegated)
{
    /// <summary>A pattern may test every value of a dictionary, so each must cost as little as a row of a string column.</summary>
    public override Func<int, bool> Bind(ValueDictionary values, CancellationToken stop)
    {
        Func<int, bool> matchesOther = base.Bind(values, stop);
        return [MethodImpl(MethodImplOptions.AggressiveOptimization)] (code) =>
            values.At(code, out ReadOnlySpan<byte> utf8).Kind == FilterValueKind.Text
                ? pattern.IsMatch(utf8, stop) != IsNegated
                : matchesOther(code);
    }

    protected override Func<int, bool?> Bind(in ColumnBatch batch)
    {
        RowOperand reader = RowOperand.Bind(operand, batch);
        CancellationToken stop = batch.Stop;
        return row =>
        {
            FilterValueKind kind = reader.At(row, out ReadOnlySpan<byte> utf8).Kind;
            return kind == FilterValueKind.None ? null : kind == FilterValueKind.Text && pattern.IsMatch(utf8, stop);
        };
    }
}

internal sealed class StartsWithNode(StartsWithFilter filter, bool isNegated) : RowNode(isNegated)
{
    protected override Func<int, bool?> Bind(in ColumnBatch batch)
    {
        RowOperand a = RowOperand.Bind(filter.Operand, batch), b = RowOperand.Bind(filter.Prefix, batch);
        return row => (a.At(row), b.At(row)) switch
        {
            ({ Kind: FilterValueKind.None }, _) or (_, { Kind: FilterValueKind.None }) => null,
            ({ Kind: FilterValueKind.Text } text, { Kind: FilterValueKind.Text } prefix) =>
                text.Text.StartsWith(prefix.Text, StringComparison.Ordinal),
            _ => false,
        };
    }
}

/// <summary>Whether the value at a JSON path is missing or null.</summary>
internal sealed class JsonNullNode(JsonOperand operand, bool isNegated) : RowNode(isNegated)
{
    protected override Func<int, bool?> Bind(in ColumnBatch batch)
    {
        RowOperand reader = RowOperand.Bind(operand, batch);
        return row => reader.At(row).IsNothing;
    }
}

internal sealed class ContainsNode(JsonOperand operand, ContainsMode mode, ImmutableArray<FilterValue> values, bool isNegated)
    : RowNode(isNegated)
{
    /// <summary>If comparing every constant with every array element takes more comparisons than this, use a hash set instead.</summary>
    private const int ComparisonsMax = 100;
    private readonly ConstantSet _set = new(values);
    private readonly bool _hasArrays = values.Any(v => v.Kind == FilterValueKind.Array);

    protected override Func<int, bool?> Bind(in ColumnBatch batch)
    {
        if (batch.Find(operand.Field.Id) is not JsonColumn column) return static _ => null;
        var path = new JsonPath(operand.Path);
        var elements = new List<FilterValue>();
        return row =>
        {
            if (column.IsNull(row)) return null;
            if (!path.TryReadArray(column.At(row).Span, elements, _hasArrays)) return false;
            if (mode == ContainsMode.Any) return elements.Exists(e => _set.Contains(e));
            if ((long)values.Length * elements.Count <= ComparisonsMax)
                return values.All(v => elements.Exists(e => FilterValue.AreEqual(e, v)));
            var found = new ConstantSet([.. elements]);
            return values.All(v => found.Contains(v));
        };
    }
}
