using MiniMilvus.Core.Events;

namespace MiniMilvus.Freshness;

/// <summary>Do searches notice when segments are sealed, handed off and compacted underneath them?</summary>
internal sealed class Ingest() : Experiment("ingest", order: 7)
{
    /// <summary>Two cores can index this rate beside the searches. At a higher one, searches scan ever more rows and queue.</summary>
    private const int RowsPerSecond = 1_200;
    private const int BatchRows = 40;
    private const int Queries = 100;
    private const int Limit = 10;

    /// <summary>A narrow graph search. At the default of 64, recall stays at 1 and would hide a worse graph.</summary>
    private const int Ef = 16;

    /// <summary>Enough for a p99 in every second.</summary>
    private const int SearchesPerSecond = 520;

    private static readonly Dictionary<Station, string> s_marked = new()
    {
        [Station.TimeTickStage] = "seal",
        [Station.Handoff] = "handoff",
        [Station.SegmentCompacted] = "compaction",
    };

    public override IReadOnlyList<(string, string)> Columns =>
    [
        ("x", "seconds since the start"),
        ("search_ms", "from when a Bounded search was due to its result"),
        ("recall", $"share of its {Limit} hits that are as near as the true top {Limit} of the rows acknowledged before it"),
        ("event", "1 for each seal, handoff and compaction; the series says which"),
        ("achieved_rows_per_s", $"acknowledged rows per second, of {RowsPerSecond:N0} offered"),
    ];

    public override bool IsTimeline => true;

    public override IEnumerable<string> Select(IReadOnlyList<string> backends) => backends;

    /// <summary>The events of different repeats do not line up, so a timeline cannot be averaged.</summary>
    public override int Repeats(RunSettings run) => 1;

    public override IReadOnlyList<string> Options => [.. Sized, "--queries"];

    /// <summary>Without them, the plot only lacks its marks.</summary>
    public override bool UsesInstruments(RunSettings run) => run.Builds.Count == 0;

    public override async Task MeasureAsync(Trial trial, CancellationToken ct)
    {
        var seconds = trial.Seconds(trial.Run.IsQuick ? 6 : 24);
        var ef = trial.Run.Given.Contains("--ef") ? trial.Run.Index.Ef : trial.State("ef of these searches", Ef);
        var options = new SearchOptions(ef, Limit, ConsistencyLevel.BoundedStaleness);
        await using var server = await trial.StartTargetAsync(ct, new Dictionary<string, string>
        {
            ["StreamingNode:SegmentRowsMax"] = $"{RowsPerSecond * (trial.Run.IsQuick ? 1.5 : 4)}",
            ["DataCoord:Compaction:Mix:TriggerInterval"] = "00:00:01",
        });
        server.Run = trial.Run with { Index = trial.Run.Index with { Ef = ef } };
        var own = UsesInstruments(trial.Run) ? server as OwnServer : null;
        await using (var scratch = await TestCollection.CreateAsync(server, trial.Seed, Workload.Rows, ct))
        {
            await trial.WarmUpAsync(server, round => Load(scratch, new(RowsPerSecond / BatchRows, 0, round)), ct);
        }

        await using var collection = await TestCollection.CreateAsync(server, trial.Seed, trial.Rows(0), ct);
        await (own?.TraceAsync([.. s_marked.Keys], ct) ?? Task.CompletedTask);
        var loads = await Task.WhenAll(Load(collection, new(RowsPerSecond / BatchRows, WarmUpSeconds: 1, seconds)));
        var start = loads[1].Start;
        trial.Record("", 0, "achieved_rows_per_s", loads[0].AchievedPerSecond * BatchRows);
        foreach (var e in own is null ? [] : await own.TraceAsync([], ct))
        {
            if ((e.Station != Station.TimeTickStage || e.Body == "FlushBody") && e.Time >= start && e.Time <= start + seconds)
            {
                trial.Record(s_marked[e.Station], e.Time - start, "event", 1);
            }
        }

        await trial.VerifyAsync(collection, ct);
        foreach (var (search, recall, _) in trial.Score(collection, ct).Where(s => s.Search.Due >= start && s.Search.Due < start + seconds))
        {
            trial.Record("", search.Due - start, "search_ms", (search.Answered - search.Due) * 1000);
            trial.Record("", search.Due - start, "recall", recall);
        }

        Task<LoadResult>[] Load(TestCollection into, Schedule schedule) =>
        [
            trial.LoadAsync(schedule, async _ => (await into.InsertAsync(BatchRows, ct)).Key >= 0, ct, stream: 1),
            trial.LoadAsync(schedule with { PerSecond = SearchesPerSecond },
                request => into.SearchAsync(step: 1, (int)(request.Index % Queries), request.Start, ct, options), ct),
        ];
    }

    public override IEnumerable<Figure> Plot(IReadOnlyList<Sample> samples)
    {
        var time = new Axis("time (s)") { Max = Math.Ceiling(samples.Max(s => s.X)) };
        var backends = samples.BySetup().GroupBy(setup => setup.Key.Backend).ToList();
        var lowest = samples.BySetup().SelectMany(setup => BySecond(setup.Of("recall"), Statistics.Mean))
            .Select(p => p.Y.Value).DefaultIfEmpty().Min();
        yield return new Figure(
            "ingest",
            "Recall and tail latency during ingest",
            $"A collection grows by {RowsPerSecond:N0} rows/s beside {SearchesPerSecond} Bounded searches/s. "
            + "Each point covers one second of a single trial, so there are no intervals. Recall is measured against all rows acknowledged "
            + "before the search, so stale reads would lower it too. Small segments provoke the events that the vertical lines mark.",
            string.Join(" ", samples.BySetup().Select(Extremes))
            + " These are the ranges over the seconds of one trial, which can establish neither a trend nor a difference between setups.",
            [
                .. backends.SelectMany(setups => new[]
                {
                    new Panel(setups.Key, time, new($"recall@{Limit}") { Min = Math.Floor(lowest * 20 - 0.2) / 20, Max = 1.005 },
                        MarksOf(setups, "recall", Statistics.Mean)),
                    new Panel(setups.Key, time, new("search p99 (ms)", IsLog: true), MarksOf(setups, "search_ms", s => s.Percentile(99))),
                }),
            ]);
    }

    private static List<Point> BySecond(List<Sample> samples, Func<IEnumerable<Sample>, Estimate?> estimate) =>
        samples.Select(s => s with { X = Math.Floor(s.X) + 0.5 }).ByX(estimate);

    /// <summary>With several setups in a panel, only the events of the first are marked.</summary>
    private static List<Mark> MarksOf(
        IEnumerable<IGrouping<Setup, Sample>> setups, string metric, Func<IEnumerable<Sample>, Estimate?> estimate) =>
    [
        .. setups.Select(setup => Line.Of(setup.Key, BySecond(setup.Of(metric), estimate))),
        .. s_marked.Values.Select(name => new Events(name, setups.First().Of("event", name).ConvertAll(s => s.X)) { Dash = name })
            .Where(events => events.Times.Count > 0),
    ];

    private static string Extremes(IGrouping<Setup, Sample> setup)
    {
        var recall = BySecond(setup.Of("recall"), Statistics.Mean).ConvertAll(p => p.Y.Value);
        var tail = BySecond(setup.Of("search_ms"), s => s.Percentile(99)).ConvertAll(p => p.Y.Value);
        var events = string.Join(", ", s_marked.Values.Select(name => $"{name}s: {setup.Of("event", name).Count}"));
        return $"On {setup.Key.Label}{(!Backends.IsOwn(setup.Key.Backend) ? "" : $" ({events})")}, recall is {Range(recall)} "
            + $"and p99 is {Range(tail)} ms.";

        static string Range(List<double> values) => values.Count == 0 ? "unknown" : $"{Format(values.Min())} to {Format(values.Max())}";
    }
}
