using System.Text.RegularExpressions;

namespace MiniMilvus.Benchmarks.Headline;

/// <summary>Generates the tables of docs/benchmarks.md. Each replaces the paragraph that starts with its marker.</summary>
internal static partial class HeadlineTables
{
    public const string Page = "docs/benchmarks.md";
    public const string NotMeasured = "not measured";

    public static string Rewrite(string page, IReadOnlyList<StoredRun> runs) => Replace(page, marker => marker switch
    {
        "origin" => Origin(runs),
        "plot" => RecallPlot.Paragraph(runs),
        _ => Table(marker, runs),
    });

    public static string Replace(string page, Func<string, string> textOf) =>
        Generated().Replace(page, match => match.Groups[1].Value + textOf(match.Groups[2].Value));

    /// <summary>Says how many repeats the figures have, and what follows if they are too few.</summary>
    public static string DescribeRepeats(IEnumerable<int> counts)
    {
        var fewest = counts.Min();
        return fewest >= Spread.RepeatsMin
            ? $"Each figure has at least {fewest} repeats."
            : $"**Some figures have fewer than {Spread.RepeatsMin} repeats, and mark no winner.** A single repeat has no range.";
    }

    public static string DescribeCommits(IEnumerable<string> commits)
    {
        string[] distinct = [.. commits.Select(commit => commit[..Math.Min(7, commit.Length)]).Distinct()];
        return $"{(distinct.Length == 1 ? "commit" : "commits")} {string.Join(", ", distinct)}";
    }

    private static string Origin(IReadOnlyList<StoredRun> runs)
    {
        if (runs.Count == 0)
        {
            throw new FormatException($"{StoredRun.ResultFile}: expected at least one run, found none");
        }

        var processor = StoredRun.CommonProcessor(runs.Select(run => run.Machine), $"delete {StoredRun.ResultFile} and measure again");
        var systems = runs.Select(run => $"{run.Machine.OperatingSystem} and {run.Machine.Runtime}").Distinct();
        var repeats = HeadlineRow.Benchmarks.Select(benchmark => runs.Count(run => run.Benchmark == benchmark));
        return $"Measured at {DescribeCommits(runs.Select(run => run.Commit))}, on {processor} with {string.Join("; ", systems)} "
            + $"([results](../{StoredRun.ResultFile})). {DescribeRepeats(repeats)}";
    }

    private static string Table(string name, IReadOnlyList<StoredRun> runs)
    {
        var rows = Array.FindAll(HeadlineRow.All, row => row.Table == name);
        if (rows.Length == 0)
        {
            throw new FormatException($"{Page}: expected the marker of a table, found '{name}'");
        }

        var hasBaselines = Array.Exists(rows, row => row.Compare(runs) is not null);
        var header = hasBaselines
            ? "| measure | MiniMilvus | baseline | ratio |\n|---|---:|---:|---:|"
            : "| measure | MiniMilvus |\n|---|---:|";
        return string.Join('\n', [header, .. rows.Select(row => Line(row, runs))]);
    }

    private static string Line(HeadlineRow row, IReadOnlyList<StoredRun> runs)
    {
        var repeats = row.In(runs);
        if (repeats.Count == 0)
        {
            return $"| {row.Label} | {NotMeasured} |";
        }

        if (row.Compare(runs) is not { } comparison)
        {
            return $"| {row.Label} ({repeats[0].Unit}) | {Spread.Of(repeats.Select(figure => figure.Value))} |";
        }

        var ratio = Spread.Of(repeats.Select(figure => figure.Value / figure.Reference!.Value));
        return $"| {row.Label} ({comparison.Unit}) | {comparison.OurCell} | {comparison.BaselineCell} | {ratio} |";
    }

    [GeneratedRegex(@"(<!--headline:(\w+)-->\n).+(\n.+)*")]
    private static partial Regex Generated();
}
