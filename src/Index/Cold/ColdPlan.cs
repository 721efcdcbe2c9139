using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Distances;

namespace MiniMilvus.Index.Cold;

/// <summary>
/// Chooses the lists to scan in several cold indexes. Their centroids are ranked together under one budget of rows, so a segment near the
/// query is scanned in depth and a distant one not at all.
/// </summary>
public sealed class ColdPlan
{
    private const int RangesMax = 4;
    private const double ProbedShareMax = 0.4;
    private const double ProbedRowsPerRoot = 100;
    private const double ProbedRowsPerHit = 10;

    private readonly int _queries;

    /// <param name="indexes">At least one, all of the same vector space.</param>
    /// <param name="queries">One or more raw vectors.</param>
    /// <param name="k">Hits wanted per query.</param>
    /// <param name="effort">Multiplies the budget: 1 is the default, and infinity probes all lists.</param>
    /// <param name="gapBytesMax">Gaps up to this size between chosen lists are scanned beyond the budget, to save a request.</param>
    public ColdPlan(ColdIndex[] indexes, ReadOnlyMemory<float> queries, int k, double effort, int gapBytesMax, CancellationToken ct)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(k, 1);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(effort, 0);
        ColdLayout layout = indexes[0].Layout;
        int dimension = layout.Space.Dimension;
        if (queries.IsEmpty || queries.Length % dimension != 0)
            throw new ArgumentException($"expected a positive multiple of {dimension} floats, found {queries.Length}", nameof(queries));

        // Budgets add up: with randomly distributed rows, each segment must be probed as deeply as if it were alone.
        double budget = effort * indexes.Select(index => index.RowsOf(0, index.Layout.Lists))
            .Sum(rows => Math.Max(ProbedRowsPerHit * k, Math.Min(ProbedShareMax * rows, ProbedRowsPerRoot * Math.Sqrt(rows))));
        var code = new ResidualCode(layout);
        var plans = new (float[] Query, int[][] Lists)[_queries = queries.Length / dimension];
        for (int i = 0; i < plans.Length; i++)
        {
            ct.ThrowIfCancellationRequested();
            float[] rotated = new float[layout.Bits];
            ReadOnlySpan<float> query = queries.Span.Slice(i * dimension, dimension);
            code.Rotate(query, layout.Space.Metric == MetricType.Cosine ? InnerProduct.InverseNorm(query) : 1, rotated);
            plans[i] = (rotated, ChooseLists(indexes, rotated, budget, gapBytesMax / layout.RecordBytes));
        }

        Probes = [.. indexes.Select((index, i) => new ColdProbe(index, Array.ConvertAll(plans, plan => (plan.Query, plan.Lists[i]))))];
    }

    /// <summary>One for each index.</summary>
    public IReadOnlyList<ColdProbe> Probes { get; }

    /// <summary>After the scans: whether some query spent most of its budget on rows that were not allowed.</summary>
    public bool IsSparse() => Enumerable.Range(0, _queries)
        .Any(query => 2 * Probes.Sum(probe => (long)probe.Seen[query]) < Probes.Sum(probe => (long)probe.RowsOf(query)));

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
            budget -= Choose(i, (list, list + 1));
            if (Gaps(i) is { Count: >= RangesMax } gaps) budget -= Choose(i, gaps.MinBy(gap => indexes[i].RowsOf(gap.From, gap.To)));
        }

        return [.. indexes.Select((index, i) =>
        {
            foreach (var gap in Gaps(i).Where(gap => index.RowsOf(gap.From, gap.To) <= gapRowsMax)) Choose(i, gap);
            return Enumerable.Range(0, index.Layout.Lists).Where(list => chosen[i][list]).OrderBy(list => distances[i][list]).ToArray();
        })];

        int Choose(int i, (int From, int To) lists)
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
