using MiniMilvus.Core.Events;

namespace MiniMilvus.Freshness;

/// <summary>
/// A Strong read of an idle log needs a timetick. MiniMilvus asks for one on demand; Milvus stores one every 200 ms. What does each cost?
/// </summary>
internal sealed class Timeticks() : Experiment("timeticks", order: 5)
{
    private const string OnDemand = "signalled on demand";
    private const string Stored = "stored every 200 ms";
    private const int SearchesPerSecond = 100;
    private static readonly string[] s_modes = [OnDemand, Stored];

    public override IReadOnlyList<(string, string)> Columns =>
    [
        ("series", "how the query node gets its ticks"),
        ("ann_search_ms", "from when a Strong search of an idle collection was due to its result"),
        ("entry_bytes_per_hour", "bytes of the entries appended to all logs while nothing was written, scaled to an hour"),
        ("puts_per_hour", "the logs' PUT requests in the same period, scaled to an hour"),
    ];

    public override int Repeats(RunSettings run) => run.IsQuick ? 1 : run.Repeats;

    public override IReadOnlyList<string> Options => Sized;

    public override bool UsesInstruments(RunSettings run) => true;

    public override IEnumerable<string> VariedSettings => ["StreamingNode:TimeTickPersist", "StreamingNode:TimeTickInterval"];

    public override async Task MeasureAsync(Trial trial, CancellationToken ct)
    {
        foreach (var mode in trial.Shuffled(s_modes))
        {
            await using var server = await trial.StartServerAsync(
                new Dictionary<string, string>
                {
                    ["StreamingNode:TimeTickPersist"] = mode == Stored ? "All" : "Lazy",
                    ["StreamingNode:TimeTickInterval"] = "00:00:00.2",
                },
                ct);
            await server.LagQueryNodeAsync(0, dropsSignalledTicks: false, ct); // Loading needs a signalled tick.
            await using var collection = await trial.CollectionAsync(server, ct);
            await server.LagQueryNodeAsync(0, dropsSignalledTicks: mode == Stored, ct);
            await trial.WarmUpAsync(server, round => [trial.SearchAsync(collection, new(5 * SearchesPerSecond, 0, round), ct)], ct);
            var (before, start) = (await server.ObjectRequestsAsync("logs/", ct), trial.Clock.Now);
            await server.TraceAsync([Station.TimeTickStage], ct);
            var searches = await trial.SearchAsync(collection, new(SearchesPerSecond, 0, trial.Seconds(trial.Run.IsQuick ? 1 : 1.6)), ct);
            var entries = await server.TraceAsync([], ct);
            var (requests, hours) = (await server.ObjectRequestsAsync("logs/", ct) - before, (trial.Clock.Now - start) / 3600);
            trial.Record(mode, 0, "ann_search_ms", searches);
            trial.Record(mode, 0, "entry_bytes_per_hour", entries.Sum(entry => entry.Bytes) / hours);
            trial.Record(mode, 0, "puts_per_hour", requests.Puts / hours);
        }
    }

    public override IEnumerable<Figure> Plot(IReadOnlyList<Sample> samples)
    {
        var setups = samples.BySetup();
        var categories = new Axis("") { Categories = setups.ConvertAll(setup => setup.Key.Label) };
        var kilobytes = samples.Of("entry_bytes_per_hour").ConvertAll(s => s with { Value = s.Value / 1000 });
        yield return new Figure(
            "timeticks",
            "Timeticks on demand against stored timeticks",
            "Nothing is written while Strong searches run. With stored ticks, the query node ignores signals and waits for the next tick "
            + "in the log, as in Milvus. Bytes are those of the entries in all logs, without framing or replicas; the trial lasts seconds "
            + "and is scaled to an hour. A missing bar on the right means that nothing was written.",
            string.Join(" ", setups.Select(Cost)),
            [
                new("Strong search, p50", new("latency (ms)"), categories,
                    BarsOf(samples.Of("ann_search_ms"), Statistics.Median)),
                new("Written while idle", new("log entries (kB per hour)"), categories, BarsOf(kilobytes, Statistics.Mean)),
            ])
        {
            Table =
            [
                ["setup", "ticks", "search p50 (ms)", "search p99", "bytes per hour", "PUTs per hour"],
                .. from setup in setups
                   from mode in s_modes
                   select new[]
                   {
                       setup.Key.Label, mode, setup.Of("ann_search_ms", mode).Median().Cell(),
                       setup.Of("ann_search_ms", mode).Percentile(99).Cell(),
                       setup.Of("entry_bytes_per_hour", mode).Mean().Cell(), setup.Of("puts_per_hour", mode).Mean().Cell(),
                   },
            ],
        };

        List<Mark> BarsOf(List<Sample> of, Func<IEnumerable<Sample>, Estimate?> estimate) =>
        [
            .. s_modes.Select(mode =>
                new Bars(mode, setups.ConvertAll(setup => estimate(of.Where(s => s.Setup == setup.Key && s.Series == mode))))),
        ];
    }

    private static string Cost(IGrouping<Setup, Sample> setup)
    {
        return $"On {setup.Key.Label}, from ticks {OnDemand} to ticks {Stored}, the median search "
            + $"{Change("ann_search_ms", Statistics.Median, "ms")}. The idle logs' hourly growth "
            + $"{Change("entry_bytes_per_hour", Statistics.Mean, "bytes")}.";

        string Change(string metric, Func<IEnumerable<Sample>, Estimate?> estimate, string unit) =>
            Findings.Change(setup.Of(metric, OnDemand), setup.Of(metric, Stored), estimate, unit);
    }
}
