using System.Globalization;
using static MiniMilvus.Benchmarks.Headline.HeadlineTables;

namespace MiniMilvus.Benchmarks.Headline;

/// <summary>Repeats a few figures of <see cref="HeadlineTables"/> as sentences that name the better system.</summary>
internal static class ReadmeTable
{
    /// <summary>A smaller difference is within the variation between runs.</summary>
    private const double FactorMin = 1.15;

    // {0} is the smaller figure as a share of the larger one, and {1} is its reciprocal.
    private const string Cpu = "needs {0:0%} of the CPU time", Memory = "needs {0:0%} of the memory", Speed = "is {1} times as fast";

    /// <param name="find">Returns the figure of the row with this pattern.</param>
    public static string Write(Func<string, Comparison> find)
    {
        return string.Join('\n',
            "| workload | compared with | result |", "|---|---|---|",
            Documents("Search for ten texts, filtered to a tenth of the rows", "a tenth"),
            Documents("Search for ten texts, filtered to one file", "one file"),
            Line("Search for ten keys, with eight clients", ("", "k 10, recall 0.99, 8 clients: MiniMilvus", Speed)),
            Line("Loading and indexing", ("", "MiniMilvus: CPU to load", Cpu)),
            Line("Memory", ("As a fixed cost, ", "MiniMilvus: fixed", Memory), ("Per row, ", "MiniMilvus: memory per row", Memory)),
            Line("Embedded in a program", ("In a search, ", "warm search", Speed), ("From start to first answer, ", "reopen", Speed)));

        string Documents(string workload, string filter) => Line(workload,
            ("At rest, ", $"{filter}, at rest, metadata index: pgvector", Cpu),
            ("While files are replaced, ", $"{filter}, replacing.*pgvector", Cpu));

        string Line(string workload, params (string Condition, string Pattern, string Verb)[] claims) =>
            $"| {workload} | {find(claims[0].Pattern).Product} | "
            + $"{string.Join("<br>", claims.Select(claim => Sentence(claim.Condition, find(claim.Pattern), claim.Verb)))} |";
    }

    private static string Sentence(string condition, Comparison figure, string verb)
    {
        var isRate = figure.Unit.EndsWith("/s", StringComparison.Ordinal);
        var (factor, isOurs) = (Math.Max(figure.Ratio, 1 / figure.Ratio), isRate ? figure.Ratio > 1 : figure.Ratio < 1);
        var (better, worse) = isOurs ? (figure.Value, figure.Baseline) : (figure.Baseline, figure.Value);
        var winner = isOurs ? "MiniMilvus" : figure.Product;
        var verdict = factor < FactorMin ? $"{(condition == "" ? "Both" : "both")} are about equal"
            : $"**{winner}** {string.Format(CultureInfo.InvariantCulture, verb, 1 / factor, Round(factor, digits: 2))}";
        return $"{condition}{verdict} ({Round(better)} against {Round(worse)} {figure.Unit.Split(' ')[0]}).";
    }
}
