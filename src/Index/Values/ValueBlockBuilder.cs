using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;

namespace MiniMilvus.Index.Values;

/// <summary>Builds a scalar index block from rows or smaller blocks. Single-use and not thread-safe.</summary>
public sealed class ValueBlockBuilder(int firstRow)
{
    /// <summary>A block is full at this many values. The row limit alone is not enough, because every array element adds a value.</summary>
    public const int ValuesMax = 1 << 20;

    private readonly Dictionary<double, int> _numbers = [];
    private readonly Dictionary<string, int> _texts = new(StringComparer.Ordinal);
    private readonly List<(int Id, ushort Row)> _numberEntries = [], _textEntries = [];
    private readonly List<FilterValue> _elements = [];

    public int Rows { get; private set; }

    public bool IsFull => Rows == ValueBlock.RowsMax || _numberEntries.Count + _textEntries.Count >= ValuesMax;

    /// <summary>Appends a row of the column.</summary>
    /// <param name="column">Null if the rows predate the field.</param>
    public void Add(IndexedValue indexed, Column? column, int row)
    {
        indexed.Add(column, row, this, _elements);
        Rows++;
    }

    /// <summary>Appends a block that starts at the next row.</summary>
    public void Add(ValueBlock block)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(block.FirstRow, firstRow + Rows);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(block.Rows, ValueBlock.RowsMax - Rows);
        block.AddTo(this, Rows);
        Rows += block.Rows;
    }

    public ValueBlock Build() => new(firstRow, Rows,
        new SortedRows<double>(_numbers, _numberEntries, static (a, b) => a.CompareTo(b)),
        new SortedRows<string>(_texts, _textEntries, Utf8Order.Compare));

    /// <summary>Adds a value of the current row. Objects, nulls and nested arrays are not indexed.</summary>
    internal void Add(FilterValue value)
    {
        if (value.Kind == FilterValueKind.Text) Add(value.Text, Rows);
        else if (ValueRange.NumberOf(value) is { } number) Add(number, Rows);
    }

    internal void Add(double number, int row) => Add(_numbers, _numberEntries, number + 0.0, row); // Adding 0.0 turns -0 into +0.

    internal void Add(string text, int row) => Add(_texts, _textEntries, text, row);

    private static void Add<T>(Dictionary<T, int> values, List<(int Id, ushort Row)> entries, T value, int row)
        where T : notnull
    {
        if (!values.TryGetValue(value, out int id)) values.Add(value, id = values.Count);
        entries.Add((id, (ushort)row));
    }
}
