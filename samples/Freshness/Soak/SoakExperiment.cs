namespace MiniMilvus.Freshness.Soak;

/// <summary>Everything at once, for an hour. Is every row still right, and does any resource keep growing?</summary>
internal sealed class SoakExperiment() : Experiment("soak", order: 9)
{
    private const long MemoryBytes = 512 << 20;

    private static readonly (string Metric, string Label, string Panel, string Unit)[] s_gauges =
    [
        ("mapped_mb", "mapped files", "Memory", "MB"), ("anonymous_mb", "anonymous memory", "Memory", "MB"),
        ("descriptors", "descriptors", "File descriptors", "open"), ("objects", "objects", "Objects", "count"),
        ("stored_mb", "stored data", "Stored data", "MB"),
    ];

    /// <summary>Each is the duration of the run divided by this number, so that the second half is a steady state.</summary>
    private static readonly Dictionary<string, int> s_periods = new()
    {
        ["DataNode:SealIdle"] = 30,
        ["DataNode:SealAgeMax"] = 15,
        ["DataNode:GarbageInterval"] = 12,
        ["DataCoord:Gc:DropTolerance"] = 30,
        ["Woodpecker:SegmentAgeMax"] = 30,
        ["QueryNode:ShardIdleTimeout"] = 60,
    };

    public override string OptionHelp => "Instead, run searches, replacements, a subscriber, creates and drops for an hour per backend";

    public override bool IsTimeline => true;

    public override IReadOnlyList<(string, string)> Columns =>
    [
        ("series", "the kind of request"),
        ("x", $"minutes since the load began, in {SoakRun.Windows} steps"),
        ("latency_ms", "from when a request was due until its answer was checked"),
        ("mapped_mb, anonymous_mb, descriptors", "of the server's process, on Linux"),
        ("objects, stored_mb", "in the bucket, or else in the data folder"),
        ("interrupted_writes", "1 for each write that the final kill left without an answer"),
        ("audited_rows", "the rows of one collection that were checked after the kill"),
    ];

    public static void Validate(RunSettings run)
    {
        RunOptions.Require(!run.Experiments.Contains("soak")
            || run.Options.GetValueOrDefault(SecondsOption) is null or [>= 5 and <= 86_400],
            $"{SecondsOption}: expected one number from 5 to 86400");
        RunOptions.Require(run.Options.GetValueOrDefault(Tenants.CountsOption)?.Min() is null or > 0,
            $"{Tenants.CountsOption}: expected numbers above 0");
    }

    public override int Repeats(RunSettings run) => 1;

    public override IReadOnlyList<string> Options => [.. Sized, Tenants.CountsOption];

    public override async Task MeasureAsync(Trial trial, CancellationToken ct)
    {
        var run = trial.Run;
        var seconds = (int)trial.Seconds(run.IsQuick ? 60 : 3600);
        var collections = run.Options.GetValueOrDefault(Tenants.CountsOption)?.Max() ?? (run.IsQuick ? 10 : 300);
        var settings = s_periods.ToDictionary(p => p.Key, p => $"{TimeSpan.FromSeconds(Math.Max(1, seconds / p.Value))}");
        settings["MemoryBytesMax"] = $"{MemoryBytes}";
        await using var server = await trial.StartServerAsync(settings, ct);
        await new SoakRun(trial, server, seconds)
            .RunAsync(trial.State("collections", collections), trial.Rows(run.IsQuick ? 320 : 8000) / DocumentLedger.Passages, ct);
    }

    public override IEnumerable<Figure> Plot(IReadOnlyList<Sample> samples) => samples.BySetup().Select((setup, index) =>
    {
        var (minutes, end) = (new Axis("minutes"), setup.Max(s => s.X));
        var requests = setup.Of("latency_ms").GroupBy(s => s.Series).OrderBy(g => g.Key, StringComparer.Ordinal).ToList();
        var gauges = s_gauges.Where(gauge => setup.Of(gauge.Metric).Count > 0).ToList();
        return new Figure(
            index == 0 ? "soak" : $"soak-{index + 1}",
            $"Everything at once on {setup.Key.Label}",
            $"Each second, {SoakRun.ReplacementsPerSecond} documents of {DocumentLedger.Passages} rows are replaced or deleted, and "
            + $"{SoakRun.SearchesPerSecond} Strong searches return text. Collections and partitions are created and dropped, and a "
            + "subscriber follows the largest collection. A resource is level if its last two quarters agree.",
            $"A ledger checked {requests.Where(g => g.Key != "replacement").Sum(g => g.Count()):N0} searches. After a kill that "
            + $"interrupted {setup.Of("interrupted_writes").Count:N0} writes, it checked {setup.Of("audited_rows").Sum(s => s.Value):N0} "
            + $"rows in {setup.Of("audited_rows").Count:N0} collections.",
            [
                .. gauges.GroupBy(gauge => gauge.Panel).Select(panel => new Panel(panel.Key, minutes, new(panel.First().Unit),
                    [.. panel.Select(gauge => Curve(panel.Count() > 1 ? gauge.Label : "", setup.Of(gauge.Metric).ByX(Statistics.Mean)))])),
                Latency("Median latency", 50),
                Latency("99th percentile of latency", 99),
            ])
        {
            Table =
            [
                ["measure", "third quarter", "last quarter", "ratio"],
                .. gauges.Select(gauge => Quarters($"{gauge.Label} ({gauge.Unit}), mean", setup.Of(gauge.Metric), Statistics.Mean)),
                .. from kind in requests
                   from percent in (int[])[50, 99]
                   select Quarters($"{kind.Key} (ms), p{percent}", [.. kind], quarter => quarter.Percentile(percent)),
            ],
        };

        static Line Curve(string label, List<Point> points) => new(label, points) { HasMarkers = false };

        Panel Latency(string title, int percent) => new(title, minutes, new("ms", IsLog: true),
            [.. requests.Select(kind => Curve(kind.Key, kind.ByX(window => window.Percentile(percent))))]);

        string[] Quarters(string name, List<Sample> all, Func<IEnumerable<Sample>, Estimate?> estimate)
        {
            var (third, last) = (Quarter(3), Quarter(4));
            return [name, Cell(third), Cell(last), Cell(last / third)];

            double? Quarter(int number) => estimate(all.Where(s => Math.Ceiling((4 * s.X / end) - 1e-9) == number))?.Value;

            static string Cell(double? value) => value is { } known ? Format(known) : "too few samples";
        }
    });
}
