using MiniMilvus.Experiments;
using static MiniMilvus.Benchmarks.Headline.HeadlineTables;

namespace MiniMilvus.Benchmarks.Headline;

/// <summary>Repeats a few figures of <see cref="HeadlineTables"/> and of the comparison of engines. The better one is bold.</summary>
internal static class ReadmeTable
{
    /// <summary>A smaller difference is within the variation between runs.</summary>
    private const double FactorMin = 1.15;

    /// <param name="find">Returns the figure of the row with this pattern.</param>
    public static string Write(Func<string, Comparison> find)
    {
        var samples = RunFiles.Read("docs/runs/engines", "Freshness").Samples.ToLookup(sample => sample.Setup);
        (string Measure, Comparison Figure)[] rows =
        [
            ("Insert until a search finds the row", Engines("ms", "ordinary", "pgvector", Freshness)),
            ("The same", Engines("ms", "ordinary", "Redis (AOF)", Freshness)),
            ("Outage after `kill -9`, native server", Engines("s", "native", "pgvector", Outage)),
            ("The same, ordinary build", Engines("s", "ordinary", "pgvector", Outage)),
            ("Anonymous memory, ordinary build", Engines("MB", "ordinary", "Redis (AOF)", s => s.Of("anonymous_mb").Mean()?.Value)),
            ("Mapped files in memory", Engines("MB", "ordinary", "Redis (AOF)", s => s.Of("mapped_mb").Mean()?.Value)),
            ("CPU time of a search for ten texts", find("no filter, at rest, metadata index: pgvector")),
            ("The same, filtered to one file", find("one file, at rest, metadata index: pgvector")),
            ("Searches per second, eight clients", find("k 10, recall 0.99, 8 clients: MiniMilvus")),
            ("Searches per CPU second, one client", find("k 10, recall 0.99, one client: MiniMilvus")),
        ];
        return string.Join('\n', ["| measure | MiniMilvus | other |", "|---|---:|---:|", .. rows.Select(r => Line(r.Measure, r.Figure))]);

        Comparison Engines(string unit, string build, string peer, Func<IEnumerable<Sample>, double?> measure)
        {
            return new(Of(new(Backends.Local, build)), Of(new(peer)), unit, peer);

            double Of(Setup setup) => measure(samples[setup]) ?? throw new FormatException($"engines: too few samples of '{setup.Label}'");
        }
    }

    private static double? Freshness(IEnumerable<Sample> samples) => samples.Of("send_to_found_ms", Prober.Insert).Median()?.Value;

    private static double? Outage(IEnumerable<Sample> samples) =>
        samples.Of("outage_s") is { Count: > 0 } kills ? Statistics.Rank([.. kills.Select(s => s.Value).Order()], 50) : null;

    private static string Line(string measure, Comparison figure)
    {
        var isRate = figure.Unit.StartsWith("searches", StringComparison.Ordinal);
        var (unit, advantage) = isRate ? ("", figure.Ratio) : ($" {figure.Unit.Split(' ')[0]}", 1 / figure.Ratio);
        return $"| {measure} | {Cell(figure.Value, advantage)} | {figure.Product}: {Cell(figure.Baseline, 1 / advantage)} |";

        string Cell(double value, double factor) => factor >= FactorMin ? $"**{Round(value)}{unit}**" : $"{Round(value)}{unit}";
    }
}
