namespace MiniMilvus.Index.Values;

/// <summary>Sorted distinct values, each with the rows that contain it.</summary>
internal sealed class SortedRows<T>
    where T : notnull
{
    private readonly T[] _values;
    private readonly int[] _starts; // The rows of _values[i] are _rows[_starts[i].._starts[i + 1]].
    private readonly ushort[] _rows;

    /// <param name="ids">Maps each distinct value to an id.</param>
    /// <param name="entries">Pairs of value id and row, in row order.</param>
    public SortedRows(Dictionary<T, int> ids, List<(int Id, ushort Row)> entries, Comparison<T> order)
    {
        _values = [.. ids.Keys];
        Array.Sort(_values, order);
        var rankOf = new int[_values.Length];
        for (int rank = 0; rank < _values.Length; rank++) rankOf[ids[_values[rank]]] = rank;
        _starts = new int[_values.Length + 1];
        foreach (var (id, _) in entries) _starts[rankOf[id] + 1]++;
        for (int rank = 0; rank < _values.Length; rank++) _starts[rank + 1] += _starts[rank];
        _rows = new ushort[entries.Count];
        int[] next = _starts.AsSpan(0, _values.Length).ToArray();
        foreach (var (id, row) in entries) _rows[next[rankOf[id]]++] = row;
    }

    public ReadOnlySpan<T> Values => _values;

    /// <summary>The number of (value, row) pairs.</summary>
    public int Count => _rows.Length;

    /// <summary>The approximate memory usage, excluding the contents of strings.</summary>
    public long Bytes => (12L * _values.Length) + (2L * _rows.Length);

    public ReadOnlySpan<ushort> RowsOf(int rank) => _rows.AsSpan(_starts[rank].._starts[rank + 1]);

    /// <summary>The rows whose values are in a range. The predicates tell whether a value is below or above that range.</summary>
    public ReadOnlyMemory<ushort> Between(Func<T, bool> isBelow, Func<T, bool> isAbove)
    {
        int first = PartitionPoint(isBelow, 0), end = PartitionPoint(v => !isAbove(v), first);
        return _rows.AsMemory(_starts[first].._starts[end]);
    }

    /// <summary>Binary search for the first value, at or after an index, for which the predicate is false.</summary>
    private int PartitionPoint(Func<T, bool> predicate, int low)
    {
        for (int high = _values.Length; low < high;)
        {
            int middle = (low + high) >>> 1;
            (low, high) = predicate(_values[middle]) ? (middle + 1, high) : (low, middle);
        }

        return low;
    }
}
