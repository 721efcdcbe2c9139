using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Index.Filters;

internal readonly record struct KeyBound(EncodedKey Key, bool IsInclusive);

/// <summary>
/// Splits a filter into a range of primary keys and the other conditions. A query iterator asks for <c>(filter) and id &gt; last</c>,
/// so its page starts at a position that a binary search finds.
/// </summary>
internal sealed class KeyBounds
{
    private readonly List<PredicateNode> _comparisons = [], _others = [];

    /// <param name="root">The compiled form of the filter.</param>
    public KeyBounds(FilterExpression filter, PredicateNode root) => Add(filter, root);

    public KeyBound? Lower { get; private set; }

    public KeyBound? Upper { get; private set; }

    /// <summary>The conditions that all hold exactly if a key is within the bounds.</summary>
    public IReadOnlyList<PredicateNode> Comparisons => _comparisons;

    /// <summary>The remaining conditions, which must all hold too.</summary>
    public IReadOnlyList<PredicateNode> Others => _others;

    /// <summary>The part of an order whose keys are within the bounds.</summary>
    /// <param name="order">Rows of <paramref name="keys"/>, sorted by key.</param>
    public ReadOnlyMemory<int> Narrow(ReadOnlyMemory<int> order, Column keys)
    {
        if (Lower is { } lower) order = order[CountBelow(order.Span, keys, lower.Key, orEqual: !lower.IsInclusive)..];
        return Upper is { } upper ? order[..CountBelow(order.Span, keys, upper.Key, orEqual: upper.IsInclusive)] : order;
    }

    private static int CountBelow(ReadOnlySpan<int> order, Column keys, EncodedKey key, bool orEqual)
    {
        int low = 0;
        for (int high = order.Length; low < high;)
        {
            int middle = (low + high) >>> 1;
            int comparison = EncodedKey.Of(keys, order[middle]).CompareTo(key);
            (low, high) = comparison < 0 || (orEqual && comparison == 0) ? (middle + 1, high) : (low, middle);
        }

        return low;
    }

    private void Add(FilterExpression filter, PredicateNode node)
    {
        if (filter is AndFilter all)
        {
            for (int i = 0; i < all.Parts.Length; i++) Add(all.Parts[i], ((AndOrNode)node).Parts[i]);
            return;
        }

        bool isBound = filter switch
        {
            CompareFilter f => TryTighten(f.Left, f.Operator, f.Right) || TryTighten(f.Right, PredicateCompiler.Mirror(f.Operator), f.Left),
            LikeFilter f => TryTighten(f.Operand, f.Pattern),
            _ => false,
        };
        (isBound ? _comparisons : _others).Add(node);
    }

    private bool TryTighten(FilterOperand operand, LikePattern pattern)
    {
        if (!pattern.IsPrefix || operand is not FieldOperand { Field.IsPrimaryKey: true, Kind: FilterValueKind.Text }) return false;

        byte[] end = [.. pattern.Utf8Prefix, byte.MaxValue]; // Above every byte of UTF-8.
        Lower = Tighter(Lower, new KeyBound(new EncodedKey(end.AsMemory(..^1)), IsInclusive: true), direction: 1);
        Upper = Tighter(Upper, new KeyBound(new EncodedKey(end), IsInclusive: false), direction: -1);
        return true;
    }

    private bool TryTighten(FilterOperand left, CompareOperator op, FilterOperand right)
    {
        if (op == CompareOperator.NotEqual || left is not FieldOperand { Field: { IsPrimaryKey: true } field }
            || right is not ConstantOperand constant || Encode(field, constant.Value) is not { } key) return false;

        var bound = new KeyBound(key, IsInclusive: op is not (CompareOperator.Less or CompareOperator.Greater));
        if (op is not (CompareOperator.Less or CompareOperator.LessOrEqual)) Lower = Tighter(Lower, bound, direction: 1);
        if (op is not (CompareOperator.Greater or CompareOperator.GreaterOrEqual)) Upper = Tighter(Upper, bound, direction: -1);
        return true;
    }

    private static KeyBound Tighter(KeyBound? known, KeyBound added, int direction) =>
        known is { } bound && direction * bound.Key.CompareTo(added.Key) is var order && (order > 0 || (order == 0 && added.IsInclusive))
            ? bound
            : added;

    /// <summary>Null for a constant that cannot be a key, such as 1.5 or half of a surrogate pair.</summary>
    private static EncodedKey? Encode(FieldSchema field, FilterValue value)
    {
        if (field.Type == DataType.Int64) return value.Kind == FilterValueKind.Int ? new EncodedKey(value.Int) : null;
        return value.ToUtf8() is { } bytes ? new EncodedKey(bytes) : null;
    }
}
