namespace MiniMilvus.Recovery;

/// <summary>How long does a client wait when one node of a cluster is killed, frozen or stopped, and where does that time go?</summary>
internal sealed class Failover() : Experiment("cluster", order: 5)
{
    public const string NoFault = "no fault";

    private static readonly (string Label, string Metric)[] s_phases =
        [("detection", "detection_ms"), ("reassignment", "reassignment_ms"), ("replay", "replay_ms")];

    public override string OptionHelp => "Measure failover in a cluster of processes instead; about three minutes per repeat and backend";

    public override IReadOnlyList<(string Name, string Meaning)> Columns =>
    [
        ("series", $"the fault and its victim, or {NoFault}"),
        ("gap_ms", "the longest time without a successful insert, or without a successful read; after an outage, from when it ended"),
        ("detection_ms", "the part of the gap before the leader recorded the node's loss or its own takeover; all, if it recorded none"),
        ("reassignment_ms", "the part of the gap until the last channel or shard was reassigned"),
        ("replay_ms", "the rest of the gap: the successor fences and replays the log, and the proxy retries"),
        ("failed_calls", "calls that returned an error"),
        ("rejoin_gap_ms", "the longest gap while the node starts or resumes and takes its share back"),
    ];

    public override int Repeats(RunSettings run) => run.IsQuick ? 1 : run.Repeats;

    /// <summary>Separate processes cannot share the simulated bucket, and only one can write a local log.</summary>
    public override IEnumerable<string> Select(IReadOnlyList<string> backends) =>
        backends.Where(b => b == Backends.Quorum || Backends.IsBucket(b)).Select(b => b == Backends.Quorum ? b : Backends.S3Bucket);

    public override IReadOnlyList<string> Options => [.. Common, RowsOption];

    public override async Task MeasureAsync(Trial trial, CancellationToken ct)
    {
        if (trial.Setup.Backend == Backends.S3Bucket && trial.Run.S3 is null && !OwnCluster.CanStartMinio)
        {
            trial.Note("bucket", "skipped, because it needs --s3 URL, or minio on the PATH");
            return;
        }

        await using var cluster = await trial.StartClusterAsync(ct);
        var collection = await TestCollection.CreateAsync(cluster, trial.Seed, trial.Rows(5_000), ct);
        await new FailoverRun(trial, cluster, collection).RunAsync(ct);
        await trial.VerifyAsync(collection, ct);
    }

    public override IEnumerable<Figure> Plot(IReadOnlyList<Sample> samples)
    {
        var setups = samples.BySetup();
        yield return new(
            "cluster",
            "Failover in a cluster",
            "Two processes of each role run on this machine. One client inserts a row and another reads the last acknowledged row with "
            + $"Strong consistency; each pauses {Caller.Pause.TotalMilliseconds} ms between calls. The victim is the node that serves "
            + "them. Each bar is the longest gap between successful calls, in the repeat with the median gap. It is split at the times "
            + "that the leader recorded for the node's loss and for the last reassignment. Log writers detect a failed log store "
            + "themselves, so its whole gap counts as detection. An outage is timed from the moment the service is ready again.",
            string.Join(' ', setups.Select(Finding)),
            [.. setups.Select(PanelOf)])
        {
            Summaries =
            [
                [
                    ["setup", "fault", "gap (ms)", "failed calls", "gap at the rejoin (ms)"],
                    .. setups.SelectMany(Faults, (setup, fault) => (string[])
                    [
                        setup.Key.Label, fault.Key, fault.Of("gap_ms").OverRepeats(Statistics.Mean).Rounded(),
                        $"{fault.Of("failed_calls").Sum(s => s.Value)}", fault.Of("rejoin_gap_ms").OverRepeats(Statistics.Mean).Rounded(),
                    ]),
                ],
            ],
        };
    }

    /// <summary>Splits a gap at the first and the last change that the leader recorded between the fault and the end of the gap.</summary>
    public static void Record(Trial trial, string fault, Gap gap, IEnumerable<double> changes)
    {
        double[] times = [.. changes.Where(time => time <= gap.End).DefaultIfEmpty(gap.End)];
        trial.Record(fault, 0, "gap_ms", gap.Ms);
        trial.Record(fault, 0, "detection_ms", gap.MsBetween(gap.Start, times.Min()));
        trial.Record(fault, 0, "reassignment_ms", gap.MsBetween(times.Min(), times.Max()));
        trial.Record(fault, 0, "replay_ms", gap.MsBetween(times.Max(), gap.End));
    }

    private static List<IGrouping<string, Sample>> Faults(IEnumerable<Sample> setup) =>
        [.. setup.GroupBy(s => s.Series).OrderBy(g => Array.FindIndex(Fault.All, fault => fault.Name == g.Key))];

    /// <summary>One repeat for each bar, so that its phases add up to a gap that really occurred.</summary>
    private static Panel PanelOf(IGrouping<Setup, Sample> setup)
    {
        var faults = Faults(setup);
        var shown = faults.ConvertAll(fault => fault.Where(s => s.Repeat == MedianOf(fault.Of("gap_ms")).Repeat));
        return new(
            setup.Key.Label,
            new("time without a successful call (ms)"),
            new("") { Categories = faults.ConvertAll(fault => fault.Key) },
            [.. s_phases.Select(phase => new Bars(phase.Label, shown.ConvertAll(repeat => repeat.Of(phase.Metric).Mean())))])
        {
            IsStacked = true,
        };
    }

    private static string Finding(IGrouping<Setup, Sample> setup)
    {
        var (control, faults) = (setup.Of("gap_ms", NoFault), Faults(setup.Of("gap_ms")).FindAll(fault => fault.Key != NoFault));
        var kinds = faults.SelectMany(fault => fault).GroupBy(gap => gap.Series.Split(':')[0])
            .Select(kind => $"{Range([.. kind])} for {kind.Key}");
        var tests = Difference.Between(faults.Select(fault => (fault.ToList(), control)));
        var longer = tests.Where(d => d.IsMeasurable && d.A > d.B)
            .Select(d => d.Cell.Series.Replace(":", " of", StringComparison.Ordinal)).ToList();
        return $"{setup.Key.Label}: over all victims and repeats, the gap is {Range(control)} with no fault, {string.Join(", ", kinds)}. "
            + (longer.Count > 0 ? $"Measurably longer than with no fault: {string.Join(", ", longer)}."
                : $"{Findings.Unconfirmed(tests)}.");

        static string Range(List<Sample> gaps) =>
            string.Join(" to ", new[] { gaps.Min(s => s.Value), gaps.Max(s => s.Value) }.Select(Statistics.Format).Distinct()) + " ms";
    }

    private static Sample MedianOf(List<Sample> samples) => samples.OrderBy(s => s.Value).ElementAt(samples.Count / 2);
}
