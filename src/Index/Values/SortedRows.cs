namespace MiniMilvus.Index.Values;

/// <summary>Sorted distinct values, each with the rows that contain it.</summary>
internal sealed class SortedRows<T>
    where T : notnull
{
    private readonly T[] _values;
    private readonly int[] _starts;
    private readonly ushort[] _rows;

    /// <param name="found">Maps each distinct value to an id.</param>
    /// <param name="entries">Pairs of value id and row, in row order.</param>
    public SortedRows(Dictionary<T, int> found, List<(int Number, ushort Row)> entries, Comparison<T> order)
    {
        _values = [.. found.Keys];
        Array.Sort(_values, order);
        var placeOf = new int[_values.Length];
        for (int place = 0; place < _values.Length; place++) placeOf[found[_values[place]]] = place;
        _starts = new int[_values.Length + 1];
        foreach (var (number, _) in entries) _starts[placeOf[number] + 1]++;
        for (int place = 0; place < _values.Length; place++) _starts[place + 1] += _starts[place];
        _rows = new ushort[entries.Count];
        int[] next = _starts.AsSpan(0, _values.Length).ToArray();
        foreach (var (number, row) in entries) _rows[next[placeOf[number]]++] = row;
    }

    public ReadOnlySpan<T> Values => _values;

    /// <summary>The number of (value, row) pairs.</summary>
    public int Count => _rows.Length;

    /// <summary>Excludes the strings themselves.</summary>
    public long Bytes => (12L * _values.Length) + (2L * _rows.Length);

    public ReadOnlySpan<ushort> RowsOf(int place) => _rows.AsSpan(_starts[place].._starts[place + 1]);

    /// <summary>The rows whose values are neither below nor above a range.</summary>
    public ReadOnlyMemory<ushort> Between(Func<T, bool> isBelow, Func<T, bool> isAbove)
    {
        int first = FirstNot(isBelow, 0), end = FirstNot(v => !isAbove(v), first);
        return _rows.AsMemory(_starts[first].._starts[end]);
    }

    private int FirstNot(Func<T, bool> holds, int low)
    {
        for (int high = _values.Length; low < high;)
        {
            int middle = (low + high) >>> 1;
            (low, high) = holds(_values[middle]) ? (middle + 1, high) : (low, middle);
        }

        return low;
    }
}
