using MiniMilvus.Core.Rows;

namespace MiniMilvus.Index.Values;

/// <summary>
/// An immutable scalar index of up to <see cref="RowsMax"/> consecutive rows. Rows are grouped by sorted value, numbers and strings
/// separately, so a range lookup is two binary searches. Nulls are not indexed.
/// <code>
/// values  3     7   9
/// rows    1 4 │ 0 │ 2 3     7..9 → rows 0 2 3
/// </code>
/// </summary>
public sealed class ValueBlock
{
    public const int RowsMax = 1 << 16;

    private readonly SortedRows<double> _numbers;
    private readonly SortedRows<string> _texts;
    private readonly long _textBytes;

    internal ValueBlock(int firstRow, int rows, SortedRows<double> numbers, SortedRows<string> texts)
    {
        (FirstRow, Rows, _numbers, _texts) = (firstRow, rows, numbers, texts);
        foreach (string text in texts.Values) _textBytes += 24 + (2L * text.Length);
    }

    /// <summary>The row number of the block's first row in the segment.</summary>
    public int FirstRow { get; }

    public int Rows { get; }

    public int End => FirstRow + Rows;

    /// <summary>The number of (value, row) pairs. A row that holds an array contributes one pair per element.</summary>
    public int Count => _numbers.Count + _texts.Count;

    public long Bytes => _numbers.Bytes + _texts.Bytes + _textBytes + 200;

    /// <summary>The rows with a value in the range, relative to <see cref="FirstRow"/>.</summary>
    public ReadOnlyMemory<ushort> Find(ValueRange range)
    {
        if (!range.IsText) return _numbers.Between(v => v < range.Low, v => v > range.High);
        return _texts.Between(
            v => range.LowText is { } low && Utf8Order.Compare(v, low) < 0,
            v => range.HighText is { } high && Utf8Order.Compare(v, high) > 0
                && !(range.IsPrefix && v.StartsWith(high, StringComparison.Ordinal)));
    }

    internal void AddTo(ValueBlockBuilder builder, int firstRow)
    {
        for (int rank = 0; rank < _numbers.Values.Length; rank++)
            foreach (ushort row in _numbers.RowsOf(rank)) builder.Add(_numbers.Values[rank], firstRow + row);
        for (int rank = 0; rank < _texts.Values.Length; rank++)
            foreach (ushort row in _texts.RowsOf(rank)) builder.Add(_texts.Values[rank], firstRow + row);
    }
}
