using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Index.Filters;

/// <summary>
/// Compiles a filter expression into a tree of predicate nodes. Negations are pushed down to the leaves by De Morgan's laws.
/// </summary>
internal static class PredicateCompiler
{
    public static PredicateNode Compile(FilterExpression filter, bool isNegated)
    {
        if (KeyListNode.Of(filter, isNegated, CompileScan) is { } list) return list;
        PredicateNode scan = CompileScan(filter, isNegated);
        return KeyRangeNode.Of(filter, scan, isNegated) ?? IndexedNode.Wrap(filter, scan, isNegated);
    }

    private static PredicateNode CompileScan(FilterExpression filter, bool isNegated) => filter switch
    {
        ConstantFilter f => new ConstantNode(f.Value != isNegated),
        KnownRowsFilter f => f.Compile(isNegated),
        SampleFilter f => new SampleNode(f.Share),
        NotFilter f => Compile(f.Inner, !isNegated),
        AndFilter f => new AndOrNode([.. f.Parts.Select(p => Compile(p, isNegated))], isAnd: !isNegated),
        OrFilter f => new AndOrNode([.. f.Parts.Select(p => Compile(p, isNegated))], isAnd: isNegated),
        CompareFilter f => CompileComparison(f, isNegated),
        InFilter f => CompileIn(f, isNegated),
        LikeFilter { Operand: FieldOperand { Kind: FilterValueKind.Text } field } f =>
            DefaultValueNode.Wrap(field.Field, new TextNode(field.Field.Id, f.Pattern.IsMatch, isNegated)),
        LikeFilter f => new LikeRowNode(f.Operand, f.Pattern, isNegated),
        StartsWithFilter f => new StartsWithNode(f, isNegated),
        SpatialFilter f => CompileSpatial(f, isNegated),
        TextFilter f => DefaultValueNode.Wrap(f.Operand.Field, new WordsNode(f.Operand.Field.Id, f.Compile(), isNegated)),
        IsNullFilter { Operand: FieldOperand field } =>
            DefaultValueNode.Wrap(field.Field, new FieldNullNode(field.Field.Id, isNegated)),
        IsNullFilter { Operand: JsonOperand json } => new JsonNullNode(json, isNegated),
        ExistsFilter f => new JsonNullNode(f.Operand, !isNegated),
        ContainsFilter f => new ContainsNode(f.Operand, f.Mode, f.Values, isNegated),
        _ => throw new NotSupportedException(filter.GetType().Name),
    };

    /// <summary>This is a separate method so that Native AOT can compile the caller without the optional geometry package.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static PredicateNode CompileSpatial(SpatialFilter filter, bool isNegated) =>
        isNegated || SpatialNode.KeyRanges(filter) is not { } ranges
            ? new SpatialNode(filter, isNegated)
            : IndexedNode.Prefiltered(new SpatialNode(filter, isNegated), filter.Operand, ranges, SpatialNode.WindowOf(filter));

    private static PredicateNode CompileComparison(CompareFilter filter, bool isNegated)
    {
        var (left, op, right) = (filter.Left, filter.Operator, filter.Right);
        if (left is ConstantOperand && right is not ConstantOperand) (left, op, right) = (right, Mirror(op), left);
        if (left is FieldOperand field && right is ConstantOperand constant)
        {
            FilterValue value = ToFieldPrecision(field.Field, constant.Value);
            if (TryColumnar(field.Field, op, value, isNegated) is { } columnar) return DefaultValueNode.Wrap(field.Field, columnar);
            right = new ConstantOperand(value);
        }

        return new CompareRowNode(left, op, right, isNegated);
    }

    private static PredicateNode? TryColumnar(FieldSchema field, CompareOperator op, FilterValue value, bool isNegated) => field.Type switch
    {
        DataType.Int8 or DataType.Int16 or DataType.Int32
            when value.Kind == FilterValueKind.Int && value.Int is >= int.MinValue and <= int.MaxValue =>
            new ScalarCompareNode<int>(field.Id, op, (int)value.Int, isNegated),
        DataType.Int64 when value.Kind == FilterValueKind.Int => new ScalarCompareNode<long>(field.Id, op, value.Int, isNegated),
        DataType.Float when value.IsNumber => new ScalarCompareNode<float>(field.Id, op, (float)value.Number, isNegated),
        // An integer constant that a double cannot represent exactly is compared row by row instead.
        DataType.Double when value.IsNumber && FilterValue.AreEqual(value, FilterValue.Of(value.Number)) =>
            new ScalarCompareNode<double>(field.Id, op, value.Number, isNegated),
        DataType.VarChar or DataType.String when TextComparison(op, value) is { } test => new TextNode(field.Id, test, isNegated),
        _ => null,
    };

    /// <summary>Compares UTF-8 text with a constant. Null if the constant has no such form.</summary>
    public static Func<ReadOnlySpan<byte>, CancellationToken, bool>? TextComparison(CompareOperator op, FilterValue value)
    {
        if (value.ToUtf8() is not { } text) return null;
        return op switch
        {
            CompareOperator.Equal => (rowText, _) => rowText.SequenceEqual(text),
            CompareOperator.NotEqual => (rowText, _) => !rowText.SequenceEqual(text),
            CompareOperator.Less => (rowText, _) => rowText.SequenceCompareTo(text) < 0,
            CompareOperator.LessOrEqual => (rowText, _) => rowText.SequenceCompareTo(text) <= 0,
            CompareOperator.Greater => (rowText, _) => rowText.SequenceCompareTo(text) > 0,
            _ => (rowText, _) => rowText.SequenceCompareTo(text) >= 0,
        };
    }

    private static PredicateNode CompileIn(InFilter filter, bool isNegated)
    {
        if (filter.Operand is ArithmeticOperand { IsSingle: true })
        {
            // IN must agree with ==, which compares in 32-bit precision if the constant fits in a float, and in 64-bit precision otherwise.
            // Split the constants into one set for each precision.
            ILookup<bool, FilterValue> byFitsFloat32 = filter.Values.ToLookup(v => new ConstantOperand(v).FitsSingle);
            var float32Set = new ConstantSet([.. byFitsFloat32[true].Select(RowOperand.RoundToFloat32)]);
            return new AndOrNode(
            [
                new InRowNode(filter.Operand, float32Set, isNegated, isFloat32: true),
                new InRowNode(filter.Operand, new ConstantSet([.. byFitsFloat32[false]]), isNegated),
            ], isAnd: isNegated);
        }

        if (filter.Operand is not FieldOperand field) return new InRowNode(filter.Operand, new ConstantSet(filter.Values), isNegated);
        var set = new ConstantSet([.. filter.Values.Select(v => ToFieldPrecision(field.Field, v))]);
        return field.Kind switch
        {
            FilterValueKind.Int or FilterValueKind.Timestamp when set.HasOnlyIntegers =>
                DefaultValueNode.Wrap(field.Field, new IntegerInNode(field.Field.Id, set, isNegated)),
            FilterValueKind.Text =>
                DefaultValueNode.Wrap(field.Field, new TextNode(field.Field.Id, (text, _) => set.Contains(text), isNegated)),
            _ => new InRowNode(field, set, isNegated),
        };
    }

    public static FilterValue ToFieldPrecision(FieldSchema field, FilterValue value) =>
        field.Type == DataType.Float ? RowOperand.RoundToFloat32(value) : value;

    /// <summary>Returns the operator that gives the same result when the operands are swapped.</summary>
    public static CompareOperator Mirror(CompareOperator op) => op switch
    {
        CompareOperator.Less => CompareOperator.Greater,
        CompareOperator.LessOrEqual => CompareOperator.GreaterOrEqual,
        CompareOperator.Greater => CompareOperator.Less,
        CompareOperator.GreaterOrEqual => CompareOperator.LessOrEqual,
        _ => op,
    };
}
