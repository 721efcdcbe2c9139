using MathNet.Numerics.Distributions;
using MathNet.Numerics.Statistics;

namespace MiniMilvus.Experiments;

/// <summary>One metric under one condition. X is null in a timeline, whose samples are pooled.</summary>
internal sealed record Cell(string Experiment, Setup Setup, string Series, double? X, string Metric);

internal enum Verdict
{
    WithinNoise,
    ExceedsNoise,

    /// <summary>The runs differ, but neither varies between repeats, so there is no noise to test against.</summary>
    ConstantButDifferent,

    /// <summary>A run has fewer than two repeats.</summary>
    CannotTell,
}

/// <summary>How a cell differs between two runs. Samples of a repeat are not independent, so each repeat counts as one value.</summary>
/// <param name="A">The mean of the repeats; geometric if all are positive.</param>
/// <param name="P">The two-sided p-value of Welch's t-test, or NaN if the test does not apply.</param>
internal sealed record Difference(Cell Cell, double A, double B, int RepeatsA, int RepeatsB, double P, Verdict Verdict)
{
    private const double FalseDiscoveryRate = 0.05;

    public bool IsMeasurable => Verdict is Verdict.ExceedsNoise or Verdict.ConstantButDifferent;

    /// <summary>Whether every repeat of one side is below every repeat of the other.</summary>
    public bool AreRangesApart { get; init; }

    /// <summary>Whether the repeats are too few to confirm a difference or to rule it out.</summary>
    public bool NeedsMoreRepeats => Verdict == Verdict.CannotTell || (AreRangesApart && !IsMeasurable);

    /// <returns>The cells that both runs have, and the numbers of cells that only one has.</returns>
    public static (List<Difference> Common, int OnlyA, int OnlyB) Between(
        IReadOnlyList<Sample> a, IReadOnlyList<Sample> b, IReadOnlyList<Experiment> experiments)
    {
        var timelines = experiments.Where(e => e.IsTimeline).Select(e => e.Name).ToHashSet();
        var (setupsA, setupsB) = (Setups(a), Setups(b));
        var (cellsA, cellsB) = (Cells(a), Cells(b));
        var common = cellsA.Where(cell => cellsB.Contains(cell.Key)).Select(cell => Test(cell.Key, [.. cell], [.. cellsB[cell.Key]]))
            .OrderBy(d => d.Cell.Experiment).ThenBy(d => d.Cell.Setup.Label).ThenBy(d => d.Cell.Metric).ThenBy(d => d.Cell.Series)
            .ThenBy(d => d.Cell.X).ToList();
        return (Judge(common), cellsA.Count - common.Count, cellsB.Count - common.Count);

        static ILookup<string, Setup> Setups(IReadOnlyList<Sample> run) =>
            run.DistinctBy(s => (s.Experiment, s.Setup)).ToLookup(s => s.Experiment, s => s.Setup);

        ILookup<Cell, Sample> Cells(IReadOnlyList<Sample> run)
        {
            // An experiment with one setup in each run compares those two, such as local against quorum.
            var paired = setupsA.Where(e => e.Count() == 1 && setupsB[e.Key].Count() == 1 && e.Single() != setupsB[e.Key].Single())
                .ToDictionary(e => e.Key, e => new Setup($"{e.Single().Label} (A) against {setupsB[e.Key].Single().Label} (B)"));
            return run.Where(s => double.IsFinite(s.Value)).ToLookup(s => new Cell(
                s.Experiment, paired.GetValueOrDefault(s.Experiment, s.Setup), s.Series,
                timelines.Contains(s.Experiment) ? null : s.X, s.Metric));
        }
    }

    /// <summary>Tests the pairs that one finding compares. Each side needs at least one sample.</summary>
    public static List<Difference> Between(IEnumerable<(List<Sample> A, List<Sample> B)> pairs) =>
        Judge([.. from pair in pairs let s = pair.A[0] select Test(new(s.Experiment, s.Setup, s.Series, s.X, s.Metric), pair.A, pair.B)]);

    /// <summary>Benjamini-Hochberg: the threshold is the largest p-value that is at most its rank's share of the rate.</summary>
    private static List<Difference> Judge(List<Difference> all)
    {
        var tested = all.Select(d => d.P).Where(double.IsFinite).Order().ToList();
        var threshold = tested.Where((p, rank) => p <= FalseDiscoveryRate * (rank + 1) / tested.Count).LastOrDefault(-1);
        return all.ConvertAll(d => d.P <= threshold ? d with { Verdict = Verdict.ExceedsNoise } : d);
    }

    private static Difference Test(Cell cell, List<Sample> samplesA, List<Sample> samplesB)
    {
        var isBinary = samplesA.Concat(samplesB).All(s => s.Value is 0 or 1);
        var (a, b) = (PerRepeat(samplesA), PerRepeat(samplesB));
        var result = new Difference(cell, a.Average(), b.Average(), a.Count, b.Count, double.NaN, Verdict.CannotTell)
        {
            AreRangesApart = a.Max() < b.Min() || b.Max() < a.Min(),
        };
        if (a.Count < 2 || b.Count < 2)
        {
            return result;
        }

        var isLog = a.Concat(b).All(value => value > 0);
        (a, b) = isLog ? (a.ConvertAll(Math.Log), b.ConvertAll(Math.Log)) : (a, b);
        if (a.Distinct().Count() == 1 && b.Distinct().Count() == 1)
        {
            return result with { Verdict = a[0] == b[0] ? Verdict.WithinNoise : Verdict.ConstantButDifferent };
        }

        var (errorA, errorB) = (a.Variance() / a.Count, b.Variance() / b.Count);
        var share = errorA / (errorA + errorB);
        var freedom = 1 / ((share * share / (a.Count - 1)) + ((1 - share) * (1 - share) / (b.Count - 1)));
        var p = 2 * StudentT.CDF(0, 1, freedom, -Math.Abs(a.Average() - b.Average()) / Math.Sqrt(errorA + errorB));
        result = result with { P = p, Verdict = Verdict.WithinNoise };
        return isLog ? result with { A = Math.Exp(a.Average()), B = Math.Exp(b.Average()) } : result;

        List<double> PerRepeat(List<Sample> samples) =>
            [.. samples.GroupBy(s => s.Repeat, s => s.Value).Select(repeat => isBinary ? repeat.Average() : repeat.Median())];
    }
}
