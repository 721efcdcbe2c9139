using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace MiniMilvus.Tidy;

/// <summary>
/// docs/benchmarks.md quotes the newest runs of the benchmarks, and hides no target that they missed. The README quotes that page.
/// </summary>
public sealed partial class FigureTests
{
    private const string Page = "docs/benchmarks.md";
    private const string Results = "benchmarks/results";
    private const string Up = "../";

    [Fact]
    public void Every_missed_target_of_the_quoted_runs_stands_on_the_page_in_bold()
    {
        var bold = Bold().Matches(Repository.Read(Page)).SelectMany(m => Number().Matches(m.Value)).CountBy(n => n.Value).ToDictionary();
        // A file may be quoted for some of its benchmarks or figures, while a newer run has replaced others.
        var missed = Quoted().SelectMany(f => Lines(f).Select(l => (File: f, Line: l)))
            .GroupBy(l => (Benchmark(l.Line), Text(l.Line, "data")))
            .SelectMany(g => g.Where(l => g.Key.Item1 is null || Date(l.File) == g.Max(n => Date(n.File))))
            .GroupBy(l => (Text(l.Line, "name"), Text(l.Line, "data")))
            .SelectMany(g => g.Where(l => Date(l.File) == g.Max(n => Date(n.File)))).Select(l => l.Line)
            .Where(l => l.TryGetProperty("holds", out var holds) && holds.ValueKind == JsonValueKind.False)
            .Select(l => (Name: l.GetProperty("name").GetString(), Figure: Figure(l)));
        // Two targets that were missed by as much are two bold figures.
        Repository.None(missed.GroupBy(m => m.Figure).Where(g => g.Count() > bold.GetValueOrDefault(g.Key))
                .SelectMany(g => g.Select(m => $"{m.Name}: {m.Figure}")),
            $"These targets were missed, and {Page} does not show the figure in bold:");
    }

    [Fact]
    public void The_page_quotes_the_newest_run_of_each_benchmark()
    {
        var quoted = Quoted();
        Assert.NotEmpty(quoted);
        var newest = Repository.Files(Results, ".jsonl").SelectMany(f => Lines(f).Select(l => (Date: Date(f), Benchmark: Benchmark(l))))
            .Where(l => l.Benchmark is not null)
            .GroupBy(l => l.Benchmark!).ToDictionary(g => g.Key, g => g.Select(l => l.Date).Max(StringComparer.Ordinal));
        var shown = quoted.SelectMany(f => Lines(f).Select(l => (Benchmark(l) ?? "", Date(f)))).ToHashSet();
        Repository.None(newest.Where(n => !shown.Contains((n.Key, n.Value!))).Select(n => $"{n.Key}: {n.Value}"),
            $"Of these benchmarks there is a newer run than {Page} quotes:");
    }

    [Fact]
    public void Every_stored_run_is_cited() =>
        Repository.None(Repository.Files(Results, ".jsonl").Except(Quoted()), $"{Page} does not cite these runs:");

    [Fact]
    public void Every_figure_of_the_readme_stands_on_the_page()
    {
        var section = Repository.Read("README.md").Split("\n## ").Single(s => s.StartsWith("Figures\n", StringComparison.Ordinal));
        var known = Quantity().Matches(Repository.Read(Page)).Select(m => m.Value).ToHashSet();
        var shown = Quantity().Matches(section).Select(m => m.Value).ToList();
        Assert.NotEmpty(shown);
        Repository.None(shown.Where(q => !known.Contains(q)), $"The README's section Figures has these, and {Page} has not:");
    }

    /// <summary>Other benchmarks measure ingest as their baseline, so a newer run of any of them outdates the headline figure.</summary>
    [Fact]
    public void Readme_has_the_newest_ingest_rate()
    {
        var rates = Quoted().SelectMany(f => Lines(f).Select(l => (Date: Date(f), Line: l)))
            .Where(r => Text(r.Line, "unit") == "rows/s" && Text(r.Line, "name")!.StartsWith("ingest", StringComparison.Ordinal)).ToList();
        var headline = rates.Where(r => Benchmark(r.Line) == "ingest").MaxBy(r => r.Date, StringComparer.Ordinal);
        Assert.Equal(rates.Select(r => r.Date).Max(StringComparer.Ordinal), headline.Date);
        var rounded = Math.Round(headline.Line.GetProperty("value").GetDouble() / 1000) * 1000;
        Assert.Contains(FormattableString.Invariant($"| {rounded:N0} rows/s"), Repository.Read("README.md"), StringComparison.Ordinal);
    }

    /// <summary>The ratio to the reference where there is one, as the page rounds it.</summary>
    private static string Figure(JsonElement line) =>
        (line.TryGetProperty("ratio", out var ratio) && ratio.ValueKind == JsonValueKind.Number ? ratio : line.GetProperty("value"))
            .GetDouble().ToString("0.00", CultureInfo.InvariantCulture);

    /// <summary>The runs that the page links to, as paths from the root.</summary>
    private static List<string> Quoted() =>
        [
            .. new Markdown(Repository.Read(Page)).Links.Select(l => l.Target).Where(
                t => t.StartsWith(Up + Results, StringComparison.Ordinal)
                    && t.EndsWith(".jsonl", StringComparison.Ordinal)).Select(t => t[Up.Length..]).Distinct()];

    private static IEnumerable<JsonElement> Lines(string file) =>
        Repository.Read(file).Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(l => JsonDocument.Parse(l).RootElement);

    private static string? Benchmark(JsonElement line) => Text(line, "benchmark");

    private static string? Text(JsonElement line, string property) => line.TryGetProperty(property, out var text) ? text.GetString() : null;

    private static string Date(string file) => Path.GetFileName(file)[..10];

    [GeneratedRegex(@"\*\*[^*]+\*\*")]
    private static partial Regex Bold();

    [GeneratedRegex(@"\d+\.\d+")]
    private static partial Regex Number();

    /// <summary>A number with its separators: 123,500 or 1.25.</summary>
    [GeneratedRegex(@"\d+(?:[.,]\d+)*")]
    private static partial Regex Quantity();
}
