using System.IO.Hashing;
using System.Text;
using MiniMilvus.Core;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Messages;

namespace MiniMilvus.Proxy.Writes;

/// <summary>Derives the <see cref="FilterFootprint"/> of a filter. Leaving a condition out only adds conflicts.</summary>
internal static class Footprints
{
    private const int TermsMax = 256;

    public static FilterFootprint Of(FilterExpression filter, PartitionId partition)
    {
        var terms = new SortedSet<ulong>(FilterFootprint.Of(partition).Terms);
        Add(filter, terms);
        return new FilterFootprint([.. terms]);
    }

    private static void Add(FilterExpression filter, SortedSet<ulong> terms)
    {
        switch (filter)
        {
            case AndFilter all:
                foreach (var part in all.Parts)
                {
                    Add(part, terms);
                }

                break;
            case CompareFilter { Operator: CompareOperator.Equal, Right: ConstantOperand right } equality:
                Add(new InFilter(equality.Left, [right.Value]), terms);
                break;
            case CompareFilter { Operator: CompareOperator.Equal, Left: ConstantOperand left } equality:
                Add(new InFilter(equality.Right, [left.Value]), terms);
                break;

            // Other kinds of values can be equal in different spellings.
            case InFilter { Operand: FieldOperand or JsonOperand } list when terms.Count + list.Values.Length <= TermsMax
                && list.Values.All(value => value.Kind is FilterValueKind.Int or FilterValueKind.Text):
                var operand = HashOf(new IsNullFilter(list.Operand).ToText());
                terms.UnionWith(list.Values.Select(value => FilterFootprint.TermOf(operand, HashOf(value.ToString()))));
                break;
        }
    }

    private static uint HashOf(string text) => XxHash32.HashToUInt32(Encoding.UTF8.GetBytes(text));
}
