using System.Globalization;
using MiniMilvus.Experiments;
using static MiniMilvus.Benchmarks.Headline.HeadlineTables;

namespace MiniMilvus.Benchmarks.Headline;

/// <summary>Repeats a few figures of <see cref="HeadlineTables"/> and of the comparison of engines as sentences.</summary>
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
            Engines(),
            "| [A million passages](docs/benchmarks.md#a-million-passages), synthetic, with BM25 | no other system | "
            + $"Loading and indexing take {Alone("^indexed: time")}.<br>A hybrid search needs {Alone("rest, hybrid: CPU")} time.<br>"
            + $"After a crash, with no file cached, the first answer takes {Alone("^rebooted: time")}. |",
            Documents("Search for ten texts, filtered to a tenth of the rows", "a tenth"),
            Documents("Search for ten texts, filtered to one file", "one file"),
            Line("Search for ten keys",
                ("With eight clients, ", "k 10, recall 0.99, 8 clients: MiniMilvus", Speed),
                ("To load and index, ", "MiniMilvus: CPU to load", Cpu),
                ("As a fixed cost, ", "MiniMilvus: fixed", Memory),
                ("Per row, ", "MiniMilvus: memory per row", Memory)),
            Line("Embedded in a program", ("In a search, ", "warm search", Speed), ("From start to first answer, ", "reopen", Speed)));

        string Alone(string pattern) => $"{Round(find(pattern).Value)} {find(pattern).Unit}";

        string Documents(string workload, string filter) => Line(workload,
            ("At rest, ", $"{filter}, at rest, metadata index: pgvector", Cpu),
            ("While files are replaced, ", $"{filter}, replacing.*pgvector", Cpu));

        string Line(string workload, params (string Condition, string Pattern, string Verb)[] claims) =>
            $"| {workload} | {find(claims[0].Pattern).Product} | "
            + $"{string.Join("<br>", claims.Select(claim => Sentence(claim.Condition, find(claim.Pattern), claim.Verb)))} |";
    }

    private static string Engines()
    {
        var samples = RunFiles.Read("docs/runs/engines", "Freshness").Samples.ToLookup(sample => sample.Setup.Backend);
        return "| [Freshness and recovery](docs/experiments.md#compare-engines), with 100,000 rows | pgvector, Redis | "
            + $"A search finds an insert after {Figures(" ms", s => s.Of("send_to_found_ms", Prober.Insert).Median())}.<br>"
            + $"After `kill -9`, writes resume in {Figures(" s", s => s.Of("write_outage_s").Mean())}.<br>"
            + $"Acknowledged writes lost: {Figures("", s => s.Of("lost_rows").Sum(lost => lost.Value))}. |";

        string Figures(string unit, Func<IEnumerable<Sample>, Estimate?> estimate)
        {
            return $"{Of(Backends.Local)}{unit} (pgvector: {Of("pgvector")}, Redis: {Of("Redis (AOF)")})";

            string Of(string backend) =>
                Round(estimate(samples[backend])?.Value ?? throw new FormatException($"engines: too few samples of '{backend}'"));
        }
    }

    private static string Sentence(string condition, Comparison figure, string verb)
    {
        var isRate = figure.Unit.EndsWith("/s", StringComparison.Ordinal);
        var (factor, isOurs) = (Math.Max(figure.Ratio, 1 / figure.Ratio), isRate ? figure.Ratio > 1 : figure.Ratio < 1);
        var (better, worse) = isOurs ? (figure.Value, figure.Baseline) : (figure.Baseline, figure.Value);
        var winner = isOurs ? "MiniMilvus" : figure.Product;
        var verdict = factor < FactorMin ? "both are about equal"
            : $"**{winner}** {string.Format(CultureInfo.InvariantCulture, verb, 1 / factor, Round(factor, digits: 2))}";
        return $"{condition}{verdict} ({Round(better)} against {Round(worse)} {figure.Unit.Split(' ')[0]}).";
    }
}
