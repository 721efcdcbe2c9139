using System.Collections.Concurrent;
using MiniMilvus.Host;

namespace MiniMilvus.Freshness;

/// <summary>Each tenant has a collection, and a few tenants do most of the writing. What does it save to share a log among them?</summary>
internal sealed class Tenants() : Experiment("tenants", order: 8)
{
    public const string CountsOption = "--collections";
    private const string LogsSetting = "Coordinator:PChannels";
    private const int RowsPerCollection = 100, PerSecond = 50;
    private const double SecondsPerMonth = 30 * 24 * 3600;

    public override IReadOnlyList<(string, string)> Columns =>
    [
        ("series", "the number of logs"),
        ("x", "the number of collections"),
        ("send_to_found_ms", "from when a one-row insert was due until a Strong search has found the row"),
        ("memory_mb", "the server's working set after the load"),
        ("recovery_s", "from the start of a killed server until a Strong search of the busiest collection has answered"),
        ("cost_per_flush", "the requests that flush one collection, priced by the Tariff settings"),
        ("cost_per_month", "the requests of the load for 30 days, and those of the flushes that it would cause"),
    ];

    public static void Validate(RunSettings run) =>
        RunOptions.Require(run.Options.GetValueOrDefault(CountsOption)?.Min() is null or > 0, $"{CountsOption}: expected numbers above 0");

    public override IEnumerable<string> Select(IReadOnlyList<string> backends) =>
        backends.Where(b => b == Backends.Local || Backends.IsBucket(b));

    public override int Repeats(RunSettings run) => run.IsQuick ? 1 : run.Repeats;

    /// <summary>The share of the requests that each tenant gets: tenant k gets 1/k of what the first one gets.</summary>
    public static double[] ZipfShares(int tenants)
    {
        var total = Enumerable.Range(1, tenants).Sum(rank => 1.0 / rank);
        return [.. Enumerable.Range(1, tenants).Select(rank => 1.0 / rank / total)];
    }

    /// <summary>A random tenant, in proportion to its share.</summary>
    private static int Choose(double[] shares, Random random)
    {
        var (left, tenant) = (random.NextDouble(), 0);
        while (tenant < shares.Length - 1 && (left -= shares[tenant]) > 0)
        {
            tenant++;
        }

        return tenant;
    }

    /// <summary>
    /// How often a collection with random writes is flushed. Its segment begins with a write, and is sealed at the first pause of
    /// <paramref name="idle"/> seconds or at the age of <paramref name="ageMax"/> seconds. A short run sees neither.
    /// </summary>
    public static double FlushesPerSecond(double writesPerSecond, double idle, double ageMax)
    {
        var untilPause = idle > 0 ? (Math.Exp(writesPerSecond * idle) - 1) / writesPerSecond : ageMax;
        return 1 / ((1 / writesPerSecond) + Math.Min(untilPause, ageMax));
    }

    public override IReadOnlyList<string> Options => [.. Sized, CountsOption];

    public override bool UsesInstruments(RunSettings run) => true;

    public override IEnumerable<string> VariedSettings => [LogsSetting];

    public override async Task MeasureAsync(Trial trial, CancellationToken ct)
    {
        var counts = trial.Run.Options.GetValueOrDefault(CountsOption) ?? (trial.Run.IsQuick ? [4, 16] : [5, 20, 80]);
        foreach (var logs in trial.Values(LogsSetting, o => o.Coordinator.PChannels, trial.Run.IsQuick ? [1, 4] : [1, 4, 16]))
        {
            var settings = new Dictionary<string, string> { [LogsSetting] = $"{logs}" };
            await using var server = await trial.StartServerAsync(settings, ct);
            var tenants = new List<TestCollection>(); // They are deleted with the server.
            foreach (var count in counts.Distinct().Order())
            {
                var added = new TestCollection[count - tenants.Count];
                await ForEachAsync(Enumerable.Range(0, added.Length), async i =>
                    added[i] = await TestCollection.CreateAsync(server, trial.Seed, trial.Rows(RowsPerCollection), ct));
                tenants.AddRange(added);
                await ForEachAsync(added, tenant => tenant.Writer.FlushAsync(cancellationToken: ct));
                await MeasureAsync(trial, server, tenants, logs == 1 ? "1 log" : $"{logs} logs", ct);
            }
        }
    }

    public override IEnumerable<Figure> Plot(IReadOnlyList<Sample> samples)
    {
        var collections = new Axis("collections", IsLog: true);
        var cells = samples.BySetup().SelectMany(
            setup => setup.GroupBy(s => s.Series).OrderBy(g => g.Key.Length).ThenBy(g => g.Key, StringComparer.Ordinal),
            (setup, logs) => (Setup: setup.Key, Logs: logs.Key, Samples: logs.ToList())).ToList();
        yield return new Figure(
            "tenants",
            "Many collections on shared logs",
            $"Each collection starts with flushed rows. The load is {PerSecond} one-row inserts per second in total, "
            + "each followed by a Strong search. The k-th collection gets 1/k of the first one's load. Cost is the measured request "
            + "rate for 30 days, plus the measured price of a flush times the number of flushes that the seal settings would cause.",
            string.Join(" ", cells.Select(cell => Growth(cell.Setup, cell.Logs, cell.Samples))),
            [
                new("Freshness", collections, new("median time until found (ms)", IsLog: true),
                    Lines("send_to_found_ms", Statistics.Median)),
                new("Memory", collections, new("working set (MB)"), Lines("memory_mb", Statistics.Mean)),
                new("Recovery", collections, new("restart to the first answer (s)"), Lines("recovery_s", Statistics.Mean)),
                .. samples.Of("cost_per_month").Count == 0
                    ? Array.Empty<Panel>()
                    : [new("Request cost", collections, new("USD per month"), Lines("cost_per_month", Statistics.Mean))],
            ])
        {
            Table =
            [
                ["setup", "logs", "collections", "found p50 (ms)", "memory (MB)", "recovery (s)", "USD per month"],
                .. from cell in cells
                   from count in cell.Samples.GroupBy(s => s.X).OrderBy(g => g.Key)
                   select new[]
                   {
                       cell.Setup.Label, cell.Logs, Format(count.Key), count.Of("send_to_found_ms").Median().Cell(),
                       count.Of("memory_mb").Mean().Cell(), count.Of("recovery_s").Mean().Cell(), count.Of("cost_per_month").Mean().Cell(),
                   },
            ],
        };

        List<Mark> Lines(string metric, Func<IEnumerable<Sample>, Estimate?> estimate) =>
        [
            .. cells.Where(cell => cell.Samples.Of(metric).Count > 0).Select(cell =>
                Line.Of(cell.Setup, cell.Samples.Of(metric).ByX(estimate)) with
                {
                    Label = $"{cell.Setup.Label}, {cell.Logs}", Dash = $"{cell.Setup.Variant} {cell.Logs}",
                }),
        ];
    }

    private static async Task MeasureAsync(Trial trial, OwnServer server, List<TestCollection> tenants, string logs, CancellationToken ct)
    {
        var (shares, random, written) = (ZipfShares(tenants.Count), new Random(trial.Seed), new ConcurrentDictionary<int, bool>());
        await trial.WarmUpAsync(server, round => [trial.LoadAsync(new(PerSecond, 0, round), ProbeAsync, ct)], ct);
        var (before, start) = (await PriceAsync(), trial.Clock.Now);
        var load = await trial.LoadAsync(new(PerSecond, WarmUpSeconds: 0, trial.Seconds(trial.Run.IsQuick ? 1 : 5)), ProbeAsync, ct);
        var perSecond = (await PriceAsync() - before) / (trial.Clock.Now - start);
        trial.Record(logs, tenants.Count, "send_to_found_ms", load);
        trial.Record(logs, tenants.Count, "memory_mb", (OperatingSystem.IsLinux() ? server.Usage.ResidentBytes
            : await server.GaugeAsync("dotnet.process.memory.working_set", ct)) / 1e6);

        await server.KillAsync();
        start = trial.Clock.Now;
        await server.RestartAsync([], ct);
        server.Reconnect();
        await FindAsync(tenants[0], 0);
        trial.Record(logs, tenants.Count, "recovery_s", trial.Clock.Now - start);

        await ForEachAsync(tenants, tenant => trial.VerifyAsync(tenant, ct));
        if (Backends.IsBucket(trial.Setup.Backend))
        {
            // One at a time, because concurrent flushes share their commits.
            var flushed = written.Keys.Order().Take(4).ToList();
            before = await PriceAsync();
            foreach (var tenant in flushed)
            {
                await tenants[tenant].Writer.FlushAsync(cancellationToken: ct);
            }

            var (perFlush, seal) = ((await PriceAsync() - before) / flushed.Count, server.Options.DataNode);
            var flushes =
                shares.Sum(share => FlushesPerSecond(share * PerSecond, seal.SealIdle.TotalSeconds, seal.SealAgeMax.TotalSeconds));
            trial.Record(logs, tenants.Count, "cost_per_flush", perFlush);
            trial.Record(logs, tenants.Count, "cost_per_month", (perSecond + (flushes * perFlush)) * SecondsPerMonth);
        }

        async Task<double> PriceAsync() => (double)server.Options.Tariff.OfRequests(await server.ObjectRequestsAsync("", ct));

        async Task<bool> ProbeAsync(Request request)
        {
            var tenant = Choose(shares, random);
            written[tenant] = true;
            await FindAsync(tenants[tenant], (await tenants[tenant].InsertAsync(1, ct)).Key);
            return true;
        }

        async Task FindAsync(TestCollection tenant, long key)
        {
            if (!await tenant.FindsAsync(key, ConsistencyLevel.Strong, 0, ct))
            {
                trial.Violation($"a Strong search did not find the acknowledged row {key}");
            }
        }
    }

    private static Task ForEachAsync<T>(IEnumerable<T> items, Func<T, Task> action) =>
        Parallel.ForEachAsync(items, new ParallelOptions { MaxDegreeOfParallelism = 32 }, async (item, _) => await action(item));

    private static string Growth(Setup setup, string logs, List<Sample> samples)
    {
        var (fewest, most) = (samples.Min(s => s.X), samples.Max(s => s.X));
        var (from, to) = (samples.FindAll(s => s.X == fewest), samples.FindAll(s => s.X == most));
        return $"On {setup.Label} with {logs}, from {fewest} to {most} collections, the median time until a row is found "
            + $"{Findings.Change(from.Of("send_to_found_ms"), to.Of("send_to_found_ms"), Statistics.Median, "ms")}.";
    }
}
