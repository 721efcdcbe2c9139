using System.Globalization;

namespace MiniMilvus.Experiments;

/// <summary><c>compare A B</c>: overlays two runs and lists the differences that exceed the noise.</summary>
internal static class Comparison
{
    private const int ConsoleRowsMax = 20;

    private const string Limit = "Noise is the variation between the repeats within each run. It does not capture drift between runs, such "
        + "as a busier machine; compare two runs of the same setup to see that. With few repeats, a real "
        + "difference can stay within the noise.";

    private const string Method = "A cell is one metric of one experiment, setup, series and x; a timeline's x values are pooled. Each "
        + "repeat of a cell is reduced to its median, or to its mean if all values are 0 or 1, so a change in the tail alone is not "
        + "detected. Welch's t-test compares the repeats of the two runs, on a logarithmic scale if all are positive; A and B are "
        + "then geometric means. The Benjamini-Hochberg procedure limits the expected share of false discoveries to 5 %. "
        + "comparison.csv lists every common cell.";

    /// <returns>The exit code: 1 if either run has a violation, 3 if a plot failed, else 0.</returns>
    public static int Run(string program, IReadOnlyList<Experiment> experiments, string a, string b, string output, TextWriter console)
    {
        var ((recordA, samplesA), (recordB, samplesB)) = (RunFiles.Read(a, program), RunFiles.Read(b, program));
        var (common, onlyA, onlyB) = Difference.Between(samplesA, samplesB, experiments);
        var folder = RunFolder.Create(output, $"{program}-compare", DateTimeOffset.UtcNow);
        RunFiles.WriteCsv(
            Path.Combine(folder, "comparison.csv"),
            ["experiment", "backend", "variant", "series", "x", "metric", "a", "b", "repeats_a", "repeats_b", "p", "verdict"],
            common.Select(d => new object[]
            {
                d.Cell.Experiment, d.Cell.Setup.Backend, d.Cell.Setup.Variant, d.Cell.Series, d.Cell.X ?? (object)"", d.Cell.Metric,
                d.A, d.B, d.RepeatsA, d.RepeatsB, double.IsNaN(d.P) ? "" : d.P, Describe(d.Verdict),
            }));

        var plots = Report.WritePlots(folder, [.. Label(samplesA, "A"), .. Label(samplesB, "B")], experiments, [recordA, recordB]);
        string[] violations = [.. recordA.Violations.Select(v => $"A: {v}"), .. recordB.Violations.Select(v => $"B: {v}")];
        string[] runs = [$"A: {a} ({Report.Summary(recordA, samplesA)})", $"B: {b} ({Report.Summary(recordB, samplesB)})"];
        var summary = Summarize(common, onlyA, onlyB);
        var changes = common.Where(d => d.IsMeasurable).OrderBy(d => d.Verdict).Select(Row).ToList();
        var properties = DifferentProperties(recordA, recordB);
        var (title, page) = ($"MiniMilvus: {program}, A against B", Path.Combine(folder, Report.FileName));
        File.WriteAllText(page, Html.Page(title,
        [
            Html.Violations(violations),
            Report.Banner(recordA, "Run A"),
            Report.Banner(recordB, "Run B"),
            Html.Element("h1", title),
            .. runs.Select(run => Html.Element("p", run, "soft")),
            Html.Element("p", summary, "finding"),
            Html.Element("p", Limit),
            Html.Table([["cell", "A", "B", "change", "verdict"], .. changes]),
            Html.Element("h2", "How the runs differ"),
            properties.Count == 0 ? Html.Element("p", "Commit, machine and settings are the same.") : "",
            Html.Table([["property", "A", "B"], .. properties]),
            Html.List([.. recordA.Notes.Select(note => $"A: {note}"), .. recordB.Notes.Select(note => $"B: {note}")]),
            .. plots.Select(plot => plot.Html),
            Html.Element("h2", "Method"),
            Html.Element("p", Method),
        ]));

        string[] lines =
        [
            .. violations.Select(violation => $"VIOLATION in {violation}"),
            .. runs,
            .. properties.Select(p => $"{p[0]}: {p[1]} in A, {p[2]} in B"),
            "",
            summary,
            .. changes.Take(ConsoleRowsMax).Select(row => $"  {row[0]}: {row[1]} -> {row[2]} ({row[3]}), {row[4]}"),
            .. changes.Count > ConsoleRowsMax ? [$"  and {changes.Count - ConsoleRowsMax} more in the report"] : Array.Empty<string>(),
            Limit,
            .. plots.Where(plot => plot.Figure.Panels.Count == 0).Select(plot => $"{plot.Figure.Title}\n{plot.Figure.Finding}"),
            $"Written: {page}",
        ];
        Array.ForEach(lines, console.WriteLine);
        return violations.Length > 0 ? 1 : plots.Exists(plot => plot.Figure.Name == Report.ErrorName) ? 3 : 0;
    }

    private static IEnumerable<Sample> Label(List<Sample> samples, string run) =>
        samples.Select(s => s with { Setup = s.Setup with { Variant = s.Setup.Variant.Length == 0 ? run : $"{s.Setup.Variant}, {run}" } });

    private static string Summarize(List<Difference> common, int onlyA, int onlyB)
    {
        var (constant, unknown) = (Count(Verdict.ConstantButDifferent), Count(Verdict.CannotTell));
        return (common.Count == 0 ? "The runs have no cell in common."
                : unknown == common.Count ? "Cannot tell whether the runs differ: that takes at least two repeats in each."
                : $"Differences that exceed the noise: {Count(Verdict.ExceedsNoise)} of {common.Count - unknown} cells.")
            + (constant > 0 ? $" Cells that differ but do not vary between repeats, and so cannot be tested: {constant}." : "")
            + (unknown > 0 && unknown < common.Count ? $" Cannot tell for cells with fewer than two repeats: {unknown}." : "")
            + (onlyA + onlyB > 0 ? $" Cells in only one run: {onlyA} in A, {onlyB} in B." : "");

        int Count(Verdict verdict) => common.Count(d => d.Verdict == verdict);
    }

    private static string[] Row(Difference d)
    {
        var at = d.Cell.X is { } x ? $"x = {Statistics.Format(x)}" : "";
        string[] parts = [d.Cell.Experiment, d.Cell.Setup.Label, d.Cell.Series, at, d.Cell.Metric];
        var cell = string.Join(", ", parts.Where(part => part.Length > 0));
        var change = (d.B > d.A ? "+" : "") + (d.A > 0 ? $"{Statistics.Format((d.B - d.A) / d.A * 100)} %" : Statistics.Format(d.B - d.A));
        var p = double.IsNaN(d.P) ? "" : string.Create(CultureInfo.InvariantCulture, $" (p = {d.P:G2})");
        return [cell, Statistics.Format(d.A), Statistics.Format(d.B), change, Describe(d.Verdict) + p];
    }

    private static string Describe(Verdict verdict) => verdict switch
    {
        Verdict.ExceedsNoise => "exceeds noise",
        Verdict.WithinNoise => "within noise",
        Verdict.ConstantButDifferent => "constant but different",
        _ => "cannot tell",
    };

    /// <summary>Server settings are compared only where both runs have them: a run against an address has none.</summary>
    private static List<string[]> DifferentProperties(RunRecord a, RunRecord b)
    {
        var (first, second) = (Report.Properties(a), Report.Properties(b));
        return
        [
            .. first.Keys.Union(second.Keys)
                .Select(key => new[] { key, first.GetValueOrDefault(key, "not set"), second.GetValueOrDefault(key, "not set") })
                .Concat(a.ServerSettings.Select(s => new[] { s.Key, s.Value, b.ServerSettings.GetValueOrDefault(s.Key, s.Value) }))
                .Append(["status", a.Status.ToString(), b.Status.ToString()])
                .Where(row => row[1] != row[2]),
        ];
    }
}
