using MiniMilvus.Core.Rows;
using MiniMilvus.Index.Filters;

namespace MiniMilvus.QueryNode.Search;

/// <summary>Walks the visible rows of a run in key order, within the bounds of a filter.</summary>
internal sealed class KeyCursor
{
    private readonly Column _keys;
    private readonly int _firstRow;
    private ReadOnlyMemory<int> _remaining;

    /// <param name="order">Rows of <paramref name="keys"/>, sorted by key.</param>
    public KeyCursor(VisibleRows visible, int firstRow, Column keys, ReadOnlyMemory<int> order, KeyBounds? bounds)
    {
        (Visible, _firstRow, _keys, _remaining) = (visible, firstRow, keys, order);
        if (bounds?.Lower is { } lower)
        {
            _remaining = _remaining[CountBelow(lower.Key, orEqual: !lower.IsInclusive)..];
        }

        if (bounds?.Upper is { } upper)
        {
            _remaining = _remaining[..CountBelow(upper.Key, orEqual: upper.IsInclusive)];
        }
    }

    public VisibleRows Visible { get; }

    public int Row { get; private set; }

    public EncodedKey Key => EncodedKey.Of(_keys, Row - _firstRow);

    public bool MoveNext()
    {
        var order = _remaining.Span;
        for (var i = 0; i < order.Length; i++)
        {
            if (Visible.Contains(_firstRow + order[i]))
            {
                (Row, _remaining) = (_firstRow + order[i], _remaining[(i + 1)..]);
                return true;
            }
        }

        return false;
    }

    private int CountBelow(EncodedKey key, bool orEqual)
    {
        var low = 0;
        for (var high = _remaining.Length; low < high;)
        {
            var middle = (low + high) >>> 1;
            var order = EncodedKey.Of(_keys, _remaining.Span[middle]).CompareTo(key);
            (low, high) = order < 0 || (orEqual && order == 0) ? (middle + 1, high) : (low, middle);
        }

        return low;
    }
}
