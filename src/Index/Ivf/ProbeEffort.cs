namespace MiniMilvus.Index.Ivf;

/// <summary>
/// Decides when to stop probing: after nprobe lists and k hits. To preserve recall, a filtered search also continues until it has scored
/// about as many rows as those lists hold. A range search continues until nprobe consecutive lists have no hit.
/// </summary>
internal struct ProbeEffort(int probes, int k, bool isRange)
{
    private int _totalLists, _targetRows, _lists;
    private long _scoredRows;

    /// <summary>Requires only 7/8 of the target rows, so that a few deleted rows do not cause an extra probe.</summary>
    public readonly bool IsEnough(int found) =>
        _lists >= probes && 8 * _scoredRows >= 7L * _targetRows && (isRange || found == k);

    /// <param name="rows">The length of the list.</param>
    /// <param name="scored">How many rows passed the filter.</param>
    /// <param name="hasHit">Whether the list had a hit.</param>
    public void Add(int rows, int scored, bool hasHit)
    {
        if (_totalLists++ < probes) _targetRows += rows;
        (_lists, _scoredRows) = isRange && hasHit ? (0, 0) : (_lists + 1, _scoredRows + scored);
    }
}
