using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Distances;

namespace MiniMilvus.Index.Cold;

/// <summary>
/// Chooses the inverted lists to scan in the cold indexes of several segments. The lists of all indexes are ranked by the distance from
/// their centroid to the query, and are chosen in that order until a shared row budget is spent. A segment far from the query may not be
/// read at all.
/// </summary>
public sealed class ColdPlan
{
    private const int RangeReadsPerIndexMax = 4;
    private const double ProbedFractionMax = 0.4;
    private const double ProbedRowsPerSqrtRows = 100;
    private const double ProbedRowsPerHit = 10;

    private readonly int _queryCount;

    /// <param name="indexes">At least one, all of the same vector space.</param>
    /// <param name="queries">One or more raw vectors.</param>
    /// <param name="k">Hits wanted per query.</param>
    /// <param name="effort">Multiplies the budget: 1 is the default, and infinity probes all lists.</param>
    /// <param name="gapBytesMax">
    /// A gap of up to this size between two chosen lists is scanned too, which saves a range request. It does not count toward the budget.
    /// </param>
    public ColdPlan(ColdIndex[] indexes, ReadOnlyMemory<float> queries, int k, double effort, int gapBytesMax, CancellationToken ct)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(k, 1);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(effort, 0);
        ColdLayout layout = indexes[0].Layout;
        int dimension = layout.Space.Dimension;
        if (queries.IsEmpty || queries.Length % dimension != 0)
            throw new ArgumentException($"expected a positive multiple of {dimension} floats, found {queries.Length}", nameof(queries));

        // The budget is the sum of the segments' budgets: if rows are distributed randomly, each segment must be probed as deeply as if it
        // were the only one.
        double budget = effort * indexes.Select(index => index.RowsOf(0, index.Layout.Lists))
            .Sum(rows => Math.Max(ProbedRowsPerHit * k, Math.Min(ProbedFractionMax * rows, ProbedRowsPerSqrtRows * Math.Sqrt(rows))));
        var encoder = new ResidualCode(layout);
        var plans = new (float[] Query, int[][] Lists)[_queryCount = queries.Length / dimension];
        for (int i = 0; i < plans.Length; i++)
        {
            ct.ThrowIfCancellationRequested();
            float[] rotated = new float[layout.Bits];
            ReadOnlySpan<float> query = queries.Span.Slice(i * dimension, dimension);
            encoder.Rotate(query, layout.Space.Metric == MetricType.Cosine ? InnerProduct.InverseNorm(query) : 1, rotated);
            plans[i] = (rotated, ChooseLists(indexes, rotated, budget, gapBytesMax / layout.RecordBytes));
        }

        Probes = [.. indexes.Select((index, i) => new ColdProbe(index, Array.ConvertAll(plans, plan => (plan.Query, plan.Lists[i]))))];
    }

    /// <summary>The lists to scan: one probe per index, in the same order.</summary>
    public IReadOnlyList<ColdProbe> Probes { get; }

    /// <summary>
    /// Whether the filter excluded more than half of the scanned rows for at least one query. Call it after the probes are scanned.
    /// </summary>
    public bool IsSparse() => Enumerable.Range(0, _queryCount)
        .Any(query => 2 * Probes.Sum(probe => (long)probe.AllowedRowCounts[query]) < Probes.Sum(probe => (long)probe.RowsOf(query)));

    /// <returns>The chosen lists of each index, nearest first.</returns>
    private static int[][] ChooseLists(ColdIndex[] indexes, float[] query, double budget, int gapRowsMax)
    {
        float[][] distances = Array.ConvertAll(indexes, index => index.Distances(query));
        bool[][] chosen = Array.ConvertAll(distances, lists => new bool[lists.Length]);
        var nearest = distances.SelectMany((lists, i) => lists.Select((distance, list) => (distance, i, list))).OrderBy(l => l.distance);
        foreach ((_, int i, int list) in nearest)
        {
            if (budget <= 0) break;
            if (chosen[i][list]) continue;
            budget -= MarkChosen(i, (list, list + 1));
            // If the index now needs too many range reads, merge two of them by also choosing the lists in the smallest gap.
            if (Gaps(i) is { Count: >= RangeReadsPerIndexMax } gaps)
                budget -= MarkChosen(i, gaps.MinBy(gap => indexes[i].RowsOf(gap.From, gap.To)));
        }

        return [.. indexes.Select((index, i) =>
        {
            foreach (var gap in Gaps(i).Where(gap => index.RowsOf(gap.From, gap.To) <= gapRowsMax)) MarkChosen(i, gap);
            return Enumerable.Range(0, index.Layout.Lists).Where(list => chosen[i][list]).OrderBy(list => distances[i][list]).ToArray();
        })];

        int MarkChosen(int i, (int From, int To) lists)
        {
            chosen[i].AsSpan(lists.From..lists.To).Fill(true);
            return indexes[i].RowsOf(lists.From, lists.To);
        }

        List<(int From, int To)> Gaps(int i)
        {
            var runs = ColdIndex.Runs(chosen[i]);
            return [.. runs.Zip(runs.Skip(1), (before, after) => (before.To, after.From))];
        }
    }
}
