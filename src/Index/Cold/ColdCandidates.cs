namespace MiniMilvus.Index.Cold;

/// <summary>
/// Collects one query's best estimates across all segments. It is thread-safe, and neither the order of offers nor repeated offers
/// change the result.
/// </summary>
public sealed class ColdCandidates
{
    /// <summary>The half-width of an estimate's confidence interval at effort 1, in standard deviations.</summary>
    private const double Deviations = 1.1;
    private const int RowsPerHit = 4;
    private const int ExtraRows = 60;
    private const double EffortMax = 8;

    private readonly Lock _lock = new();
    private readonly SortedSet<(float Distance, long Key, float Deviation)> _best = [];
    private readonly int _k;
    private readonly double _capacity, _deviations;
    private volatile float _threshold = float.PositiveInfinity;

    /// <summary>Keeps at most (4k + 60) × effort rows, with the effort clamped to 1..8.</summary>
    public ColdCandidates(int k, double effort)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(k, 1);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(effort, 0);
        effort = Math.Clamp(effort, 1, EffortMax);
        (_k, _capacity, _deviations) = (k, (((double)RowsPerHit * k) + ExtraRows) * effort, Deviations * Math.Pow(effort, 0.25));
    }

    /// <summary>
    /// The distinct keys to re-rank, best estimate first: those whose lower bound does not exceed the k-th smallest upper bound.
    /// </summary>
    public long[] Select()
    {
        lock (_lock)
        {
            var rows = _best.DistinctBy(row => row.Key).ToList();
            double bound = rows.Select(row => row.Distance + (_deviations * row.Deviation)).Order().Take(_k).LastOrDefault();
            return [.. rows.Where(row => row.Distance - (_deviations * row.Deviation) <= bound).Select(row => row.Key)];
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
