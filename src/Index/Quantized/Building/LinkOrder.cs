namespace MiniMilvus.Index.Quantized.Building;

/// <summary>The insertion order. By default, a row's position (place) is its row number.</summary>
internal readonly struct LinkOrder
{
    private readonly int[]? _rows;
    private readonly int[]? _places;

    /// <summary>Puts the flagged rows first, keeping row order within both groups.</summary>
    public LinkOrder(bool[] isFirst)
    {
        (_rows, _places) = (new int[isFirst.Length], new int[isFirst.Length]);
        FirstRows = isFirst.AsSpan().Count(true);
        (int first, int other) = (0, FirstRows);
        for (int row = 0; row < isFirst.Length; row++) _rows[_places[row] = isFirst[row] ? first++ : other++] = row;
    }

    /// <summary>The number of flagged rows.</summary>
    public int FirstRows { get; }

    public int RowAt(int place) => _rows is null ? place : _rows[place];

    public int PlaceOf(int row) => _places is null ? row : _places[row];
}
