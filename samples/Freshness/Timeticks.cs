using MiniMilvus.Core.Events;
using MiniMilvus.Core.Time;
using MiniMilvus.StreamingNode.Ticks;

namespace MiniMilvus.Freshness;

/// <summary>
/// The Manu paper's experiment: how does search latency depend on the grace time and on the interval between timeticks? A search with
/// grace time g needs a tick that is at most g old. With periodic ticks it waits for the next one; MiniMilvus asks for one instead.
/// </summary>
internal sealed class Timeticks() : Experiment("timeticks", order: 5)
{
    public const string OnDemand = "ticks on demand";
    private const string Persist = "StreamingNode:TimeTickPersist", Interval = "StreamingNode:TimeTickInterval";
    private const string Grace = "Proxy:GracefulTime";
    private const int SearchesPerSecond = 100;

    /// <summary>The least number of tick intervals in a load, unless <c>--seconds</c> is given.</summary>
    private const int TicksMin = 5;

    private const int TheoryPoints = 50;

    public override IReadOnlyList<(string, string)> Columns =>
    [
        ("series", "how the query node gets its ticks"),
        ("x", "grace time, ms"),
        ("search_ms", "from when a search of an idle collection was due to its result"),
        ("interval_ms", "the interval between periodic ticks; 0 for ticks on demand"),
        ("entry_bytes_per_hour", "bytes of the entries appended to all logs while nothing was written, scaled to an hour"),
        ("puts_per_hour", "the logs' PUT requests in the same period, scaled to an hour"),
    ];

    public override IReadOnlyList<string> Options => Sized;

    public override IEnumerable<string> VariedSettings => [Persist, Interval, Grace];

    /// <summary>A share (I − g) / I of the searches finds the last tick too old, and waits (I − g) / 2 on average.</summary>
    public static double MeanWait(double interval, double grace) => grace < interval ? Math.Pow(interval - grace, 2) / (2 * interval) : 0;

    public override int Repeats(RunSettings run) => run.IsQuick ? 1 : run.Repeats;

    public override bool UsesInstruments(RunSettings run) => true;

    public override async Task MeasureAsync(Trial trial, CancellationToken ct)
    {
        var modes = trial.Values(Persist, o => o.StreamingNode.TimeTickPersist, [TimeTickPersistence.Lazy, TimeTickPersistence.All]);
        var periodic = trial.Values(
            Interval, o => o.StreamingNode.TimeTickInterval.TotalMilliseconds, trial.Run.IsQuick ? [200.0] : [50.0, 100, 200]);
        foreach (var interval in trial.Shuffled(modes.SelectMany(mode => mode == TimeTickPersistence.All ? periodic : [0])))
        {
            await MeasureCurveAsync(trial, interval, ct);
        }
    }

    public override IEnumerable<Figure> Plot(IReadOnlyList<Sample> samples)
    {
        var setups = samples.Of("search_ms").BySetup();
        var curves = (
            from setup in setups
            from interval in samples.Of("interval_ms").Where(s => s.Setup == setup.Key).DistinctBy(s => s.Series).OrderBy(s => s.Value)
            let own = samples.Where(s => s.Setup == setup.Key && s.Series == interval.Series).ToList()
            select new Curve(setup.Key, interval.Series, interval.Value, own)).ToList();
        yield return new Figure(
            Name,
            "Search latency against grace time",
            "Nothing is written. Each search carries the guarantee timestamp now − g, where g is the grace time. With periodic ticks, "
            + "the query node ignores requested ticks and waits for the next one in the log, as in Milvus. The dashed curves are the mean "
            + "wait in theory for one shard and the interval I; they omit the search itself and the time to store a tick. Bytes are "
            + "those of the entries in all logs, without framing or replicas, scaled from seconds to an hour.",
            string.Join(' ', curves.Select(Finding)),
            setups.ConvertAll(setup => new Panel(
                setup.Key.Label, new("grace time g (ms)"), new("mean latency (ms)"),
                [.. curves.Where(curve => curve.Setup == setup.Key).SelectMany(Lines)])))
        {
            Subtitles = ["Dashed: the mean wait in theory, (I − g)² / 2I for g < I, where I is the tick interval."],
            Summaries =
            [
                [
                    ["setup", "ticks", "grace (ms)", "mean latency (ms)", "wait in theory (ms)", "idle logs (kB/h)", "PUTs/h"],
                    .. curves.Select(Row),
                ],
            ],
        };
    }

    /// <param name="interval">In milliseconds; 0 for ticks on demand.</param>
    private static async Task MeasureCurveAsync(Trial trial, double interval, CancellationToken ct)
    {
        var isPeriodic = interval > 0;
        var series = isPeriodic ? $"ticks every {Format(interval)} ms" : OnDemand;
        var settings = new Dictionary<string, string> { [Persist] = isPeriodic ? "All" : "Lazy" };
        if (isPeriodic)
        {
            settings[Interval] = $"{TimeSpan.FromMilliseconds(interval):c}";
        }

        await using var server = await trial.StartServerAsync(settings, ct);
        await server.LagQueryNodeAsync(0, dropsSignalledTicks: false, ct); // Loading needs a signalled tick.
        await using var collection = await trial.CollectionAsync(server, ct);
        await trial.VerifyAsync(collection, ct);
        await trial.WarmUpAsync(server, round => [SearchAsync(trial, collection, new(5 * SearchesPerSecond, 0, round), 0, ct)], ct);
        await server.LagQueryNodeAsync(0, dropsSignalledTicks: isPeriodic, ct);

        var seconds = trial.Seconds(Math.Max(trial.Run.IsQuick ? 1 : 2, TicksMin * interval / 1000));
        var schedule = new Schedule(SearchesPerSecond, WarmUpSeconds: interval / 1000, seconds);
        var (before, start) = (await server.ObjectRequestsAsync("logs/", ct), trial.Clock.Now);
        await server.TraceAsync([Station.TimeTickStage], ct);
        double[] graces = trial.Run.IsQuick ? [0, 50, 100, 200] : [0, 25, 50, 100, 150, 200];
        foreach (var grace in trial.Values(Grace, o => o.Proxy.GracefulTime.TotalMilliseconds, graces))
        {
            trial.Record(series, grace, "search_ms", await SearchAsync(trial, collection, schedule, grace, ct));
        }

        var entries = await server.TraceAsync([], ct);
        var (requests, hours) = (await server.ObjectRequestsAsync("logs/", ct) - before, (trial.Clock.Now - start) / 3600);
        trial.Record(series, 0, "interval_ms", interval);
        trial.Record(series, 0, "entry_bytes_per_hour", entries.Sum(entry => entry.Bytes) / hours);
        trial.Record(series, 0, "puts_per_hour", requests.Puts / hours);
    }

    /// <summary>Sends its own guarantee timestamp, because a Bounded read may choose one that is newer than its limit requires.</summary>
    private static Task<LoadResult> SearchAsync(
        Trial trial, TestCollection collection, Schedule schedule, double graceMs, CancellationToken ct)
    {
        return trial.LoadAsync(schedule, FindAsync, ct);

        async Task<bool> FindAsync(Request request)
        {
            var key = request.Index % trial.Rows(Workload.Rows);
            var guarantee = Timestamp.FromUnixMilliseconds(TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds() - (long)graceMs);
            if (!await collection.FindsAsync(key, ConsistencyLevel.Session, guarantee.Value, ct))
            {
                trial.Violation($"a search did not find the acknowledged row {key}");
            }

            return true;
        }
    }

    private static Estimate? Latency(IEnumerable<Sample> searches) => searches.OverRepeats(Statistics.Mean);

    private static IEnumerable<Mark> Lines(Curve curve)
    {
        var points = curve.Samples.Of("search_ms").ByX(Latency);
        yield return new Line(curve.Series, points);
        if (curve.Interval > 0)
        {
            var longest = Math.Max(curve.Interval, points[^1].X);
            var graces = Enumerable.Range(0, TheoryPoints + 1).Select(step => longest * step / TheoryPoints);
            yield return new Line("", [.. graces.Select(grace => new Point(grace, MeanWait(curve.Interval, grace)))])
            {
                Color = curve.Series,
                Dash = "theory",
                HasMarkers = false,
            };
        }
    }

    /// <summary>A curve at its shortest grace time.</summary>
    private static string[] Row(Curve curve)
    {
        var shortest = curve.ByGrace[0];
        var kilobytes = curve.Samples.Of("entry_bytes_per_hour").Select(s => s with { Value = s.Value / 1000 });
        return
        [
            curve.Setup.Label, curve.Series, Format(shortest.Key), Latency(shortest).Rounded(),
            Rounded(MeanWait(curve.Interval, shortest.Key)), kilobytes.OverRepeats(Statistics.Mean).Rounded(),
            curve.Samples.Of("puts_per_hour").OverRepeats(Statistics.Mean).Rounded(),
        ];
    }

    private static string Finding(Curve curve)
    {
        var (shortest, longest) = (curve.ByGrace[0], curve.ByGrace[^1]);
        return $"On {curve.Setup.Label} with {curve.Series}, the mean search takes {Latency(shortest).Format("ms")} at a grace time "
            + $"of {shortest.Key} ms, and {Latency(longest).Format("ms")} at {longest.Key} ms.";
    }

    /// <summary>The samples of one setup and one tick interval.</summary>
    private sealed record Curve(Setup Setup, string Series, double Interval, List<Sample> Samples)
    {
        public List<IGrouping<double, Sample>> ByGrace => [.. Samples.Of("search_ms").GroupBy(s => s.X).OrderBy(cell => cell.Key)];
    }
}
