namespace MiniMilvus.QueryNode.Growing;

/// <summary>
/// Decides when to save a growing graph. Each save writes the entire graph, so during ingestion one is due after 50% growth, which limits
/// write amplification to about three. While the segment is idle, the threshold halves at each check.
/// </summary>
/// <param name="rowsMin">Fewer new rows than this are cheaper to reindex than to save.</param>
internal sealed class SaveSchedule(int rowsMin)
{
    private int _savedRows;
    private long _lastProgress;
    private int _idleChecks;

    /// <summary>Called once a second with the row counts of the graph and the segment.</summary>
    public bool IsDue(int linked, int rows)
    {
        _idleChecks = (long)linked + rows == _lastProgress ? Math.Min(_idleChecks + 1, 30) : 0;
        _lastProgress = (long)linked + rows;
        return linked - _savedRows >= Math.Max(rowsMin, (_savedRows / 2) >> _idleChecks);
    }

    /// <summary>Whether a save can become due without further rows.</summary>
    public bool IsPending(int linked) => linked - _savedRows >= rowsMin;

    /// <summary>Records a save, whether or not it succeeded.</summary>
    public void Saved(int rows) => _savedRows = rows;
}
