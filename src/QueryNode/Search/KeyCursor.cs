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
        (Visible, _firstRow, _keys) = (visible, firstRow, keys);
        _remaining = bounds?.Narrow(order, keys) ?? order;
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
}
