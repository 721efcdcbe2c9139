using MiniMilvus.Experiments;

namespace MiniMilvus.Benchmarks.Headline;

/// <summary>The README's figures: a few rows of the benchmark page, and of the experiments' comparison of engines.</summary>
internal sealed class ReadmeTable(IReadOnlyList<StoredRun> runs, RunRecord engines, IReadOnlyList<Sample> samples)
{
    public const string Page = "README.md";
    public const string EnginesFolder = "docs/runs/engines";
    private const string Ordinary = "ordinary", Native = "native", Pgvector = "pgvector", Redis = "Redis (AOF)";

    public string Rewrite(string page) => HeadlineTables.Replace(page, marker => marker switch
    {
        "origin" => Origin(),
        "readme" => Table(),
        _ => throw new FormatException($"{Page}: expected the marker origin or readme, found '{marker}'"),
    });

    private string Origin()
    {
        var processor = StoredRun.CommonProcessor(
            runs.Select(run => run.Machine).Append(engines.Machine),
            $"repeat the run in {EnginesFolder} on the benchmarks' processor, and then run headline --tables");
        var commits = HeadlineTables.DescribeCommits(runs.Select(run => run.Commit).Prepend(engines.Commit));
        var repeats = Rows().Select(row => row.Figure is { } figure ? Math.Min(figure.Ours.Repeats, figure.Baseline.Repeats) : 0);
        return $"Measured at {commits}, on {processor}. {HeadlineTables.DescribeRepeats(repeats)}";
    }

    private string Table()
    {
        var lines = Rows().Select(row => row.Figure is { } figure
            ? $"| {row.Measure} ({figure.Unit}) | {row.Build} | {figure.OurCell} | {figure.BaselineCell} |"
            : $"| {row.Measure} | {row.Build} | {HeadlineTables.NotMeasured} | |");
        return string.Join('\n', ["| measure | build | MiniMilvus | other |", "|---|---|---:|---:|", .. lines]);
    }

    private (string Measure, string Build, Comparison? Figure)[] Rows() =>
    [
        Engine("Insert until a Strong search finds the row", "ms", Ordinary, Pgvector, "send_to_found_ms", Prober.Insert),
        Engine("The same", "ms", Ordinary, Redis, "send_to_found_ms", Prober.Insert),
        Engine("Outage after `kill -9`", "s", Ordinary, Pgvector, "outage_s"),
        Engine("The same", "s", Native, Pgvector, "outage_s"),
        Engine("Anonymous memory", "MB", Ordinary, Redis, "anonymous_mb"),
        Engine("Mapped files in memory", "MB", Ordinary, Redis, "mapped_mb"),
        Benchmark("Strong search for ten texts", "no filter, at rest"),
        Benchmark("The same, filtered to one file", "one file, at rest"),
        Benchmark("Bounded search, eight clients", "8 clients"),
        Benchmark("The same, one client", "one client"),
    ];

    private (string, string, Comparison?) Benchmark(string measure, string figure) =>
        (measure, Ordinary, HeadlineRow.All.Single(row => row.Figure == figure).Compare(runs));

    private (string, string, Comparison?) Engine(
        string measure, string unit, string build, string peer, string metric, string? series = null)
    {
        return (measure, build, new(Of(new(Backends.Local, build)), Of(new(peer)), peer.Split(' ')[0], unit));

        // The samples of one repeat share a process, so each repeat contributes only its median.
        Spread Of(Setup setup)
        {
            var repeats = samples.Where(sample => sample.Setup == setup).Of(metric, series).ToLookup(s => s.Repeat, s => s.Value);
            return repeats.Count > 0
                ? Spread.Of(repeats.Select(values => Spread.Of(values).Median))
                : throw new FormatException($"{EnginesFolder}: expected samples of {metric} for '{setup.Label}', found none");
        }
    }
}
