using System.Globalization;
using System.Text.RegularExpressions;
using MiniMilvus.Benchmarks.Measuring;

namespace MiniMilvus.Benchmarks.Headline;

/// <summary>The generated tables of the benchmark page and the README. Each replaces the paragraph that starts with its marker.</summary>
internal static partial class HeadlineTables
{
    public const string Main = "headline";

    private const string Passages = "passages 1000000 --phases load,rest,replace,restart,uncached", Pgvector = "passages 200000 --peers";
    private const string Startup = "startup NATIVE COMPOSITE", Index = "index --data real", Embedded = "embedded --data real";
    private const string Vectors = "vectors --data real --plot docs/images/vector-servers.svg";
    private const string Documents = "vectors --data documents", Bucket = "bucket cold warm";

    private static readonly Row[] s_rows =
    [
        .. Filter("no filter"),
        .. Filter("a tenth"),
        .. Filter("most rows"),
        .. Filter("one file"),
        new("documents", Documents, "anonymous memory", "documents: memory at rest, without mapped files"),
        .. Build("native"),
        .. Build("composite"),
        new("log", "wal throughput", "1 KiB records, 1 producer: against", "1 KiB records, one producer", "fastest write loop"),
        new("log", "wal throughput", "64 KiB records, 64 producers: against", "64 KiB records, 64 producers", "fastest write loop"),
        new("log", "wal throughput", "64 KiB records, 1 producer: against", "64 KiB records, one producer", "disk limit", "limit: best"),
        new("log", "wal latency", "lone append of 4 KiB", "single 4 KiB append, p50", "write and sync"),
        new("fresh", "ingest", "durable", "durable inserts, burst", "write and sync"),
        new("fresh", "ingest", "sustained", "durable inserts, until indexed"),
        new("fresh", "ingest", "server memory", "memory after the last insert", "raw vectors"),
        new("fresh", "freshness", "hit, p99", "acknowledgment to first hit, p99", "one insert, p50"),
        new("fresh", "strong", "4 shards, during writes", "Strong search during writes to MinIO, p50", "Eventually"),
        new("servers", Vectors, "k 10, recall 0.99, 8 clients: MiniMilvus", "eight clients, recall@10 0.99"),
        new("servers", Vectors, "k 100, recall 0.99, 8 clients: MiniMilvus", "eight clients, recall@100 0.99"),
        new("servers", Vectors, "k 10, recall 0.99, one client: MiniMilvus", "one client, recall@10 0.99"),
        new("servers", Vectors, "MiniMilvus: CPU to load", "CPU to load and index", "Redis", "Redis.*: CPU to load"),
        new("embedded", Embedded, "warm search", "embedded: warm search"),
        new("embedded", Embedded, "reopen", "embedded: reopen and first search"),
        new("embedded", Embedded, "recall", "embedded: recall@10"),
        new("embedded", Embedded, "load", "embedded: load"),
        new("embedded", Embedded, "memory", "embedded: peak memory after reopening"),
        new("embedded", Embedded, "disk", "embedded: disk space"),
        new("index", Index, "build: rows/s", "indexing"),
        new("index", Index, "by codes.*0.95", "search at recall@10 0.95"),
        new("index", Index, "by codes.*0.99", "search at recall@10 0.99"),
        new("index", Index, "by whole vectors.*0.95", "at 0.95, without quantization"),
        new("index", Index, "filtered search, 10 %", "at 0.95, with a filter that passes 10%"),
        new("index", Index, "memory of graph", "memory of graph and vectors"),
        new("quorum", "wal quorum", "lone append of 1 KiB, p50", "single 1 KiB append, p50", "minimal sender"),
        new("quorum", "wal quorum", "lone append of 1 KiB, p99", "the same, p99", "minimal sender"),
        new("quorum", "wal quorum", "1 KiB records: acked", "1 KiB records, one producer", "minimal sender"),
        new("s3", "wal s3", "1 KiB records, 1 producer: against", "1 KiB records, one producer", "AWS SDK"),
        new("s3", "wal s3", "64 KiB records, 1 producer: against", "64 KiB records, one producer", "AWS SDK"),
        new("s3", "wal s3", "1 KiB records: catch-up", "verified read of 1 KiB records", "AWS SDK"),
        new("s3", "wal s3", "lone append", "single 4 KiB append, `maxInterval` 0, p50", "one PUT"),
        new("subscribe", "subscribe", "tail, ack to subscriber, p99", "acknowledgment to subscriber, p99"),
        new("subscribe", "subscribe", "tail, send to subscriber, p99", "send to subscriber, p99"),
        new("subscribe", "subscribe", "catch-up, 100 rows", "catch-up, 100 rows per write"),
        new("bucket", Bucket, "warm: search time", "warm search"),
        new("bucket", Bucket, "no cache: search time", "cold search", "warm", "warm: search time"),
        new("bucket", Bucket, "restarted: search time", "first search after a restart", "cold", "no cache: search time"),
        new("bucket", Bucket, "no cache: recall", "cold search, recall@10", "warm", "warm: recall"),
        new("passages", Passages, "^indexed: time", "time to load and index", "inserts alone", "^loaded: time"),
        new("passages", Passages, "^indexed: total CPU", "CPU to load and index", "until the last insert", "^loaded: total CPU"),
        new("passages", Passages, "^indexed: written", "written by then"),
        new("passages", Passages, "^indexed: on disk", "on disk by then"),
        new("passages", Passages, "^loaded: anonymous", "memory after the last insert, without mapped files"),
        new("passages", Passages, "until indexed: first", "first hybrid search after the load", "at rest", "rest, hybrid: p50"),
        new("passages", Passages, "until indexed: .*p50", "hybrid search while indexing, p50", "at rest", "rest, hybrid: p50"),
        Request("dense", "dense search"),
        Request("a tenth", "filtered to a tenth"),
        Request("a hundredth", "filtered to a hundredth"),
        Request("one file", "filtered to one file"),
        Request("BM25", "BM25 search"),
        Request("hybrid", "hybrid search"),
        new("passages", Passages, "rest, dense: recall", "dense search, recall@10"),
        new("passages", Passages, "rest, a tenth: recall", "filtered to a tenth, recall@10"),
        new("passages", Passages, "^rebooted: time", "first result after a crash, no file cached", "cached", "^restarted: time"),
        new("passages", Passages, "^rebooted: read", "read by then"),
        .. Uncached("dense"),
        .. Uncached("hybrid"),
        new("pgvector", Pgvector, "^MiniMilvus: CPU", "CPU to load and index", "pgvector", "^pgvector.*: CPU to load"),
        .. IndexedFilter("no filter"),
        .. IndexedFilter("a tenth"),
        .. IndexedFilter("most rows"),
        .. IndexedFilter("one file"),
    ];

    public static string[] CommandsOf(string suite) => SuiteOf(suite) == suite
        ? [.. s_rows.Where(row => SuiteOf(row.Table) == suite).Select(row => row.Command).Distinct()]
        : throw new ArgumentException($"headline: expected servers, passages, pgvector or no name, found '{suite}'");

    public static void Write(string suite, string origin, ILookup<string, Measurement> results)
    {
        foreach (var page in (string[])["docs/benchmarks.md", "README.md"])
        {
            File.WriteAllText(page, Generated().Replace(File.ReadAllText(page),
                m => page == "README.md" || SuiteOf(m.Groups[2].Value) == suite ? m.Groups[1].Value + Text(m.Groups[2].Value) : m.Value));
        }

        string Text(string table) => table.Split('_')[^1] switch
        {
            "origin" => origin,
            "readme" => ReadmeTable.Write(pattern => Read(s_rows.Single(row => row.Pattern == pattern), results)),
            _ => "| metric | measured | baseline | ratio |\n|---|---|---|---|\n"
                + string.Join('\n', s_rows.Where(row => row.Table == table).Select(row => Line(row.Label, Read(row, results)))),
        };
    }

    /// <summary>Tables that take long, and those that the README repeats, are measured and stored separately.</summary>
    private static string SuiteOf(string marker) => marker.Split('_')[0] switch
    {
        ("passages" or "pgvector" or "servers") and var suite => suite,
        "documents" => "servers",
        _ => Main,
    };

    private static Row Request(string name, string label) =>
        new("passages", Passages, $"rest, {name}: CPU", label, "after replacements", $"after changes, {name}: CPU");

    private static Row[] Uncached(string name) =>
    [
        new("passages", Passages, $"uncached, {name}: p50", $"{name} search, no column cached"),
        new("passages", Passages, $"uncached, {name}: read", "read by that search"),
    ];

    private static Row[] IndexedFilter(string name) =>
    [
        new("pgvector", Pgvector, $"^{name}, at rest", $"dense search, {name}"),
        new("pgvector", Pgvector, $"^{name}, replacing", "while files are replaced"),
    ];

    private static Row[] Filter(string name) =>
    [
        new("documents", Documents, $"{name}, at rest: pgvector", $"document search, {name}"),
        new("documents", Documents, $"{name}, at rest, metadata index: pgvector", "the same", "pgvector with B-trees"),
        new("documents", Documents, $"{name}, replacing.*pgvector", "while files are replaced", "pgvector with B-trees"),
    ];

    private static Row[] Build(string kind) =>
    [
        new("builds", Startup, $"{kind}: launch to the first result", $"{kind}: launch to first result"),
        new("builds", Startup, $"{kind}: peak memory", $"{kind}: resident memory by then"),
        new("builds", Startup, $"{kind}: .*unflushed", $"{kind}: recovery"),
        new("builds", Startup, $"{kind}: .*first second", $"{kind}: CPU per search, first second", "warm", $"{kind}: .*warm"),
        new("builds", $"search 30000 --server {kind.ToUpperInvariant()} --before JIT", "searches/s", $"{kind}: warm search", "JIT"),
    ];

    private static string Line(string label, Comparison figure)
    {
        var measured = $"{Round(figure.Value)} {figure.Unit}".TrimEnd();
        return $"| {label} | {measured} | {figure.Peer}: {Round(figure.Baseline)} | {Round(figure.Ratio, digits: 2)} |";
    }

    private static Comparison Read(Row row, ILookup<string, Measurement> results)
    {
        var figure = Find(row.Pattern);
        var baseline = (row.BaselinePattern is null ? figure.Reference : Find(row.BaselinePattern).Value)
            ?? throw new FormatException($"{row.Command}: '{figure.Name}' has no baseline; install the peer and measure again");
        var unit = figure.Unit switch { "us" => "µs", "QPS" => "searches/s", var other => other };
        return new(figure.Value, baseline, unit, row.Baseline ?? figure.ReferenceName);

        Measurement Find(string pattern) => results[row.Command].FirstOrDefault(m => Regex.IsMatch(m.Name, pattern))
            ?? throw new FormatException($"{row.Command}: expected a figure that matches '{pattern}', found none");
    }

    public static string Round(double value, int digits = 3) =>
        double.Parse(value.ToString($"G{digits}", CultureInfo.InvariantCulture), CultureInfo.InvariantCulture)
            .ToString("#,0.###", CultureInfo.InvariantCulture);

    [GeneratedRegex(@"(<!--headline:(\w+)-->\n).+(\n.+)*")]
    private static partial Regex Generated();

    /// <param name="Pattern">Matches the name of a figure of the command.</param>
    /// <param name="BaselinePattern">Matches another figure, which replaces the first one's own reference.</param>
    private sealed record Row(
        string Table, string Command, string Pattern, string Label, string? Baseline = null, string? BaselinePattern = null);
}
