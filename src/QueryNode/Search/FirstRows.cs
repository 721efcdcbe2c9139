using System.Collections.Immutable;
using System.Runtime.InteropServices;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Search;

/// <param name="Values">One for each term of the order.</param>
internal sealed record OrderedRow(FoundRow Row, EncodedKey?[] Values);

/// <summary>
/// A top-N heap: the first rows in an order. Once it is full, its last row is the bound that a row must beat, and most rows fail on the
/// first field alone. Not thread-safe.
/// </summary>
internal sealed class FirstRows
{
    private const int BlockRows = 256;

    /// <summary>An <see cref="OrderedRow"/> without its values, here and in the tables of <see cref="OrderedScan"/>.</summary>
    private const int RowBytes = 480;

    /// <summary>A value without its text.</summary>
    private const int ValueBytes = 40;

    private readonly RowOrder _order;
    private readonly long _capacity;
    private readonly OrderedRow? _after;
    private readonly PriorityQueue<OrderedRow, OrderedRow> _lastOnTop;

    /// <summary>For each term, the value of a row that has none stored: the field's default, or null.</summary>
    private readonly EncodedKey?[] _defaults;
    private readonly EncodedKey?[] _values;
    private readonly Column?[] _columns;

    /// <param name="after">If given, only later rows are kept.</param>
    public FirstRows(RowOrder order, CollectionSchema schema, long capacity, OrderedRow? after)
    {
        (_order, _capacity, _after) = (order, capacity, after);
        _lastOnTop = new(Comparer<OrderedRow>.Create((a, b) => Compare(b, a)));
        _defaults = [.. order.Terms.Select(term => DefaultOf(term, schema))];
        _values = new EncodedKey?[_defaults.Length];
        _columns = new Column?[_defaults.Length];
    }

    public int Count => _lastOnTop.Count;

    /// <summary>The memory of the rows, once their texts have been copied.</summary>
    public long Bytes { get; private set; }

    private OrderedRow? Bound => Count == _capacity ? _lastOnTop.Peek() : null;

    /// <summary>Offers the visible rows of segments. Texts borrow the memory of the segments until <see cref="CopyTexts"/>.</summary>
    public void Scan(ImmutableArray<VisibleRows> segments, Action afterBlock, CancellationToken ct)
    {
        var blocks = new List<(VisibleRows Visible, int First, int End)>();
        foreach (var visible in segments)
        {
            foreach (var run in visible.Segment.Runs(visible.Rows))
            {
                for (var first = run.FirstRow; first < run.FirstRow + run.Rows; first += BlockRows)
                {
                    var rows = Math.Min(BlockRows, run.FirstRow + run.Rows - first);
                    if (visible.Allowed?.Count(first, rows) != 0)
                    {
                        blocks.Add((visible, first, first + rows));
                    }
                }
            }
        }

        // Rows are often stored in the reverse of the wanted order, as for "the newest ten". Then each would beat all before it.
        new Random(blocks.Count).Shuffle(CollectionsMarshal.AsSpan(blocks));
        foreach (var (visible, first, end) in blocks)
        {
            ct.ThrowIfCancellationRequested();
            Scan(visible, first, end);
            afterBlock();
        }
    }

    /// <summary>Makes the rows independent of their segments (Q4).</summary>
    public void CopyTexts()
    {
        foreach (var (row, _) in _lastOnTop.UnorderedItems)
        {
            for (var i = 0; i < row.Values.Length; i++)
            {
                if (row.Values[i] is { IsText: true } text)
                {
                    row.Values[i] = new EncodedKey(text.Utf8.ToArray());
                }
            }
        }
    }

    public void Add(FirstRows other, CancellationToken ct)
    {
        foreach (var (row, _) in other._lastOnTop.UnorderedItems)
        {
            ct.ThrowIfCancellationRequested();
            Add(row);
        }
    }

    /// <summary>Removes the rows and returns them in order.</summary>
    public OrderedRow[] Drain(CancellationToken ct)
    {
        var rows = new OrderedRow[Count];
        for (var i = rows.Length - 1; i >= 0; i--)
        {
            ct.ThrowIfCancellationRequested();
            rows[i] = _lastOnTop.Dequeue();
        }

        return rows;
    }

    private static long BytesOf(OrderedRow row) => RowBytes + row.Values.Sum(value => (long)ValueBytes + (value?.Utf8.Length ?? 0));

    private static EncodedKey? DefaultOf(OrderTerm term, CollectionSchema schema)
    {
        var field = schema.Find(term.Field)
            ?? throw MiniMilvusException.Invalid(ErrorReason.FieldNotFound, $"collection {schema.Name} has no field {term.Field}");
        return OrderTerm.ValueOf(ColumnTypes.Of(field).NewDefault(field, 1), 0);
    }

    private void Scan(VisibleRows visible, int first, int end)
    {
        var run = visible.Segment.RunOf(first);
        for (var i = 0; i < _columns.Length; i++)
        {
            _columns[i] = run.Find(_order.Terms[i].Field);
        }

        for (var row = visible.Next(first); row < end; row = visible.Next(row + 1))
        {
            row += CountLosers(row - run.FirstRow, end - row);
            if (row == end)
            {
                return;
            }

            if (visible.Contains(row))
            {
                Offer(visible, run, row);
            }
        }
    }

    /// <summary>How many consecutive rows are known to lose to the bound on the first field.</summary>
    private int CountLosers(int first, int count)
    {
        if (Bound?.Values[0] is not { } bound || _columns[0] is not { } column)
        {
            return 0;
        }

        var term = _order.Terms[0];
        if (column.Valid is { } valid && term.Compare(_defaults[0], bound) <= 0)
        {
            var firstNull = valid.AsSpan(first, count).IndexOf(false);
            count = firstNull < 0 ? count : firstNull;
        }

        return term.CountAfter(bound, column, first, count);
    }

    private void Offer(VisibleRows visible, RowRun run, int row)
    {
        var bound = Bound;
        if (bound is not null && _order.Terms[0].Compare(ValueOf(0, row - run.FirstRow), bound.Values[0]) > 0)
        {
            return;
        }

        for (var i = 0; i < _values.Length; i++)
        {
            _values[i] = ValueOf(i, row - run.FirstRow);
        }

        if ((bound is not null && _order.Compare(_values, bound.Values) > 0)
            || (_after is not null && _order.Compare(_values, _after.Values) < 0)
            || visible.Recheck?.Invoke(row) == false)
        {
            return;
        }

        var found = new OrderedRow(FoundRow.Of(visible.Segment, row), [.. _values]);
        if (_after is null || Compare(found, _after) > 0)
        {
            Add(found);
        }
    }

    private EncodedKey? ValueOf(int term, int row) =>
        (_columns[term] is { } column ? OrderTerm.ValueOf(column, row) : null) ?? _defaults[term];

    private void Add(OrderedRow row)
    {
        Bytes += BytesOf(row);
        if (Count < _capacity)
        {
            _lastOnTop.Enqueue(row, row);
        }
        else
        {
            Bytes -= BytesOf(_lastOnTop.EnqueueDequeue(row, row));
        }
    }

    /// <summary>Only rows of one key can have the same values. They are ordered by partition, and then newest first.</summary>
    private int Compare(OrderedRow a, OrderedRow b)
    {
        var order = _order.Compare(a.Values, b.Values);
        order = order != 0 ? order : a.Row.Partition.CompareTo(b.Row.Partition);
        return order != 0 ? order : b.Row.LogOrder.CompareTo(a.Row.LogOrder);
    }
}
