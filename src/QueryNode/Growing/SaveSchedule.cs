namespace MiniMilvus.QueryNode.Growing;

/// <summary>
/// Decides when to save a growing graph. Each save writes the entire graph, so during ingestion the graph must grow by 50% between saves.
/// This limits write amplification to about 3×. While the segment is idle, the required growth halves at each check.
/// </summary>
/// <param name="rowsMin">The minimum number of newly indexed rows for a save. Fewer are cheaper to reindex after a restart.</param>
internal sealed class SaveSchedule(int rowsMin)
{
    private int _savedRows;
    private long _lastProgress;
    private int _idleChecks;

    /// <summary>Called once a second with the row counts of the graph and the segment.</summary>
    public bool IsDue(int indexedRows, int rows)
    {
        // Both counts only grow, so an unchanged sum means that the segment is idle. The cap of 30 keeps the shift below in range.
        _idleChecks = (long)indexedRows + rows == _lastProgress ? Math.Min(_idleChecks + 1, 30) : 0;
        _lastProgress = (long)indexedRows + rows;
        return indexedRows - _savedRows >= Math.Max(rowsMin, (_savedRows / 2) >> _idleChecks);
    }

    /// <summary>Whether a save can become due without further rows.</summary>
    public bool IsPending(int indexedRows) => indexedRows - _savedRows >= rowsMin;

    /// <summary>Records a save, whether or not it succeeded.</summary>
    public void Saved(int rows) => _savedRows = rows;
}
