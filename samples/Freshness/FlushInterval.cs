namespace MiniMilvus.Freshness;

/// <summary>A bucket charges per request. What does a shorter interval between the log's PUTs gain, and what does it cost?</summary>
internal sealed class FlushInterval() : Experiment("flush-interval", order: 4)
{
    private const string Setting = "Woodpecker:Logstore:SegmentSyncPolicy:MaxInterval";
    private const int PerSecond = 400;
    private const double SecondsPerMonth = 30 * 24 * 3600;
    private static readonly int[] s_percents = [50, 99];

    public override IReadOnlyList<(string, string)> Columns =>
    [
        ("x", "flush interval, ms"),
        ("ack_ms", "from when a one-row insert was due to its acknowledgment"),
        ("achieved_rows_per_s", $"acknowledged rows per second, of {PerSecond} offered"),
        ("puts_per_s", "PUT requests of the log"),
        ("cost_per_month", "the log's requests at this rate for 30 days, priced by the Tariff settings"),
    ];

    public override IEnumerable<string> Select(IReadOnlyList<string> backends) => backends.Where(Backends.IsBucket);

    public override int Repeats(RunSettings run) => run.IsQuick ? 1 : run.Repeats;

    public override IReadOnlyList<string> Options => Sized;

    public override bool UsesInstruments(RunSettings run) => true;

    public override IEnumerable<string> VariedSettings => [Setting];

    public override async Task MeasureAsync(Trial trial, CancellationToken ct)
    {
        double[] usual = trial.Run.IsQuick ? [0, 50, 200] : [0, 25, 50, 100, 200];
        foreach (var interval in trial.Values(Setting, o => o.Woodpecker.SyncIntervalMax.TotalMilliseconds, usual))
        {
            await using var server = await trial.StartServerAsync(
                new Dictionary<string, string> { [Setting] = $"{TimeSpan.FromMilliseconds(interval):c}" }, ct);
            await using var collection = await trial.CollectionAsync(server, ct);
            await trial.WarmUpAsync(server, round => [trial.InsertAsync(collection, new(PerSecond, 0, round), ct)], ct);
            var (before, start) = (await server.ObjectRequestsAsync("logs/", ct), trial.Clock.Now);
            var load = await trial.InsertAsync(collection, new(PerSecond, WarmUpSeconds: 0, trial.Seconds(1.6)), ct);
            var (requests, seconds) = (await server.ObjectRequestsAsync("logs/", ct) - before, trial.Clock.Now - start);
            trial.Record("", interval, "ack_ms", load);
            trial.Record("", interval, "achieved_rows_per_s", load.AchievedPerSecond);
            trial.Record("", interval, "puts_per_s", requests.Puts / seconds);
            trial.Record("", interval, "cost_per_month", (double)server.Options.Tariff.OfRequests(requests) / seconds * SecondsPerMonth);
            await trial.VerifyAsync(collection, ct);
        }
    }

    public override IEnumerable<Figure> Plot(IReadOnlyList<Sample> samples)
    {
        var interval = new Axis("flush interval (ms)");
        yield return new Figure(
            "flush-interval",
            "The bucket's trade-off: latency against request cost",
            "Once its flush budget is spent, the log uploads whatever has arrived at most once per flush interval. The budget is 0 unless "
            + $"the run sets Woodpecker:FlushBudget. The load is {PerSecond} one-row inserts per second on "
            + "one log. Cost is the measured request rate for 30 days at the Tariff settings, by default the list price of Amazon S3.",
            string.Join(" ", samples.BySetup().Select(TradeOff)),
            [
                new("Acknowledgment", interval, new("latency (ms)"),
                [
                    .. samples.Of("ack_ms").BySetup().SelectMany(setup => s_percents.Select(percent =>
                        Line.Of(setup.Key, setup.ByX(cell => cell.Percentile(percent))) with
                        {
                            Label = percent == 50 ? setup.Key.Label : $"{setup.Key.Label}, p99",
                            Dash = percent == 50 ? setup.Key.Variant : $"{setup.Key.Variant} p99",
                        })),
                ]),
                new("Request cost", interval, new("cost per log (USD per month)"), samples.Of("cost_per_month").Lines(Statistics.Mean)),
            ])
        {
            Table =
            [
                ["setup", "interval (ms)", "ack p50 (ms)", "ack p99", "PUTs/s", "USD per month"],
                .. from setup in samples.BySetup()
                   from cell in setup.GroupBy(s => s.X).OrderBy(g => g.Key)
                   select new[]
                   {
                       setup.Key.Label, Format(cell.Key), cell.Of("ack_ms").Median().Cell(), cell.Of("ack_ms").Percentile(99).Cell(),
                       cell.Of("puts_per_s").Mean().Cell(), cell.Of("cost_per_month").Mean().Cell(),
                   },
            ],
        };
    }

    private static string TradeOff(IGrouping<Setup, Sample> setup)
    {
        var (longest, shortest) = (setup.Max(s => s.X), setup.Min(s => s.X));
        var (from, to) = (setup.Where(s => s.X == longest).ToList(), setup.Where(s => s.X == shortest).ToList());
        return $"On {setup.Key.Label}, as the interval shrinks from {longest} to {shortest} ms, the median ack "
            + $"{Findings.Change(from.Of("ack_ms"), to.Of("ack_ms"), Statistics.Median, "ms")}. The monthly cost "
            + $"{Findings.Change(from.Of("cost_per_month"), to.Of("cost_per_month"), Statistics.Mean, "USD")}.";
    }
}
