namespace MiniMilvus.Freshness.Runbooks;

/// <summary>Plays one runbook on a new server.</summary>
/// <param name="backends">Their order in the report. The first is the reference.</param>
internal sealed class RunbookExperiment(Runbook runbook, VectorSet data, int searchRate, IReadOnlyList<string> backends)
    : Experiment(runbook.Name, order: 0)
{
    public override IReadOnlyList<(string, string)> Columns =>
    [
        ("experiment, backend, repeat", "the runbook, the target and the trial"),
        ("series", "the condition: after updates (a search step), during updates, at rest or fault"),
        ("x", "seconds since the trial began"),
        ("recall, search_ms", "one search; its latency counts from when it was due"),
        ("rejected, failed", "one search without a result, at the time when it was due"),
        ("schedule_s", "the start of open-loop searches; the value is their planned duration"),
        ("client_cores", "this program's own CPU usage during those searches"),
        ("step", "the end of a round; the value is the number of the step that searched"),
        ("cpu_s", "the server's CPU time during one step, or one group of concurrent steps"),
        ("rate_share", "the share of its arrival rate that a step achieved"),
        ("live_mb", "the size of the live vectors as float32"),
        ("empty_mb, memory_mb, peak_mb", "resident memory: before the warm-up, now, and the highest sample so far"),
        ("anonymous_mb, mapped_mb", "the parts of memory_mb: the heap and shared memory; pages of files"),
        ("live_rows, written_rows", "the rows after a step, and those that it inserted or replaced"),
        ("disk_mb, disk_written_mb", "the size of the data folder, and the bytes written since the process started"),
        ("growing_rows, unindexed_rows, deleted_rows, graph_insertions, seals, compiled_methods", "from the /metrics page of MiniMilvus"),
        ("kill_s, freeze_s", "a fault, and the time until the server was ready again"),
    ];

    private static readonly (string Name, Func<TrialResult, double> Of)[] s_figures =
    [
        ("recall@10, mean", t => t.MeanRecall),
        ("recall@10, worst round", t => t.WorstRecall),
        ("server CPU, whole run (s)", t => t.Values("cpu_s").Sum()),
        ("server CPU before faults (s)", t => t.CpuSecondsBeforeFaults),
        ("duration (s)", t => t.Seconds),
        .. from condition in new[] { Player.AfterUpdates, Player.DuringUpdates, Player.AtRest }
           from percent in (int[])[50, 99]
           select ($"search p{percent} {condition} (ms)", (Func<TrialResult, double>)(t => t.Latency(condition, percent))),
        ("p99 during updates / at rest", t => t.Latency(Player.DuringUpdates, 99) / t.Latency(Player.AtRest, 99)),
        ("arrival rate achieved (%)", t => 100 * TrialResult.MedianOf(t.Values("rate_share"))),
        ("empty server (MB)", t => t.Values("empty_mb").Single()),
        ("peak memory (MB)", t => t.Values("peak_mb").Max()),
        ("peak anonymous memory (MB)", t => t.Values("anonymous_mb").Max()),
        ("peak disk (MB)", t => t.Values("disk_mb").Max()),
        ("live vectors (MB)", t => t.Values("live_mb").Max()),
        ("peak above empty / live vectors", t => t.MemoryGrowth / t.Values("live_mb").Max()),
        ("peak dead rows / live rows", t => t.DeadRowsPerLiveRow),
        ("bytes written / vector bytes", t => t.WriteAmplification),
        ("graph insertions / written rows", t => t.PerWrittenRow("graph_insertions")),
        ("ready after kill (s)", t => t.Values("kill_s").Max()),
    ];

    public override bool IsTimeline => true;

    private (string Name, Func<TrialResult, double> Of)[] Figures => runbook.IsBurst ? BurstReport.Figures : s_figures;

    public override IEnumerable<string> Select(IReadOnlyList<string> backends) => backends;

    /// <summary>Returns the exit code.</summary>
    public static Task<int> RunAsync(RunSettings run, List<(Runbook Runbook, VectorSet Data)> plays, int searchRate, CancellationToken ct)
    {
        var (all, log) = (plays.ConvertAll(play => new RunbookExperiment(play.Runbook, play.Data, searchRate, run.Backends)), new RunLog());
        return Runner.MeasureAsync("Runbook", run with { Experiments = all.ConvertAll(e => e.Name), Data = plays[0].Data }, all, log,
            folder => RunFiles.WriteCsv(Path.Combine(folder, "summary.csv"), ["runbook", "target", "figure", "median"],
                from experiment in all
                from target in experiment.Results(log.Samples.Where(s => s.Experiment == experiment.Name))
                from figure in experiment.Figures
                select new object[] { experiment.Name, target.Label, figure.Name, target.Median(figure.Of) }),
            ct);
    }

    public override async Task MeasureAsync(Trial trial, CancellationToken ct)
    {
        await using var target = await trial.StartTargetAsync(ct);
        if (target.Usage?.ResidentBytes is >= 0 and var bytes)
        {
            trial.Record("", 0, "empty_mb", bytes / 1e6);
        }

        await trial.WarmUpAsync(target, ct);
        GC.Collect(); // Otherwise the client would collect the garbage of earlier trials while it measures.
        await using var collection = await TestCollection.CreateAsync(target, trial.Seed, rows: 0, ct, data);
        await new Player(trial, runbook, data, collection, trial.State("searches/s", searchRate)).PlayAsync(ct);
        trial.State("rows", trial.Samples.Of("live_rows").Max(s => s.Value));
        trial.State("paced rows/s", runbook.Steps.Max(step => step.Rate));
        trial.State("paced seconds", runbook.Phases().Sum(phase => phase.Max(step => step.PlannedSeconds)));
    }

    public override IEnumerable<Figure> Plot(IReadOnlyList<Sample> samples)
    {
        var targets = Results(samples);
        var table = Table(Name, targets, Figures);
        return runbook.IsBurst ? [BurstReport.Plot(targets) with { Summaries = [table, .. targets.Select(BurstReport.WindowTable)] }] :
        [
            RunbookFigures.Overview(Name, targets) with { Summaries = [table] },
            .. targets.Select((target, i) => RunbookFigures.Timeline($"{Name}-{i + 1}", Name, target)),
        ];
    }

    private List<TargetResult> Results(IEnumerable<Sample> samples) =>
    [
        .. samples.BySetup().OrderBy(setup => backends.ToList().IndexOf(setup.Key.Backend))
            .Select(setup => new TargetResult(setup.Key.Label, [.. setup.GroupBy(s => s.Repeat).Select(g => new TrialResult(g))])),
    ];

    private static List<string[]> Table(string runbook, List<TargetResult> targets, (string Name, Func<TrialResult, double> Of)[] figures)
    {
        List<string[]> rows = [Row(runbook, t => t.Label)];
        rows.AddRange(figures.Select(figure => Row(figure.Name, target => Cell(figure.Name, target.Trials.Select(figure.Of)))));
        if (targets.Count > 1 && figures == s_figures)
        {
            var reference = targets[0].Median(t => t.CpuSecondsBeforeFaults);
            rows.Add(Row("CPU before faults / first target", target => Cell("", target.Trials.Select(Relative))));

            double Relative(TrialResult trial) => trial.CpuSecondsBeforeFaults / reference;
        }

        return rows;

        string[] Row(string name, Func<TargetResult, string> cell) => [name, .. targets.Select(cell)];
    }

    public static string Cell(string figure, IEnumerable<double> repeats)
    {
        var estimate = MedianAndRange([.. repeats]);
        return figure.StartsWith("recall", StringComparison.Ordinal) ? estimate.Rounded(Scorer.RecallDigits) : estimate.Rounded();
    }
}
