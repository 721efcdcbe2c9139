using System.Collections.Immutable;
using System.Diagnostics;

namespace MiniMilvus.Core.Expressions;

/// <summary>Finds the columns that a filter needs. A missed column would give a wrong result, so an unknown kind of node throws.</summary>
public static class FilterFields
{
    /// <summary>Every field that evaluating the filter reads, once each, in order of appearance.</summary>
    public static ImmutableArray<FieldId> Of(FilterExpression? filter) =>
        filter is null ? [] : [.. OperandsOf(filter).SelectMany(FieldsOf).Distinct()];

    private static IEnumerable<FilterOperand> OperandsOf(FilterExpression filter) => filter switch
    {
        ConstantFilter or SampleFilter => [],
        AndFilter f => f.Parts.SelectMany(OperandsOf),
        OrFilter f => f.Parts.SelectMany(OperandsOf),
        NotFilter f => OperandsOf(f.Inner),
        CompareFilter f => [f.Left, f.Right],
        InFilter f => [f.Operand],
        LikeFilter f => [f.Operand],
        StartsWithFilter f => [f.Operand, f.Prefix],
        IsNullFilter f => [f.Operand],
        ExistsFilter f => [f.Operand],
        ContainsFilter f => [f.Operand],
        SpatialFilter f => [f.Operand],
        TextMatchFilter f => [f.Operand],
        PhraseMatchFilter f => [f.Operand],
        _ => throw new UnreachableException($"unknown filter node {filter.GetType().Name}"),
    };

    private static IEnumerable<FieldId> FieldsOf(FilterOperand operand) => operand switch
    {
        ConstantOperand or ArrayLiteral => [],
        FieldOperand o => [o.Field.Id],
        JsonOperand o => [o.Field.Id],
        IntervalOperand o => FieldsOf(o.Operand),
        ArithmeticOperand o => FieldsOf(o.Left).Concat(FieldsOf(o.Right)),
        ArrayLengthOperand o => FieldsOf(o.Array),
        StringToDoubleOperand o => FieldsOf(o.Operand),
        _ => throw new UnreachableException($"unknown filter operand {operand.GetType().Name}"),
    };
}
