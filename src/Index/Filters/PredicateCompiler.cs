using System.Collections.Immutable;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Index.Filters;

/// <summary>Chooses a node for each part of a filter, with negations pushed down (De Morgan).</summary>
internal static class PredicateCompiler
{
    public static PredicateNode Compile(FilterExpression filter, bool isNegated) => filter switch
    {
        ConstantFilter f => new ConstantNode(f.Value != isNegated),
        SampleFilter f => new SampleNode(f.Share),
        NotFilter f => Compile(f.Inner, !isNegated),
        AndFilter f => new JoinNode([.. f.Parts.Select(p => Compile(p, isNegated))], isAnd: !isNegated),
        OrFilter f => new JoinNode([.. f.Parts.Select(p => Compile(p, isNegated))], isAnd: isNegated),
        CompareFilter f => Compare(f, isNegated),
        InFilter f => In(f, isNegated),
        LikeFilter { Operand: FieldOperand { Kind: FilterValueKind.Text } field } f =>
            DefaultValueNode.Over(field.Field, new TextNode(field.Field.Id, f.Pattern.IsMatch, isNegated)),
        LikeFilter f => new LikeRowNode(f.Operand, f.Pattern, isNegated),
        StartsWithFilter f => new StartsWithNode(f, isNegated),
        SpatialFilter f => new SpatialNode(f, isNegated),
        TextFilter f => DefaultValueNode.Over(f.Operand.Field, new WordsNode(f.Operand.Field.Id, f.Compile(), isNegated)),
        IsNullFilter { Operand: FieldOperand field } =>
            DefaultValueNode.Over(field.Field, new FieldNullNode(field.Field.Id, isNegated)),
        IsNullFilter { Operand: JsonOperand json } => new JsonNullNode(json, isNegated),
        ExistsFilter f => new JsonNullNode(f.Operand, !isNegated),
        ContainsFilter f => new ContainsNode(f.Operand, f.Mode, f.Values, isNegated),
        _ => throw new NotSupportedException(filter.GetType().Name),
    };

    private static PredicateNode Compare(CompareFilter filter, bool isNegated)
    {
        var (left, op, right) = (filter.Left, filter.Operator, filter.Right);
        if (left is ConstantOperand && right is not ConstantOperand) (left, op, right) = (right, Mirror(op), left);
        if (left is FieldOperand field && right is ConstantOperand constant)
        {
            FilterValue value = AsStored(field.Field, constant.Value);
            if (TryColumnar(field.Field, op, value, isNegated) is { } columnar) return DefaultValueNode.Over(field.Field, columnar);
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
        DataType.VarChar or DataType.String when value.Kind == FilterValueKind.Text =>
            new TextNode(field.Id, TextTest(op, value), isNegated),
        _ => null,
    };

    private static Func<string, CancellationToken, bool> TextTest(CompareOperator op, FilterValue value)
    {
        string text = value.Text;
        return op switch
        {
            CompareOperator.Equal => (found, _) => found == text,
            CompareOperator.NotEqual => (found, _) => found != text,
            CompareOperator.Less => (found, _) => Utf8Order.Compare(found, text) < 0,
            CompareOperator.LessOrEqual => (found, _) => Utf8Order.Compare(found, text) <= 0,
            CompareOperator.Greater => (found, _) => Utf8Order.Compare(found, text) > 0,
            _ => (found, _) => Utf8Order.Compare(found, text) >= 0,
        };
    }

    private static PredicateNode In(InFilter filter, bool isNegated)
    {
        if (filter.Operand is ArithmeticOperand { IsSingle: true })
        {
            // Each constant is compared with the precision that == would use for it.
            ILookup<bool, FilterValue> fits = filter.Values.ToLookup(v => new ConstantOperand(v).FitsSingle);
            var singles = new ConstantSet([.. fits[true].Select(RowOperand.RoundToFloat32)]);
            return new JoinNode(
            [
                new InRowNode(filter.Operand, singles, isNegated, isSingle: true),
                new InRowNode(filter.Operand, new ConstantSet([.. fits[false]]), isNegated),
            ], isAnd: isNegated);
        }

        if (filter.Operand is not FieldOperand field) return new InRowNode(filter.Operand, new ConstantSet(filter.Values), isNegated);
        var set = new ConstantSet([.. filter.Values.Select(v => AsStored(field.Field, v))]);
        return field.Kind switch
        {
            FilterValueKind.Int or FilterValueKind.Timestamp when set.HasOnlyIntegers =>
                DefaultValueNode.Over(field.Field, new IntegerInNode(field.Field.Id, set, isNegated)),
            FilterValueKind.Text =>
                DefaultValueNode.Over(field.Field, new TextNode(field.Field.Id, (text, _) => set.Contains(text), isNegated)),
            _ => new InRowNode(field, set, isNegated),
        };
    }

    private static FilterValue AsStored(FieldSchema field, FilterValue value) =>
        field.Type == DataType.Float ? RowOperand.RoundToFloat32(value) : value;

    public static CompareOperator Mirror(CompareOperator op) => op switch
    {
        CompareOperator.Less => CompareOperator.Greater,
        CompareOperator.LessOrEqual => CompareOperator.GreaterOrEqual,
        CompareOperator.Greater => CompareOperator.Less,
        CompareOperator.GreaterOrEqual => CompareOperator.LessOrEqual,
        _ => op,
    };
}
