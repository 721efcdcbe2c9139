namespace MiniMilvus.Index.Cold;

/// <summary>
/// Collects the rows with the smallest estimated distances to one query, across all segments. Thread-safe. The result does not depend on
/// the order in which rows are offered, or on whether a row is offered twice.
/// </summary>
public sealed class ColdCandidates
{
    /// <summary>
    /// At the default search effort of 1, a row's true distance is assumed to be within this many standard deviations of its estimate. This
    /// range is the row's confidence interval.
    /// </summary>
    private const double BaseZScore = 1.1;
    private const int RowsPerHit = 4;
    private const int ExtraRows = 60;
    private const double EffortMax = 8;

    private readonly Lock _lock = new();
    private readonly SortedSet<(float Distance, long Key, float Deviation)> _best = [];
    private readonly int _k;
    private readonly double _capacity, _zScore;
    private volatile float _threshold = float.PositiveInfinity;

    /// <summary>Keeps at most (4k + 60) × effort rows, with the effort clamped to 1..8.</summary>
    public ColdCandidates(int k, double effort)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(k, 1);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(effort, 0);
        effort = Math.Clamp(effort, 1, EffortMax);
        _k = k;
        _capacity = (((double)RowsPerHit * k) + ExtraRows) * effort;
        _zScore = BaseZScore * Math.Pow(effort, 0.25);
    }

    /// <summary>
    /// Returns the keys of the rows to re-rank, nearest estimate first. A row is omitted if k other rows have confidence intervals entirely
    /// below its own, because it is then unlikely to be in the top k.
    /// </summary>
    public long[] Select()
    {
        lock (_lock)
        {
            var rows = _best.DistinctBy(row => row.Key).ToList();
            double bound = rows.Select(row => row.Distance + (_zScore * row.Deviation)).Order().Take(_k).LastOrDefault();
            return [.. rows.Where(row => row.Distance - (_zScore * row.Deviation) <= bound).Select(row => row.Key)];
        }
    }

    internal void Offer(long key, float distance, float deviation)
    {
        if (distance > _threshold) return;
        lock (_lock)
        {
            _best.Add((distance, key, deviation));
            if (_best.Count <= _capacity) return;
            _best.Remove(_best.Max);
            _threshold = _best.Max.Distance;
        }
    }
}
