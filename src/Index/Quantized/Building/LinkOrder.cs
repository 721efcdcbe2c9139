namespace MiniMilvus.Index.Quantized.Building;

/// <summary>The order in which rows are inserted into a graph. In the default value, a row's position equals its row number.</summary>
internal readonly struct LinkOrder
{
    private readonly int[]? _rows;
    private readonly int[]? _positions;

    /// <summary>Puts the flagged rows first, keeping row order within both groups.</summary>
    public LinkOrder(bool[] isFirst)
    {
        (_rows, _positions) = (new int[isFirst.Length], new int[isFirst.Length]);
        FirstRows = isFirst.AsSpan().Count(true);
        (int first, int other) = (0, FirstRows);
        for (int row = 0; row < isFirst.Length; row++) _rows[_positions[row] = isFirst[row] ? first++ : other++] = row;
    }

    /// <summary>The number of flagged rows.</summary>
    public int FirstRows { get; }

    public int RowAt(int position) => _rows is null ? position : _rows[position];

    public int PositionOf(int row) => _positions is null ? row : _positions[row];
}
