namespace MiniMilvus.Recovery;

/// <summary>What does a client see of a crash? Inserts arrive at a fixed rate while the server is killed and restarted.</summary>
internal sealed class Timeline() : Experiment("timeline", order: 1)
{
    private const int InsertsPerSecond = 300;
    private const double WarmUpSeconds = 0.3, SecondsBefore = 1;

    /// <summary>A bucket acknowledges every 200 ms. Other widths would beat against that.</summary>
    private const double BinSeconds = 0.2;

    public override IReadOnlyList<(string Name, string Meaning)> Columns =>
    [
        ("x", $"seconds since the kill, rounded down to a multiple of {BinSeconds}; 0 for metrics of the whole trial"),
        ("ack_ms", "one insert, from when it was due (x) until it was acknowledged, including the outage and the retry"),
        ("acked_per_second", "acknowledgments that arrived in the interval that starts at x"),
        ("ready_ms", "from the kill until the new process is ready"),
        ("outage_ms", "from the kill until the new process's first acknowledgment"),
        ("drained_ms", "from the kill until every insert that was due before the restart is acknowledged"),
        ("offered_per_second, achieved_per_second", "inserts of one row, over the whole trial"),
    ];

    public override bool IsTimeline => true;

    public override int Repeats(RunSettings run) => (run.Repeats + 1) / 2;

    public override IReadOnlyList<string> Options => [.. Sized, .. CrashOptions];

    public override bool NeedsCrash => true;

    public override IEnumerable<string> Select(IReadOnlyList<string> backends) => backends;

    public override async Task MeasureAsync(Trial trial, CancellationToken ct)
    {
        await using var server = await trial.StartTargetAsync(ct);
        var secondsAfter = trial.Seconds(trial.Run.IsQuick ? 2 : 3);
        await using (var scratch = await TestCollection.CreateAsync(server, trial.Seed, rows: 0, ct))
        {
            await trial.WarmUpAsync(server, round =>
                [trial.LoadAsync(new(InsertsPerSecond, 0, round), async _ => (await scratch.InsertAsync(1, ct)).Key >= 0, ct)], ct);
        }

        await using var collection = await TestCollection.CreateAsync(server, trial.Seed, trial.Rows(0), ct);
        var killing = new TaskCompletionSource<double>();
        var crash = CrashAsync();
        var schedule = new Schedule(InsertsPerSecond, WarmUpSeconds, Target.RequestSecondsMax + secondsAfter) { End = EndAsync() };
        var loading = trial.LoadAsync(schedule, InsertAsync, ct);
        await Task.WhenAll(crash, loading);
        Record(trial, await loading, await killing.Task, await crash);
        await trial.VerifyAsync(collection, ct);

        async Task<double> EndAsync() => await crash + secondsAfter;

        async Task<double> CrashAsync()
        {
            await Task.Delay(TimeSpan.FromSeconds(WarmUpSeconds + SecondsBefore), ct);
            killing.SetResult(trial.Clock.Now);
            await server.CrashAsync(ct);
            return trial.Clock.Now;
        }

        async Task<bool> InsertAsync(Request request)
        {
            if (killing.Task.IsCompleted || !await TryInsertAsync())
            {
                // The retry has a new key: the first attempt may be in the log, and the same key would then be a duplicate.
                await crash;
                await Task.Yield();
                await collection.InsertAsync(1, ct);
            }

            return true;
        }

        async Task<bool> TryInsertAsync()
        {
            try
            {
                await collection.InsertAsync(1, ct);
                return true;
            }
            catch (Exception) when (killing.Task.IsCompleted) // Each driver has its own errors for an outage.
            {
                return false;
            }
        }
    }

    public override IEnumerable<Figure> Plot(IReadOnlyList<Sample> samples)
    {
        var setups = samples.BySetup();
        string[] metrics = ["ready_ms", "outage_ms", "drained_ms", "offered_per_second", "achieved_per_second"];
        yield return new(
            "timeline",
            "Throughput and latency around kill -9",
            $"Inserts of one row are due {InsertsPerSecond} times per second, also while the server is down. Those that fail or are due "
            + "during the outage are sent as soon as the new process is ready, without a reconnect backoff. Throughput is plotted when "
            + "the acknowledgment arrives, so the backlog appears as a spike. Latency is plotted when the insert was due and includes its "
            + "whole wait. Each row shows the repeat with the median outage. The log stores of a quorum keep running. Only the first "
            + "process is warmed up, and the log that the second recovers may still hold the inserts of that warm-up.",
            string.Join(' ', setups.Select(s => $"{s.Key.Label}: no insert is acknowledged for {s.Of("outage_ms").Mean().Format("ms")}."))
            + samples.Of("outage_ms").Ranking() + " From the kill until the backlog is cleared: "
            + string.Join("; ", setups.Select(s => $"{s.Key.Label} {s.Of("drained_ms").Mean().Format("ms")}")) + ".",
            [.. setups.SelectMany(Panels)])
        {
            Table =
            [
                ["setup", "ready (ms)", "first ack (ms)", "backlog cleared (ms)", "offered (1/s)", "achieved (1/s)", "p50 before (ms)"],
                .. setups.Select(setup => (string[])
                [
                    setup.Key.Label, .. metrics.Select(metric => $"{setup.Of(metric).Mean()}"),
                    $"{setup.Of("ack_ms").Where(s => s.X < -2 * BinSeconds).Median()}",
                ]),
            ],
        };
    }

    /// <param name="killed">The time of the kill by the trial's clock; likewise <paramref name="ready"/>.</param>
    public static void Record(Trial trial, LoadResult load, double killed, double ready)
    {
        var responses = load.Responses;
        if (responses[^1].Start < ready)
        {
            trial.Note("outage", "the restart outlasted the load, so the plot does not show the return to normal");
        }

        foreach (var response in responses)
        {
            trial.Record("", Seconds(Bin(response.Start)), "ack_ms", response.LatencyMs);
        }

        // The first and the last interval are incomplete and would look like dips.
        var acks = responses.ToLookup(r => Bin(r.End));
        for (var bin = acks.Min(g => g.Key) + 1; bin < acks.Max(g => g.Key); bin++)
        {
            trial.Record("", Seconds(bin), "acked_per_second", acks[bin].Count() / BinSeconds);
        }

        trial.Record("", 0, "ready_ms", (ready - killed) * 1000);
        trial.Record("", 0, "outage_ms", (responses.Where(r => r.End >= ready).Min(r => r.End) - killed) * 1000);
        trial.Record("", 0, "drained_ms", (responses.Where(r => r.Start <= ready).Max(r => r.End) - killed) * 1000);
        trial.Record("", 0, "offered_per_second", load.Schedule.PerSecond);
        trial.Record("", 0, "achieved_per_second", load.AchievedPerSecond);

        int Bin(double time) => (int)Math.Floor((time - killed) / BinSeconds);

        static double Seconds(int bin) => Math.Round(bin * BinSeconds, 3);
    }

    /// <summary>One repeat, because an average of outages of different lengths would show a gradual recovery that never happened.</summary>
    private static IEnumerable<Panel> Panels(IGrouping<Setup, Sample> setup)
    {
        var outages = setup.Of("outage_ms").OrderBy(s => s.Value).ToList();
        var repeat = outages.Count == 0 ? setup.First().Repeat : outages[outages.Count / 2].Repeat;
        var shown = setup.Where(s => s.Repeat == repeat).ToList();
        var time = new Axis("time since the kill (s)") { Min = -SecondsBefore, Max = shown.Max(s => s.X) + BinSeconds };
        Mark[] events = [new Events("kill -9", [0]), new Events("ready", [.. shown.Of("ready_ms").Select(s => s.Value / 1000)])];
        yield return new($"{setup.Key.Label}: throughput", time, new("acknowledged (inserts/s)"),
            [LineOf("acked_per_second", Statistics.Mean), .. events]);
        yield return new($"{setup.Key.Label}: latency", time, new("median latency (ms)", IsLog: true),
            [LineOf("ack_ms", Statistics.Median), .. events]);

        Line LineOf(string metric, Func<IEnumerable<Sample>, Estimate?> estimate) =>
            new("", [.. shown.Of(metric).ByX(estimate).Select(p => p with { X = p.X + (BinSeconds / 2) })]) { Color = setup.Key.Backend };
    }
}
