using MathNet.Numerics.Statistics;

namespace MiniMilvus.Experiments;

/// <summary>Words the comparisons of a report. Each is stated only if <see cref="Difference"/> finds that it exceeds the noise.</summary>
internal static class Findings
{
    public const string NoDifference = "No difference was measurable";
    public const string TooFewRepeats = "The repeats are too few to confirm a difference";

    /// <summary>A predicate: "rises from A to B", "falls from A to B" or "shows no measurable difference, at A and B".</summary>
    public static string Change(List<Sample> from, List<Sample> to, Func<IEnumerable<Sample>, Estimate?> estimate, string unit)
    {
        var (a, b) = (estimate(from), estimate(to));
        return a is null || b is null ? "has too few samples" : Difference.Between([(from, to)])[0] switch
        {
            { IsMeasurable: true } d => $"{(d.B > d.A ? "rises" : "falls")} from {a.Format(unit)} to {b.Format(unit)}",
            { NeedsMoreRepeats: true } => $"is {a.Format(unit)} and then {b.Format(unit)}, from too few repeats to confirm a difference",
            _ => $"shows no measurable difference, at {a.Format(unit)} and {b.Format(unit)}",
        };
    }

    /// <summary>A sentence that orders the groups as far as the noise allows, with a leading space. Empty for fewer than two.</summary>
    public static string Ranking(IEnumerable<(string Name, List<Sample> Samples)> groups) => Tiers(groups) switch
    {
        (_, []) => "",
        ({ Count: > 1 } tiers, _) => " From lowest to highest: "
            + string.Join("; ", tiers.Select(tier => string.Join(" and ", tier) + (tier.Count > 1 ? " (no measurable order)" : ""))) + ".",
        var (_, tests) when tests.Exists(d => d.IsMeasurable) => " The noise allows no ranking.",
        var (_, tests) => $" {Unconfirmed(tests)}.",
    };

    /// <summary>A sentence for comparisons of which none exceeds the noise.</summary>
    public static string Unconfirmed(List<Difference> tests) => tests.Exists(d => d.NeedsMoreRepeats) ? TooFewRepeats : NoDifference;

    public static string Ranking(this IEnumerable<Sample> samples) =>
        Ranking(samples.BySetup().Select(setup => (setup.Key.Label, setup.ToList())));

    /// <summary>A clause that names the group that is measurably above all others, or says that there is none.</summary>
    public static string Longest(string noun, IEnumerable<(string Name, List<Sample> Samples)> groups) => Tiers(groups) switch
    {
        ([_, .., [var name]], _) => $"the longest {noun} is \"{name}\"",
        var (_, tests) when tests.Exists(d => d.NeedsMoreRepeats) => $"the repeats are too few to name the longest {noun}",
        _ => $"no {noun} is measurably the longest",
    };

    /// <summary>Sorts the groups, and splits them wherever every group before is measurably below every group after.</summary>
    private static (List<List<string>> Tiers, List<Difference> Tests) Tiers(IEnumerable<(string Name, List<Sample> Samples)> groups)
    {
        var sorted = groups.Where(g => g.Samples.Count > 0).OrderBy(g => g.Samples.Select(s => s.Value).Median()).ToList();
        var pairs = Enumerable.Range(0, sorted.Count).SelectMany(high => Enumerable.Range(0, high), (high, low) => (low, high)).ToList();
        var tests = Difference.Between(pairs.Select(pair => (sorted[pair.low].Samples, sorted[pair.high].Samples)));
        var unordered = pairs.Where((_, i) => !tests[i].IsMeasurable || tests[i].A > tests[i].B).ToList();
        var tiers = new List<List<string>>();
        foreach (var (i, group) in sorted.Index())
        {
            if (!unordered.Exists(pair => pair.low < i && i <= pair.high))
            {
                tiers.Add([]);
            }

            tiers[^1].Add(group.Name);
        }

        // Alphabetical, so that a tier does not suggest an order.
        tiers.ForEach(tier => tier.Sort(StringComparer.Ordinal));
        return (tiers, tests);
    }
}
