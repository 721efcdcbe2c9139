namespace MiniMilvus.Index.Ivf;

/// <summary>
/// Decides when to stop probing: after nprobe lists and k hits. To preserve recall, a filtered search also continues until it has scored
/// about as many rows as those lists hold. A range search continues until nprobe consecutive lists have no hit.
/// </summary>
internal struct ProbeEffort(int probes, int k, bool isRange)
{
    private int _first, _usualRows, _lists;
    private long _rows;

    public readonly bool IsEnough(int found) =>
        _lists >= probes && 8 * _rows >= 7L * _usualRows && (isRange || found == k); // The slack tolerates a few deleted rows.

    /// <param name="rows">The length of the list.</param>
    /// <param name="measured">How many rows passed the filter.</param>
    /// <param name="hasFound">Whether the list had a hit.</param>
    public void Add(int rows, int measured, bool hasFound)
    {
        if (_first++ < probes) _usualRows += rows;
        (_lists, _rows) = isRange && hasFound ? (0, 0) : (_lists + 1, _rows + measured);
    }
}
