namespace MiniMilvus.Index.Ivf;

/// <summary>
/// Decides when an IVF search can stop probing lists. An ordinary search stops once it has probed nprobe lists and found k hits. To
/// preserve recall, a filtered search continues until the number of rows that passed the filter reaches a target: the total size of the
/// first nprobe lists. A range search resets its progress at every hit, so it continues until at least nprobe consecutive lists have no
/// hit.
/// </summary>
internal struct ProbeEffort(int probes, int k, bool isRange)
{
    private int _totalLists, _targetRows, _listsSinceReset;
    private long _scoredRows;

    /// <summary>Whether the search can stop. 7/8 of the target is enough, so that a few deleted rows do not cause an extra probe.</summary>
    public readonly bool CanStop(int found) =>
        _listsSinceReset >= probes && 8 * _scoredRows >= 7L * _targetRows && (isRange || found == k);

    /// <param name="rows">The length of the list.</param>
    /// <param name="scored">How many rows passed the filter.</param>
    /// <param name="hasHit">Whether any row of the list was added to the results.</param>
    public void Add(int rows, int scored, bool hasHit)
    {
        if (_totalLists++ < probes) _targetRows += rows;
        (_listsSinceReset, _scoredRows) = isRange && hasHit ? (0, 0) : (_listsSinceReset + 1, _scoredRows + scored);
    }
}
