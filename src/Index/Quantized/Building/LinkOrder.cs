namespace MiniMilvus.Index.Quantized.Building;

/// <summary>The order in which rows enter a graph. By default a row's place is its number.</summary>
internal readonly struct LinkOrder
{
    private readonly int[]? _rows;
    private readonly int[]? _places;

    /// <summary>Some rows before the others, and both as their numbers rise.</summary>
    public LinkOrder(bool[] isFirst)
    {
        (_rows, _places) = (new int[isFirst.Length], new int[isFirst.Length]);
        FirstRows = isFirst.AsSpan().Count(true);
        (int first, int other) = (0, FirstRows);
        for (int row = 0; row < isFirst.Length; row++) _rows[_places[row] = isFirst[row] ? first++ : other++] = row;
    }

    /// <summary>How many were put before the others.</summary>
    public int FirstRows { get; }

    public int RowAt(int place) => _rows is null ? place : _rows[place];

    public int PlaceOf(int row) => _places is null ? row : _places[row];
}
