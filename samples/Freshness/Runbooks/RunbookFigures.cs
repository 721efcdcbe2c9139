namespace MiniMilvus.Freshness.Runbooks;

/// <summary>The trials of one runbook on one target.</summary>
internal sealed record TargetResult(string Label, List<TrialResult> Trials)
{
    public double Median(Func<TrialResult, double> figure) => TrialResult.MedianOf(Trials.Select(figure));
}

/// <summary>The plots of one runbook.</summary>
internal static class RunbookFigures
{
    private static readonly Axis s_latency = new("ms", IsLog: true);

    /// <summary>All targets over the rounds of the runbook, which align servers of different speeds.</summary>
    public static Figure Overview(string runbook, List<TargetResult> targets)
    {
        var (first, x) = (targets[0].Trials[0], new Axis("round of updates and searches"));
        var tail = Tail(first);
        var context = Context(first, time => first.RoundAt(time), round => round + 0.5);
        var recall = Lines(trial => PerRound(trial, "recall", Enumerable.Average));
        Panel[] panels =
        [
            new("Recall@10 against all acknowledged writes", x, RecallAxis(recall), [.. recall, .. context]),
            new($"Search latency, p{tail}", x, s_latency, [.. Lines(trial => Latencies(trial, tail)), .. context]),
            new("Server CPU time, cumulative", x, new("seconds"), [.. Lines(Cpu), .. context]),
            new("Server memory", x, new("MB"),
            [
                .. Lines(trial => PerRound(trial, "memory_mb", Enumerable.Max)), .. context,
                LiveVectors(PerRound(first, "live_mb", Enumerable.Last)),
            ]),
        ];
        var findings = targets.ConvertAll(target =>
            $"{target.Label}: mean recall {target.Median(t => t.MeanRecall):F3}, worst round {target.Median(t => t.WorstRecall):F3}"
            + (target.Median(t => t.Values("cpu_s").Sum()) is >= 0 and var cpu
                ? $", {Format(cpu)} s of CPU time, {target.Median(t => t.Values("peak_mb").Max()):N0} MB at peak"
                : "")
            + ".");
        var caption = $"Lines are medians over the repeats. Seals and faults are those of the first repeat on {targets[0].Label}. "
            + "The table has the range of the repeats in parentheses, and a dash for too few samples. Its latencies end at the first "
            + "kill.";
        return new(runbook, $"Search while the data changes: {runbook}", caption, string.Join(' ', findings), WithData(panels));

        List<Line> Lines(Func<TrialResult, IEnumerable<Point>> points) => targets.ConvertAll(target => MedianCurve(target, points));

        static IEnumerable<Point> Cpu(TrialResult trial)
        {
            var total = 0.0;
            return [.. PerRound(trial, "cpu_s", values => total += values.Sum())];
        }
    }

    /// <summary>The first trial of one target over time.</summary>
    public static Figure Timeline(string name, string runbook, TargetResult target)
    {
        var trial = target.Trials[0];
        var (x, context) = (new Axis("time (s)") { Max = trial.Seconds }, Context(trial, time => time, trial.EndOf));
        var recall = Timed("recall", PerRound(trial, "recall", Enumerable.Average));
        var latencies = new[] { 50, Tail(trial) }.Distinct().Select(percent => Timed($"p{percent}", Latencies(trial, percent)));
        Panel[] panels =
        [
            new("Recall@10 against all acknowledged writes", x, RecallAxis([recall]), [recall, .. context]),
            new("Search latency", x, s_latency, [.. latencies, .. context]),
            new("Unindexed rows, and deleted rows in memory", x, new("rows"),
                [Curve("unindexed", Gauge("unindexed_rows")), Curve("deleted", Gauge("deleted_rows")), .. context]),
            new("Server memory", x, new("MB"), [Curve("resident", Gauge("memory_mb")), LiveVectors(Gauge("live_mb")), .. context]),
        ];
        return new(name, $"{target.Label} over time: {runbook}", "The first repeat.", "", WithData(panels));

        Line Timed(string label, IEnumerable<Point> rounds) => Curve(label, rounds.Select(p => p with { X = trial.EndOf((int)p.X) }));

        // A line has a gap while the server is down.
        IEnumerable<Point> Gauge(string metric) => trial[metric].Select(sample => new Point(sample.X, sample.Value))
            .Concat(trial["kill_s"].Where(_ => trial[metric].Any()).Select(kill => new Point(kill.X, double.NaN)));
    }

    /// <summary>Seals, faults, and the rounds in which searches and writes are concurrent.</summary>
    private static Mark[] Context(TrialResult trial, Func<double, double> xOfTime, Func<int, double> xOfRoundEnd)
    {
        Events[] events =
        [
            new("seal", [.. trial.Seals.Select(xOfTime)]) { Color = "", HasRules = false },
            new("freeze", [.. trial["freeze_s"].Select(s => xOfTime(s.X))]) { Color = "" },
            new("kill -9", [.. trial["kill_s"].Select(s => xOfTime(s.X))]) { Color = Palette.Alarm },
        ];
        var concurrent = trial["step"].Index().Where(round => round.Item.Series is Player.DuringUpdates or Player.DuringFault)
            .Select(round => (xOfRoundEnd(round.Index), xOfRoundEnd(round.Index + 1))).ToList();
        Mark[] bands = concurrent.Count == 0 ? [] : [new Bands("searches during updates", concurrent) { Color = "" }];
        return [.. bands, .. events.Where(e => e.Times.Count > 0)];
    }

    /// <summary>The highest percentile for which a typical round has enough searches.</summary>
    private static int Tail(TrialResult trial) =>
        TrialResult.MedianOf(trial.ByRound("search_ms").Select(r => (double)r.Count())) switch { >= 500 => 99, >= 100 => 95, _ => 50 };

    private static IEnumerable<Point> Latencies(TrialResult trial, int percent) =>
        PerRound(trial, "search_ms", values => Percentile(values, percent) ?? double.NaN);

    private static IEnumerable<Point> PerRound(TrialResult trial, string metric, Func<IEnumerable<double>, double> summarize) =>
        trial.ByRound(metric).Select(round => new Point(round.Key, summarize(round)));

    public static Axis RecallAxis(List<Line> lines) => new("recall")
    {
        Min = Math.Floor(lines.SelectMany(l => l.Points).Select(p => p.Y.Value).Where(double.IsFinite).Append(0.95).Min() * 50) / 50,
        Max = 1.004,
    };

    private static Line Curve(string label, IEnumerable<Point> points)
    {
        var sorted = points.OrderBy(point => point.X).ToList();
        return new(sorted.Count == 0 ? "" : label, sorted) { HasMarkers = sorted.Count < 10 };
    }

    public static Line MedianCurve(TargetResult target, Func<TrialResult, IEnumerable<Point>> points) => Curve(
        target.Label,
        target.Trials.SelectMany(points).GroupBy(p => p.X, p => p.Y.Value).Select(g => new Point(g.Key, TrialResult.MedianOf(g))));

    private static Line LiveVectors(IEnumerable<Point> points) => Curve("live vectors", points) with { Color = "", Dash = "reference" };

    public static List<Panel> WithData(Panel[] panels) =>
        [.. panels.Where(panel => panel.Marks.Any(mark => mark is Line { Points.Count: > 0, Dash: "" }))];
}
