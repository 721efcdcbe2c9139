using System.CommandLine;

namespace MiniMilvus.Recovery;

/// <summary>How long do writes, reads and flushes stop when one link of a cluster is cut and stays cut?</summary>
internal sealed class Partitions() : Experiment("partitions", order: 8)
{
    public const string Silent = "silent", Refused = "refused";
    public const double OutageSecondsMax = 15;
    public static readonly string[] Calls = ["write", "read", "flush"];

    private const string LinksOption = "--links", CutsOption = "--cuts", HoldOption = "--hold";
    private const int DefaultHoldSeconds = 20, HoldSecondsMax = 3600;
    private static readonly string[] s_cuts = [Silent, Refused];

    /// <summary>CALLER:PEER. A role stands for its node that serves the clients, and <c>logstores</c> for all log stores.</summary>
    private static readonly string[] s_links =
    [
        .. From("proxy", "coordinator", "streamingnode", "querynode", "minio"),
        .. From("streamingnode", "coordinator", "logstores", "minio"),
        .. From("querynode", "coordinator", "streamingnode", "logstores", "minio"),
        .. From("datanode", "coordinator", "streamingnode", "logstores", "minio"),
        .. From("logstore", "coordinator", "minio"),
        .. From("coordinator", "etcd", "streamingnode", "querynode", "datanode", "logstores", "minio"),
        .. From("all", "coordinator", "streamingnode", "querynode", "logstore"),
    ];

    public static Option<string>[] OwnOptions =>
    [
        new NamesOption(LinksOption, "The links that partitions cuts, such as streamingnode:minio,all:querynode (default: each)", s_links),
        new NamesOption(CutsOption, "How partitions cuts them (default silent,refused)", s_cuts),
        RunOptions.Text(HoldOption, "S", $"The minimum duration of each cut in seconds (default {DefaultHoldSeconds})"),
    ];

    public override string OptionHelp => "Cut each link of a cluster of processes instead; about half an hour per repeat and backend";

    public override IReadOnlyList<(string Name, string Meaning)> Columns =>
    [
        ("series", $"CALLER:PEER and the kind of cut, or {Failover.NoFault}"),
        .. Calls.Select(call => ($"{call}_gap_ms", $"the longest time without a successful {call} while the link was cut")),
        .. Calls.Select(call => ($"{call}_stalled", "1 if the gap lasted until the repair, and so is only a lower bound")),
        ("failed_calls", "calls that returned an error, or were abandoned with their proxy"),
        ("repair_gap_ms", "the longest time without a successful write or read from the repair until all nodes are in use again"),
    ];

    public static void Validate(RunSettings run) => RunOptions.Require(
        run.Options.GetValueOrDefault(HoldOption) is null or [> 0 and <= HoldSecondsMax],
        $"{HoldOption}: expected one number from 1 to {HoldSecondsMax}");

    public override int Repeats(RunSettings run) => new Failover().Repeats(run);

    public override IEnumerable<string> Select(IReadOnlyList<string> backends) => new Failover().Select(backends);

    public override IReadOnlyList<string> Options => [.. Common, RowsOption, LinksOption, CutsOption, HoldOption];

    public override async Task MeasureAsync(Trial trial, CancellationToken ct)
    {
        var run = trial.Run;
        if (trial.Setup.Backend == Backends.S3Bucket && run.S3 is null && !OwnCluster.CanStartMinio)
        {
            trial.Note("bucket", "skipped, because it needs --s3 URL, or minio on the PATH");
            return;
        }

        var cuts = from link in run.Names.GetValueOrDefault(LinksOption, s_links)
                   from kind in run.Names.GetValueOrDefault(CutsOption, s_cuts)
                   select (link, kind);
        await using var cluster = await trial.StartClusterAsync(ct, cutsLinks: true);
        var collection = await TestCollection.CreateAsync(cluster, trial.Seed, trial.Rows(5_000), ct);
        var holdSeconds = trial.State("seconds", run.Options.GetValueOrDefault(HoldOption, [DefaultHoldSeconds])[0]);
        await new PartitionRun(trial, cluster, collection, holdSeconds).RunAsync(trial.Shuffled(cuts), ct);
        trial.Note($"rows of repeat {trial.Repeat}", $"{await trial.VerifyAsync(collection, ct)}");
    }

    public override IEnumerable<Figure> Plot(IReadOnlyList<Sample> samples)
    {
        var (setups, measured) = (samples.BySetup(), samples.SelectMany(s => s.Series.Split(' ')).ToHashSet());
        string[] links = [Failover.NoFault, .. s_links.Where(measured.Contains)];
        var rows = new Axis("") { Categories = [.. links.Select(link => link.Replace(":", " → ", StringComparison.Ordinal))] };
        yield return new(
            Name,
            "Outages while a link is cut",
            "Two processes of each role run on this machine. Each row cuts the connections that one serving node, or all nodes, open to a "
            + "peer. Three clients insert, read with Strong consistency and flush, one call at a time. They change the proxy when its "
            + $"health check fails. A flush gap includes a pause of {PartitionRun.FlushPause.TotalSeconds} s.",
            string.Join(' ', setups.Select(Finding)),
            [.. setups.Select(setup => new Panel(setup.Key.Label, new(""), rows, [.. ColumnsOf(setup)]))])
        {
            Subtitles =
            [
                $"Longest time without a successful call, in seconds, over all repeats. Red: above {OutageSecondsMax} s. "
                + "\">\": until the repair.",
            ],
        };

        IEnumerable<Cells> ColumnsOf(IEnumerable<Sample> setup) =>
            from kind in s_cuts.Where(measured.Contains)
            from call in Calls
            let cells = links.Select(link => CellOf(setup, call, link == Failover.NoFault ? link : $"{link} {kind}"))
            select new Cells(kind, call, [.. cells], OutageSecondsMax) { Color = Name };
    }

    private static IEnumerable<string> From(string caller, params string[] peers) => peers.Select(peer => $"{caller}:{peer}");

    private static MatrixCell? CellOf(IEnumerable<Sample> setup, string call, string series) =>
        setup.Of($"{call}_gap_ms", series) is [_, ..] gaps
            ? new(gaps.Max(s => s.Value) / 1000, setup.Of($"{call}_stalled", series).Exists(s => s.Value > 0))
            : null;

    private static string Finding(IGrouping<Setup, Sample> setup)
    {
        var cuts = setup.Select(s => s.Series).Except([Failover.NoFault]).ToList();
        var slow = cuts.FindAll(cut => Calls.Any(call => CellOf(setup, call, cut) is { Value: > OutageSecondsMax }));
        return $"{setup.Key.Label}: in {cuts.Count - slow.Count} of {cuts.Count} cuts, no outage exceeded {OutageSecondsMax} s."
            + (slow.Count > 0 ? $" The others: {string.Join(", ", slow.Order(StringComparer.Ordinal))}." : "");
    }
}
