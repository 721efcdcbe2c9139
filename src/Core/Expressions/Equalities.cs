using System.Collections.Immutable;

namespace MiniMilvus.Core.Expressions;

/// <summary>
/// Rewrites <c>a == 1 or b &gt; 0 or a == 2</c> as <c>a in [1, 2] or b &gt; 0</c>, which reads <c>a</c> once. A list is true, false or
/// unknown exactly where its equalities are, so the rewrite also holds under a negation.
/// </summary>
internal static class Equalities
{
    /// <summary>A column of numbers is compared with vector instructions. For fewer values, that is faster than a hash set.</summary>
    private const int NumbersMin = 16;

    /// <summary>A list, or an equality with a scalar constant as a list of one. Null for any other condition.</summary>
    public static InFilter? AsList(FilterExpression? filter) => filter switch
    {
        InFilter list => list,
        CompareFilter { Operator: CompareOperator.Equal, Right: ConstantOperand { Kind: not FilterValueKind.Array } right } f =>
            new InFilter(f.Left, [right.Value]),
        CompareFilter { Operator: CompareOperator.Equal, Left: ConstantOperand { Kind: not FilterValueKind.Array } left } f =>
            new InFilter(f.Right, [left.Value]),
        _ => null,
    };

    public static FilterExpression Merge(FilterExpression filter) => filter switch
    {
        NotFilter f => new NotFilter(Merge(f.Inner)),
        AndFilter f => new AndFilter(ImmutableArray.CreateRange(f.Parts, Merge)),
        OrFilter f => MergeAlternatives(f.Parts),
        _ => filter,
    };

    private static FilterExpression MergeAlternatives(ImmutableArray<FilterExpression> parts)
    {
        var merged = ImmutableArray.CreateBuilder<FilterExpression>();

        // Operands are compared as text, because records compare their JSON paths by reference.
        foreach (var group in parts.GroupBy(part => AsList(part) is { } list ? FilterWriter.Write(list.Operand) : null))
        {
            if (group.Key is not null && AsList(group.First())!.Operand is { } operand && group.Count() >= PartsMin(operand))
            {
                merged.Add(new InFilter(operand, [.. group.SelectMany(part => AsList(part)!.Values)]));
            }
            else
            {
                merged.AddRange(group.Select(Merge));
            }
        }

        return merged.Count == 1 ? merged[0] : new OrFilter(merged.DrainToImmutable());
    }

    private static int PartsMin(FilterOperand operand) =>
        operand is FieldOperand { Field.IsPrimaryKey: false, Kind: not (FilterValueKind.Text or FilterValueKind.Bool) } ? NumbersMin : 2;
}
