using static MiniMilvus.Freshness.Runbooks.RunbookFigures;

namespace MiniMilvus.Freshness.Runbooks;

/// <summary>Reports a burst in ten-second windows from the end of the load. A search belongs to the window in which it was due.</summary>
internal static class BurstReport
{
    private const int WindowSeconds = 10;

    public static readonly (string Name, Func<TrialResult, double> Of)[] Figures =
    [
        ("load (s)", t => Updates(t).X),
        .. Latencies(50),
        .. Latencies(99),
        ("answered searches", t => t["search_ms"].Count()),
        ("rejected searches", t => t["rejected"].Count()),
        ("failed searches", t => t["failed"].Count()),
        ("recall@10, first 10 s", t => Windows(t)[0].Recall),
        ("recall@10, last 10 s", t => Windows(t)[^1].Recall),
        ("recall@10 at rest", t => Rest(t).Recall),
        ("unindexed rows, peak", t => t.Values("unindexed_rows").Max()),
        ("unindexed rows, end of upserts", t => Windows(t)[^1].Unindexed),
        ("unindexed rows, start of rest", t => UnindexedAt(t, t["schedule_s"].Last().X)),
        ("upsert rate achieved (%)", t => 100 * t.Values("rate_share").Single()),
        ("client CPU during upserts (cores)", t => t.Values("client_cores").First()),
        ("server CPU, whole run (s)", t => t.Values("cpu_s").Sum()),
        ("peak memory (MB)", t => t.Values("peak_mb").Max()),
    ];

    public static List<string[]> WindowTable(TargetResult target)
    {
        (string Name, Func<Window, double> Of)[] columns =
        [
            ("p50 (ms)", w => w.Latency(50)), ("p99 (ms)", w => w.Latency(99)), ("rejected", w => w.Values["rejected"].Count()),
            ("failed", w => w.Values["failed"].Count()), ("recall@10", w => w.Recall), ("unindexed rows", w => w.Unindexed),
        ];
        return
        [
            [$"{target.Label}, after the load", .. columns.Select(column => column.Name)],
            .. target.Trials.SelectMany(Windows).GroupBy(window => $"{window.From} to {window.To} s").Select(repeats =>
                (string[])[repeats.Key, .. columns.Select(column => RunbookExperiment.Cell(column.Name, repeats.Select(column.Of)))]),
        ];
    }

    public static Figure Plot(List<TargetResult> targets)
    {
        var seconds = Updates(targets[0].Trials[0]).Value;
        var x = new Axis("time since the end of the load (s)") { Max = seconds };
        var recall = Lines(window => window.Recall);
        Panel[] panels =
        [
            Latency(50), Latency(99),
            new("Recall@10 against all acknowledged writes", x, RecallAxis(recall), recall),
            new("Unindexed rows", x, new("rows"), targets.ConvertAll(target => MedianCurve(target, Backlog))),
            .. Errors("Rejected searches", "rejected"), .. Errors("Failed searches", "failed"),
        ];
        var findings = targets.ConvertAll(target =>
            $"{target.Label}: load {Format(target.Median(t => Updates(t).X))} s; "
            + $"worst p99 {Format(target.Median(t => Worst(t, 99)))} ms, at rest {Format(target.Median(t => Rest(t).Latency(99)))} ms; "
            + $"{target.Median(t => t["rejected"].Count()):N0} rejected, {target.Median(t => t["failed"].Count()):N0} failed.");
        var caption = "Medians over the repeats, in windows of ten seconds. Latency counts from when a search was due, and covers the "
            + "answered searches, however few.";
        return new(BuiltInRunbooks.Burst, "Search right after a bulk load", caption, string.Join(' ', findings), WithData(panels))
        {
            Subtitles = findings,
        };

        List<Line> Lines(Func<Window, double> of) => targets.ConvertAll(target => MedianCurve(target, trial =>
            Windows(trial).Select(w => new Point((w.From + w.To) / 2, double.IsFinite(of(w)) ? of(w) : double.NaN))));

        Panel Latency(int percent) => new($"Search latency, p{percent}", x, new("ms", IsLog: true),
        [
            .. Lines(window => window.Latency(percent)),
            .. from target in targets
               let ms = target.Median(t => Rest(t).Latency(percent))
               where double.IsFinite(ms)
               select new Line($"{target.Label} at rest", [new(0, ms), new(seconds, ms)])
               {
                   Color = target.Label, Dash = "reference", HasMarkers = false,
               },
        ]);

        Panel[] Errors(string title, string metric) => targets.Exists(target => target.Median(t => t[metric].Count()) > 0)
            ? [new(title, x, new("per second"), Lines(window => window.Values[metric].Sum() / (window.To - window.From)))]
            : [];

        IEnumerable<Point> Backlog(TrialResult trial) => Enumerable.Range(0, (int)seconds + 1)
            .Select(second => new Point(second, UnindexedAt(trial, Updates(trial).X + second))).Where(p => !double.IsNaN(p.Y.Value));
    }

    private static (string, Func<TrialResult, double>)[] Latencies(int percent) =>
    [
        ($"search p{percent}, worst 10 s (ms)", t => Worst(t, percent)),
        ($"search p{percent} at rest (ms)", t => Rest(t).Latency(percent)),
        ($"p{percent}, worst 10 s / at rest", t => Worst(t, percent) / Rest(t).Latency(percent)),
    ];

    private static double Worst(TrialResult trial, int percent) => Windows(trial).Max(window => window.Latency(percent));

    private static Sample Updates(TrialResult trial) => trial["schedule_s"].First();

    private static List<Window> Windows(TrialResult trial) => Split(trial, Updates(trial), WindowSeconds);

    private static Window Rest(TrialResult trial) => Split(trial, trial["schedule_s"].Last(), int.MaxValue)[0];

    /// <summary>The last window includes any remainder, which alone might have too few searches for a percentile.</summary>
    private static List<Window> Split(TrialResult trial, Sample schedule, int seconds)
    {
        var last = Math.Max(0, (int)(schedule.Value / seconds) - 1);
        var samples = ((string[])["search_ms", "recall", "rejected", "failed"]).SelectMany(metric => trial[metric])
            .Where(s => s.Series == schedule.Series).ToLookup(s => Math.Min(last, (int)((s.X - schedule.X) / seconds)));
        return
        [
            .. from i in Enumerable.Range(0, last + 1)
               let end = i == last ? schedule.Value : (i + 1) * seconds
               select new Window(i * seconds, end, samples[i].ToLookup(s => s.Metric, s => s.Value), UnindexedAt(trial, schedule.X + end)),
        ];
    }

    private static double UnindexedAt(TrialResult trial, double time) =>
        trial["unindexed_rows"].FirstOrDefault(sample => sample.X >= time)?.Value ?? trial.Values("unindexed_rows").Last();

    /// <param name="Unindexed">The backlog at the end of the window.</param>
    private sealed record Window(double From, double To, ILookup<string, double> Values, double Unindexed)
    {
        public double Recall => Values["recall"].DefaultIfEmpty(double.NaN).Average();

        /// <summary>Infinite if no search was answered, so that such a window is the worst.</summary>
        public double Latency(int percent) => Rank([.. Values["search_ms"].DefaultIfEmpty(double.PositiveInfinity).Order()], percent);
    }
}
