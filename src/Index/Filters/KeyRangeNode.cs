using MiniMilvus.Core;
using MiniMilvus.Core.Expressions;

namespace MiniMilvus.Index.Filters;

/// <summary>
/// A prefix or a bound of a string primary key, which a segment finds in its key order. Integer keys need no such node, because vector
/// instructions compare them faster than their rows can be marked.
/// </summary>
/// <param name="scan">Tests rows.</param>
internal sealed class KeyRangeNode(PredicateNode scan, FieldId key, KeyBounds bounds, bool isNegated) : PredicateNode
{
    public FieldId Key => key;

    public KeyBounds Bounds => bounds;

    public bool IsNegated => isNegated;

    public override bool IsRowWise => scan.IsRowWise;

    /// <summary>Null for any other condition.</summary>
    public static KeyRangeNode? Of(FilterExpression filter, PredicateNode scan, bool isNegated)
    {
        FilterOperand? operand = filter switch
        {
            LikeFilter f => f.Operand,
            CompareFilter f => f.Left is ConstantOperand ? f.Right : f.Left,
            _ => null,
        };
        return operand is FieldOperand { Field: { IsPrimaryKey: true } key, Kind: FilterValueKind.Text }
            && new KeyBounds(filter, scan) is { Others.Count: 0 } bounds
                ? new KeyRangeNode(scan, key.Id, bounds, isNegated)
                : null;
    }

    public override void Evaluate(in ColumnBatch batch, Span<ulong> into) => scan.Evaluate(batch, into);
}
