using System.Globalization;

namespace MiniMilvus.Freshness;

/// <summary>How long after a row is sent, and after it is acknowledged, does a search on another connection find it?</summary>
internal sealed class Visibility() : Experiment("visibility", order: 1)
{
    public const string ProbesOption = "--probes";
    private const int ProbesPerSecond = 200;
    private const int PlottedRate = 1_000;
    private const double WarmUpSeconds = 0.3;
    private static readonly int[] s_rates = [0, 100, PlottedRate, 5_000];

    public override IReadOnlyList<(string, string)> Columns =>
    [
        ("series", "consistency level, followed by update or delete unless the write is an insert"),
        ("x", "offered background load, rows/s"),
        ("ack_ms", "from sending a one-row write to its acknowledgment"),
        ("send_to_found_ms", "from sending it to the end of the first unfiltered search that reflects it"),
        ("ack_to_found_ms", "from the acknowledgment to the end of that search"),
        ("first_insert_hit, first_update_hit, first_delete_hit", "1 if the first search after the acknowledgment reflected it"),
        ("ever_found", "0 if no search did although a lookup does: a miss of the approximate index"),
        ("control_ann_ms", "Eventually only: the same search again, which has nothing to wait for"),
        ("achieved_rows_per_s", "achieved background load"),
    ];

    public override IEnumerable<string> Select(IReadOnlyList<string> backends) => backends;

    public override IReadOnlyList<string> Options => [.. Sized, ProbesOption];

    public override async Task MeasureAsync(Trial trial, CancellationToken ct)
    {
        var total = Math.Clamp(trial.Run.Options.GetValueOrDefault(ProbesOption)?[0] ?? (trial.Run.IsQuick ? 60 : 500), 1, 10_000);
        var probes = (total + trial.Run.Repeats - trial.Repeat) / trial.Run.Repeats;
        var seconds = trial.Seconds((double)probes * Workload.Levels.Length * Prober.Kinds.Length / ProbesPerSecond);
        var server = await trial.SharedTargetAsync(ct);

        // A quick run measures the rates that are not plotted only on the first backend, which freshness.csv reports.
        var rates = trial.Run.IsQuick && trial.Setup.Backend != trial.Run.Backends[0] ? [PlottedRate] : s_rates;
        foreach (var rate in seconds == 0 ? [] : trial.Shuffled(rates))
        {
            await using var collection = await trial.CollectionAsync(server, ct);
            var prober = new Prober(trial, collection, Target.Keys(trial.Rows(Workload.Rows) / 2, trial.Rows(Workload.Rows) / 2));
            var background = trial.RewriteAsync(collection, new(rate, WarmUpSeconds, seconds), ct);
            await Task.WhenAll(background, trial.LoadAsync(
                new(ProbesPerSecond, WarmUpSeconds, seconds), request => ProbeAsync(trial, collection, prober, rate, request, ct), ct));
            var achieved = (await background).AchievedPerSecond * Workload.BatchRows;
            trial.Record("", rate, "achieved_rows_per_s", achieved);
            if (seconds >= 1 && (await background).IsSaturated)
            {
                trial.Note($"{rate:N0} rows/s", $"not reached; the server took {achieved:N0} rows/s");
            }

            await trial.VerifyAsync(collection, ct);
        }
    }

    public override IEnumerable<Figure> Plot(IReadOnlyList<Sample> samples)
    {
        var plotted = samples.Where(s => s.X == PlottedRate).ToList();
        var setups = plotted.BySetup();
        yield return new Figure(
            "freshness",
            "Time until an unfiltered Strong search reflects a write",
            "Each curve shows the share of rows that had been found after a given time; further left is fresher. The left panel starts the "
            + "clock when the insert is sent, the right one when it is acknowledged. Only the left one includes the time to make the row "
            + $"durable. The server also takes {ProbesPerSecond} probes/s and {PlottedRate:N0} rows/s of upserts.",
            "Median from the send of an insert: " + Medians(setups, "send_to_found_ms", "Strong") + " From the acknowledgment: "
            + Medians(setups, "ack_to_found_ms", "Strong") + " A search with nothing to wait for: "
            + Medians(setups, "control_ann_ms", "Eventually") + " Inserts that the first search found: "
            + string.Join("; ", setups.Select(setup => $"{setup.Key.Label} {Hits(setup.FirstHits("Strong"))}")) + ".",
            [.. Prober.Kinds.SelectMany(kind => Distributions(setups, SeriesOf(ConsistencyLevel.Strong, kind)))]);
        yield return new Figure(
            "levels",
            "Time until an inserted row is found at weaker consistency levels",
            "Read as the previous figure. Session waits for the timestamp of the write. Bounded and Eventually do not wait, so the search "
            + "is repeated until it finds the row. Where the first search finds it, the right panel shows little more than search latency.",
            "Rows that the first Eventually search found: " + string.Join("; ", setups.Select(setup =>
                $"{setup.Key.Label} {Hits(setup.FirstHits("Eventually"))}"))
            + ". Median from the acknowledgment at that level: " + Medians(setups, "ack_to_found_ms", "Eventually"),
            [.. Distributions(setups, "Session"), .. Distributions(setups, "Bounded"), .. Distributions(setups, "Eventually")])
        {
            Table =
            [
                ["setup", "level", "send to visible, p50 (ms)", "p99", "ack to visible, p50 (ms)", "p99", "found at once"],
                .. from setup in setups
                   from level in Workload.Levels.SelectMany(_ => Prober.Kinds, SeriesOf)
                   let send = setup.Of("send_to_found_ms", level)
                   let ack = setup.Of("ack_to_found_ms", level)
                   select new[]
                   {
                       setup.Key.Label, level, send.Median().Cell(), send.Percentile(99).Cell(), ack.Median().Cell(),
                       ack.Percentile(99).Cell(), Hits(setup.FirstHits(level)),
                   },
            ],
        };
    }

    /// <summary><c>freshness.csv</c>, for the run's first backend. A percentile with too few samples is NaN.</summary>
    public static IEnumerable<string> Summary(RunSettings run, IReadOnlyList<Sample> samples)
    {
        yield return "rows_per_second,level,probes,visible_p50_ms,visible_p99_ms,visible_max_ms,found_at_first_look,ack_p50_ms";
        var first = samples.Where(s => s.Experiment == "visibility" && s.Setup.Backend == run.Backends[0]).BySetup().Take(1);
        foreach (var cell in first.SelectMany(setup => setup).GroupBy(s => s.X).OrderBy(g => g.Key))
        {
            foreach (var (level, name) in Workload.Levels.Select(level => (level, Workload.NameOf(level))))
            {
                if (cell.Of("ack_to_found_ms", name) is { Count: > 0 } visible)
                {
                    yield return string.Create(CultureInfo.InvariantCulture,
                        $"{cell.Key},{level},{visible.Count},{visible.Median()?.Value ?? double.NaN:F3},"
                        + $"{visible.Percentile(99)?.Value ?? double.NaN:F3},{visible.Max(s => s.Value):F3},"
                        + $"{cell.FirstHits(name).Average(s => s.Value):F3},"
                        + $"{cell.Of("ack_ms", name).Median()?.Value ?? double.NaN:F3}");
                }
            }
        }
    }

    /// <summary>The levels and the kinds of writes take turns, so all of them are measured under the same conditions.</summary>
    private static async Task<bool> ProbeAsync(
        Trial trial, TestCollection collection, Prober prober, int rate, Request request, CancellationToken ct)
    {
        var level = collection.Target is Server ? Workload.Levels[request.Index % Workload.Levels.Length] : ConsistencyLevel.Strong;
        var kind = Prober.Kinds[request.Index % Prober.Kinds.Length];
        var probe = await prober.ProbeAsync(kind, level, request.Start, ct);
        trial.Record(SeriesOf(level, kind), rate, request.IsWarmUp ? null : probe);
        if (level == ConsistencyLevel.Eventually && kind == Prober.Insert && !request.IsWarmUp && trial.Clock.Now is var start)
        {
            await collection.SearchNearAsync(probe!.Key, level, 0, ct);
            trial.Record(SeriesOf(level, kind), rate, "control_ann_ms", (trial.Clock.Now - start) * 1000);
        }

        return true;
    }

    private static string SeriesOf(ConsistencyLevel level, string kind) =>
        Workload.NameOf(level) + (kind == Prober.Insert ? "" : $" {kind}");

    private static IEnumerable<Panel> Distributions(List<IGrouping<Setup, Sample>> setups, string level)
    {
        // One range for all panels, so that they can be compared by eye.
        var all = setups.SelectMany(s => s).Where(s => s.Metric.EndsWith("_found_ms", StringComparison.Ordinal)).Select(s => s.Value)
            .DefaultIfEmpty(1).ToList();
        (string Title, string Metric)[] clocks = [("the send", "send_to_found_ms"), ("the acknowledgment", "ack_to_found_ms")];
        return clocks.Select(clock => new Panel(
            $"{level}, timed from {clock.Title}",
            new("time until seen (ms)", IsLog: true) { Min = all.Min() / 1.2, Max = all.Max() * 1.2 },
            new("writes seen (%)") { Max = 100 },
            [.. setups.Select(setup => Line.Of(setup.Key, Cumulative(setup, clock.Metric, level)) with { HasMarkers = false })]));
    }

    private static List<Point> Cumulative(IEnumerable<Sample> setup, string metric, string level)
    {
        var percent = 100 * setup.Of("ever_found", level).Mean()?.Value ?? 0;
        var sorted = setup.Of(metric, level).Select(s => s.Value).Order().ToList();
        var step = 1 + (sorted.Count / 200);
        return [.. sorted.Index().Where(v => v.Index % step == 0 || v.Index == sorted.Count - 1)
            .Select(v => new Point(v.Item, percent * (v.Index + 1) / sorted.Count))];
    }

    private static string Medians(List<IGrouping<Setup, Sample>> setups, string metric, string level) =>
        string.Join("; ", setups.Select(setup => $"{setup.Key.Label} {setup.Of(metric, level).Median().Format("ms")}"))
        + $".{setups.SelectMany(setup => setup.Of(metric, level)).Ranking()}";

    private static string Hits(List<Sample> probes) => $"{probes.Sum(s => s.Value):N0} of {probes.Count:N0}";
}
