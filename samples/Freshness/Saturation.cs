using MiniMilvus.Core.Errors;

namespace MiniMilvus.Freshness;

/// <summary>How does latency grow with the write load, and at what load does the server stop keeping up?</summary>
internal sealed class Saturation() : Experiment("saturation", order: 3)
{
    public const string RatesOption = "--rates";
    private const int SearchesPerSecond = 100;

    public override IReadOnlyList<(string, string)> Columns =>
    [
        ("x", "offered load, rows/s"),
        ("ack_ms", $"from when an upsert of {Workload.BatchRows} rows was due to its acknowledgment"),
        ("ann_search_ms", "from when a Strong search was due to its result"),
        ("achieved_rows_per_s", "acknowledged rows per second"),
        ("saturated", "1 if less than 80 % of the offered load was achieved"),
    ];

    public static void Validate(RunSettings run)
    {
        if (run.Options.GetValueOrDefault(RatesOption)?.Min() is < Workload.BatchRows and var rate)
        {
            throw MiniMilvusException.Invalid($"{RatesOption}: expected at least {Workload.BatchRows} rows/s, found {rate}");
        }
    }

    public override IEnumerable<string> Select(IReadOnlyList<string> backends) => backends;

    public override int Repeats(RunSettings run) => run.IsQuick ? 1 : run.Repeats;

    public override IReadOnlyList<string> Options => [.. Sized, RatesOption];

    public override async Task MeasureAsync(Trial trial, CancellationToken ct)
    {
        var given = trial.Run.Options.GetValueOrDefault(RatesOption);
        var rising = Enumerable.Range(0, 10).Select(step => trial.Run.IsQuick ? 6_000 << (2 * step) : 4_000 << step);
        var server = await trial.SharedTargetAsync(ct);
        foreach (var rate in given is null ? rising : trial.Shuffled(given.Distinct()))
        {
            await using var collection = await trial.CollectionAsync(server, ct);
            var schedule = new Schedule(rate, WarmUpSeconds: 0.3, trial.Seconds(trial.Run.IsQuick ? 1 : 1.5));
            var loads = await Task.WhenAll(
                trial.RewriteAsync(collection, schedule, ct),
                trial.SearchAsync(collection, schedule with { PerSecond = SearchesPerSecond }, ct));
            var (writes, achieved) = (loads[0], loads[0].AchievedPerSecond * Workload.BatchRows);
            trial.Record("", rate, "ack_ms", writes);
            trial.Record("", rate, "ann_search_ms", loads[1]);
            trial.Record("", rate, "achieved_rows_per_s", achieved);
            trial.Record("", rate, "saturated", writes.IsSaturated ? 1 : 0);
            await trial.VerifyAsync(collection, ct);
            if (writes.IsSaturated && given is null)
            {
                return;
            }

            if (writes.IsSaturated)
            {
                trial.Note($"{rate:N0} rows/s", $"not reached; the server took {achieved:N0} rows/s");
            }
        }
    }

    public override IEnumerable<Figure> Plot(IReadOnlyList<Sample> samples)
    {
        var offered = new Axis("offered load (rows/s)", IsLog: true);
        var latency = new Axis("latency (ms)", IsLog: true);
        var (acks, achieved) = (samples.Of("ack_ms"), samples.Of("achieved_rows_per_s"));
        yield return new Figure(
            "saturation",
            "Latency against write load",
            $"Upserts of {Workload.BatchRows} rows arrive on a schedule, whether or not the server keeps up, beside {SearchesPerSecond} "
            + "Strong searches per second. Where the achieved load leaves the diagonal, requests queue and their latency grows for as long "
            + "as the trial lasts. A load saturates the server if less than 80 % of it is achieved. The limit is known only to lie between "
            + "two offered loads; --rates narrows it. By default a repeat ends at saturation, so the highest loads may have fewer repeats. "
            + "The load generator shares the processor with a server that it starts itself.",
            Finding(samples),
            [
                new("Throughput", offered, new("achieved load (rows/s)", IsLog: true),
                [
                    new Line("offered", [.. achieved.Select(s => s.X).Distinct().Order().Select(x => new Point(x, x))])
                    {
                        HasMarkers = false,
                    },
                    .. achieved.Lines(Statistics.Mean),
                ]),
                new("Strong search, p50", offered, latency, samples.Of("ann_search_ms").Lines(Statistics.Median)),
                new("Acknowledgment, p50", offered, latency, acks.Lines(Statistics.Median)),
                new("Acknowledgment, p99", offered, latency, acks.Lines(cell => cell.Percentile(99))),
            ])
        {
            Table =
            [
                ["setup", "offered (rows/s)", "achieved", "ack p50 (ms)", "ack p99", "search p50"],
                .. from setup in samples.BySetup()
                   from cell in setup.GroupBy(s => s.X).OrderBy(g => g.Key)
                   select new[]
                   {
                       setup.Key.Label, Format(cell.Key), cell.Of("achieved_rows_per_s").Mean().Cell(), cell.Of("ack_ms").Median().Cell(),
                       cell.Of("ack_ms").Percentile(99).Cell(), cell.Of("ann_search_ms").Median().Cell(),
                   },
            ],
        };
    }

    /// <summary>The throughput of an overloaded server is not its capacity, so only the offered loads around the limit count.</summary>
    private static string Finding(IReadOnlyList<Sample> samples)
    {
        var limits = (
            from setup in samples.Of("saturated").BySetup()
            let repeats = setup.GroupBy(s => s.Repeat).Select(Bracket).ToList()
            select (setup.Key.Label, Kept: repeats.ConvertAll(r => r.Kept), Low: repeats.Min(r => r.Kept.Value),
                High: repeats.Max(r => r.Saturated))).ToList();
        var sentences = limits.Select(limit => $"On {limit.Label}, saturation begins " + (limit.Low, limit.High) switch
        {
            (0, double.PositiveInfinity) => "at no consistent load",
            (0, _) => $"at or below {limit.High:N0} rows/s",
            (_, double.PositiveInfinity) => $"above {limit.Low:N0} rows/s",
            _ => $"between {limit.Low:N0} and {limit.High:N0} rows/s",
        } + (limit.Kept.Count == 1 ? " (one repeat)." : "."));

        // Ranges that touch can hold the same limit, however consistent the repeats are.
        return string.Join(" ", sentences) + (limits.Count > 1 && limits.Max(l => l.Low) <= limits.Min(l => l.High)
            ? $" {Findings.NoDifference} at this resolution."
            : Findings.Ranking(limits.Select(limit => (limit.Label, limit.Kept))));
    }

    /// <summary>The load up to which a repeat always kept up, and the load from which it never did.</summary>
    private static (Sample Kept, double Saturated) Bracket(IEnumerable<Sample> repeat)
    {
        var steps = repeat.OrderBy(s => s.X).ToList();
        return (steps[0] with { Value = steps.TakeWhile(s => s.Value == 0).LastOrDefault()?.X ?? 0 },
            steps.ElementAtOrDefault(steps.FindLastIndex(s => s.Value == 0) + 1)?.X ?? double.PositiveInfinity);
    }
}
