namespace MiniMilvus.Freshness;

/// <summary>When the query node lags behind the log, a read must either wait or miss rows. Which does each consistency level do?</summary>
internal sealed class StaleReads() : Experiment("stale-reads", order: 6)
{
    /// <summary>The staleness that Bounded allows. The default of 5 s would need lags too long for a short trial.</summary>
    private const int GracefulMs = 200;
    private const int WritesPerSecond = 200;
    private const int ReadsPerSecond = 200;

    public override IReadOnlyList<(string, string)> Columns =>
    [
        ("series", "consistency level"),
        ("x", "lag of the query node, ms"),
        ("stale", "1 if the read missed a row that was acknowledged before the read was sent"),
        ("staleness_ms", "how long before the read the oldest missing row was acknowledged; 0 if none is missing"),
        ("read_ms", "from sending the read to its result"),
    ];

    /// <summary>The lag is injected after the log, so one backend is enough.</summary>
    public override IEnumerable<string> Select(IReadOnlyList<string> backends) => base.Select(backends).Take(1);

    public override int Repeats(RunSettings run) => run.IsQuick ? 1 : run.Repeats;

    public override IReadOnlyList<string> Options => Sized;

    public override bool UsesInstruments(RunSettings run) => true;

    public override async Task MeasureAsync(Trial trial, CancellationToken ct)
    {
        await using var server = await trial.StartServerAsync(
            new Dictionary<string, string> { ["Proxy:GracefulTime"] = $"{TimeSpan.FromMilliseconds(GracefulMs):c}" }, ct);
        await server.LagQueryNodeAsync(0, dropsSignalledTicks: false, ct);
        await WarmUpAsync(trial, server, ct);
        foreach (var lag in trial.Shuffled<int>(trial.Run.IsQuick ? [0, 150, 500] : [0, 50, 150, 300, 500]))
        {
            await using var collection = await trial.CollectionAsync(server, ct);
            await collection.FindsAsync(0, ConsistencyLevel.Strong, 0, ct);
            await server.LagQueryNodeAsync(lag, dropsSignalledTicks: false, ct);
            var acknowledged = new List<double>();
            var schedule = new Schedule(WritesPerSecond, WarmUpSeconds: 0.3 + (lag / 1000.0), trial.Seconds(1));
            await Task.WhenAll(
                trial.LoadAsync(schedule, WriteAsync, ct, stream: 1),
                trial.LoadAsync(schedule with { PerSecond = ReadsPerSecond }, ReadAsync, ct));
            await server.LagQueryNodeAsync(0, dropsSignalledTicks: false, ct);
            await trial.VerifyAsync(collection, ct);

            async Task<bool> WriteAsync(Request request)
            {
                await collection.InsertAsync(1, ct);
                lock (acknowledged)
                {
                    acknowledged.Add(trial.Clock.Now);
                }

                return true;
            }

            // A read sees a prefix of the inserts in timestamp order, so its count says which is the first that it misses.
            async Task<bool> ReadAsync(Request request)
            {
                var level = Workload.Levels[request.Index % Workload.Levels.Length];
                var sent = trial.Clock.Now;
                var seen = (int)await collection.Writer.CountAsync(consistencyLevel: level, cancellationToken: ct)
                    - trial.Rows(Workload.Rows);
                double staleness;
                lock (acknowledged)
                {
                    staleness = seen < acknowledged.Count ? Math.Max(0, sent - acknowledged[Math.Max(0, seen)]) * 1000 : 0;
                }

                if (seen < 0 || (staleness > 0 && level is ConsistencyLevel.Strong or ConsistencyLevel.Session))
                {
                    trial.Violation($"a read at level {level} missed an acknowledged row");
                }

                if (!request.IsWarmUp)
                {
                    trial.Record(Workload.NameOf(level), lag, "stale", staleness > 0 ? 1 : 0);
                    trial.Record(Workload.NameOf(level), lag, "staleness_ms", staleness);
                    trial.Record(Workload.NameOf(level), lag, "read_ms", (trial.Clock.Now - sent) * 1000);
                }

                return true;
            }
        }
    }

    public override IEnumerable<Figure> Plot(IReadOnlyList<Sample> samples)
    {
        var (lag, setups) = (new Axis("lag of the query node (ms)"), samples.BySetup());
        var levels = Workload.Levels.Select(Workload.NameOf).ToList();
        var percent = samples.Of("stale").ConvertAll(s => s with { Value = 100 * s.Value });
        yield return new Figure(
            "stale-reads",
            "Stale reads while the query node lags",
            $"The query node receives the log late while {WritesPerSecond} rows/s are inserted. A read is stale if it misses a row "
            + "acknowledged before it was sent. Staleness is the age of the oldest such row; Bounded allows Proxy:GracefulTime, "
            + $"here {GracefulMs} ms unless the run sets it. "
            + "Session reads on the writer's connection, so it waits for the same rows as Strong. "
            + $"Measured on {string.Join("; ", setups.Select(setup => setup.Key.Label))}.",
            string.Join(" ", setups.Select(AtLongestLag)),
            [
                new("How often", lag, new("stale reads (%)") { Max = 105 }, LinesOf(percent, Statistics.Mean)),
                new("How stale, p50", lag, new("staleness (ms)"), LinesOf(samples.Of("staleness_ms"), Statistics.Median)),
                new("How slow, p50", lag, new("read latency (ms)"), LinesOf(samples.Of("read_ms"), Statistics.Median)),
            ])
        {
            Columns = 3,
        };

        // A dash pattern for each level keeps lines that coincide visible.
        List<Mark> LinesOf(List<Sample> of, Func<IEnumerable<Sample>, Estimate?> estimate) =>
        [
            .. from setup in of.BySetup()
               from level in levels
               let label = setups.Count == 1 ? level : $"{level}, {setup.Key.Label}"
               select new Line(label, setup.Where(s => s.Series == level).ByX(estimate)) { Color = level, Dash = label },
        ];

        string AtLongestLag(IGrouping<Setup, Sample> setup)
        {
            var longest = setup.GroupBy(s => s.X).MaxBy(cell => cell.Key)!;
            return $"On {setup.Key.Label} with a lag of {longest.Key} ms, the median read " + string.Join("; ", levels.Select(level =>
                $"at {level} takes {longest.Of("read_ms", level).Median().Format("ms")} and is stale by "
                + longest.Of("staleness_ms", level).Median().Format("ms"))) + ".";
        }
    }

    private static async Task WarmUpAsync(Trial trial, Server server, CancellationToken ct)
    {
        await using var scratch = await trial.CollectionAsync(server, ct);
        await trial.WarmUpAsync(server, round =>
        [
            trial.InsertAsync(scratch, new(WritesPerSecond, 0, round), ct),
            trial.LoadAsync(new(ReadsPerSecond, 0, round), async request => await scratch.Writer.CountAsync(
                consistencyLevel: Workload.Levels[request.Index % Workload.Levels.Length], cancellationToken: ct) >= 0, ct),
        ], ct);
    }
}
