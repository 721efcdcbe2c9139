using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Index.Values;

/// <summary>Builds a scalar index block from rows or smaller blocks. Single-use and not thread-safe.</summary>
public sealed class ValueBlockBuilder(int firstRow)
{
    /// <summary>A block is full at this many values. The row limit alone is not enough, because every array element adds a value.</summary>
    public const int ValuesMax = 1 << 20;

    /// <summary>Bounds the strings that a builder keeps on the heap.</summary>
    private const int CharactersMax = 4 << 20;

    private readonly ValueDictionary.Builder _values = new(), _elements = new();
    private readonly List<FilterValue> _rowElements = [];
    private readonly List<BoundingBox> _boxes = [];

    public int Rows { get; private set; }

    public bool IsFull => Rows == ValueBlock.RowsMax || _values.Pairs + _elements.Pairs >= ValuesMax
        || _values.Characters + _elements.Characters >= CharactersMax;

    /// <summary>Appends a row of the column.</summary>
    /// <param name="column">Null if the rows predate the field.</param>
    public void Add(IndexedValue indexed, Column? column, int row)
    {
        _values.Add(indexed.Read(column, row, _rowElements), Rows, 0);
        foreach (FilterValue element in _rowElements)
        {
            if (FilterValue.AreEqual(element, element)) _elements.Add(element, Rows, 0); // Objects and nulls equal no constant.
        }

        if (indexed.Field.WireType == DataType.Geometry)
        {
            // A row without a value may have the field's default.
            _boxes.Add(column is null || column.IsNull(row) ? BoundingBox.Unbounded : WktBounds.BoxOf(column.ValueAt(row).Text));
        }

        Rows++;
    }

    /// <summary>Appends a block that starts at the next row.</summary>
    public void Add(ValueBlock block)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(block.FirstRow, firstRow + Rows);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(block.Rows, ValueBlock.RowsMax - Rows);
        _values.Add(block.Values, Rows);
        _elements.Add(block.Elements, Rows);
        _boxes.AddRange(block.Boxes);
        Rows += block.Rows;
    }

    public ValueBlock Build() => new(firstRow, Rows, _values, _elements) { Boxes = [.. _boxes] };
}
