using MiniMilvus.Benchmarks.Measuring;

namespace MiniMilvus.Benchmarks.Headline;

/// <summary>A row of docs/benchmarks.md.</summary>
/// <param name="Table">The name in the table's marker.</param>
/// <param name="Benchmark">The command line that measures it.</param>
/// <param name="Figure">The name of the measurement. Its reference is the baseline.</param>
/// <param name="Baseline">Replaces the name of that reference.</param>
internal sealed record HeadlineRow(string Table, string Benchmark, string Figure, string Label, string? Baseline = null)
{
    public static readonly HeadlineRow[] All =
    [
        new("documents", "documents", "no filter, at rest", "No filter"),
        new("documents", "documents", "a tenth, at rest", "Filtered to a tenth"),
        new("documents", "documents", "one file, at rest", "Filtered to one file"),
        new("documents", "documents", "no filter, replacing", "No filter, while files are replaced"),
        new("servers", "vectors", "8 clients", "Eight clients"),
        new("servers", "vectors", "one client", "One client"),
        new("servers", "vectors", "CPU to load and index", "Load and index"),
        new("embedded", "embedded", "warm search, p50", "Search after five seconds, p50"),
        new("embedded", "embedded", "reopen and first search", "Reopen and first search"),
        new("embedded", "embedded", "peak memory after reopening", "Peak memory after reopening"),
        new("log", "wal throughput", "local, 1 KiB records, 1 producer: against the best", "1 KiB records", "write loop"),
        new("log", "wal throughput", "local, 64 KiB records, 1 producer: against the limit", "64 KiB records", "disk limit"),
        new("log", "wal latency", "local, lone append of 4 KiB, p50", "Single 4 KiB append, p50", "write and sync"),
        new("quorum", "wal quorum", "quorum, 1 KiB records: acked", "1 KiB records", "minimal sender"),
        new("quorum", "wal quorum", "quorum, lone append of 1 KiB, p50", "Single 1 KiB append, p50", "minimal sender"),
        new("s3", "wal s3", "S3, 64 KiB records, 1 producer: against the best", "64 KiB records", "AWS SDK"),
        new("s3", "wal s3", "S3, lone append of 4 KiB at maxInterval 0, p50", "Single 4 KiB append, `maxInterval` 0, p50", "one PUT"),
        new("strong", "strong", "Strong search during writes, p50", "Strong search, p50"),
        new("passages", "passages", "time until the last insert", "Until the last insert is acknowledged"),
        new("passages", "passages", "time until indexed", "Until the flushed rows are indexed"),
        new("passages", "passages", "anonymous memory after the last insert", "Anonymous memory after the last insert"),
        new("passages", "passages", "disk space when indexed", "Disk space when indexed"),
        new("passages", "passages", "dense search", "Dense search"),
        new("passages", "passages", "neighbors missed", "Nearest neighbors that it misses"),
        new("passages", "passages", "hybrid search", "Hybrid search"),
        new("passages", "passages", "first result after a crash", "First Strong result after `kill -9`"),
    ];

    public static IEnumerable<string> Benchmarks => All.Select(row => row.Benchmark).Distinct();

    /// <summary>The figure in each repeat of the benchmark.</summary>
    /// <exception cref="FormatException">A repeat lacks it.</exception>
    public List<Measurement> In(IEnumerable<StoredRun> runs) =>
    [
        .. runs.Where(run => run.Benchmark == Benchmark).Select(run => run.Figures.FirstOrDefault(figure => figure.Name == Figure)
            ?? throw new FormatException($"{Benchmark}: expected the figure '{Figure}', found none")),
    ];

    /// <returns>Null if the row is not measured, or has no baseline.</returns>
    public Comparison? Compare(IEnumerable<StoredRun> runs)
    {
        var repeats = In(runs);
        if (repeats is not [{ Reference: not null } first, ..])
        {
            return null;
        }

        var ours = Spread.Of(repeats.Select(figure => figure.Value));
        var baseline = Spread.Of(repeats.Select(figure => figure.Reference!.Value));
        return new(ours, baseline, Baseline ?? first.ReferenceName, first.Unit == "us" ? "µs" : first.Unit);
    }
}
