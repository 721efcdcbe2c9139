using MiniMilvus.Client;

namespace MiniMilvus.Recovery;

/// <summary>The machine is lost. How much later does a server answer if it has only the bucket?</summary>
internal sealed class LostMachine() : Experiment("lost-machine", order: 6)
{
    public const string OwnFolder = "kill -9, own folder", EmptyFolder = "kill -9, empty folder";
    public const string Stopped = "clean stop, empty folder", Frozen = "vanished, empty folder";
    private const int RowsPerInsert = 20_000, RowsInLog = 1_000;
    private static readonly string[] s_cases = [OwnFolder, EmptyFolder, Stopped, Frozen];
    private static readonly TimeSpan s_pollInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan s_loadTimeMax = TimeSpan.FromMinutes(1);

    public override IReadOnlyList<(string Name, string Meaning)> Columns =>
    [
        ("series", "how the old server ended, and which folder the new one has"),
        ("x", $"flushed and indexed rows; {RowsInLog} more are only in the log"),
        ("lease_ms", "from finding the old server's lease on the bucket until the takeover is complete; 0 without a wait"),
        ("answer_ms", "from the launch of the process until a Strong search is answered, less lease_ms"),
    ];

    public override IEnumerable<string> Select(IReadOnlyList<string> backends) => backends.Where(Backends.IsBucket);

    public override int Repeats(RunSettings run) => (run.Repeats + 1) / 2;

    public override IReadOnlyList<string> Options => [.. Common, RowsOption];

    public override bool UsesInstruments(RunSettings run) => true;

    public override async Task MeasureAsync(Trial trial, CancellationToken ct)
    {
        var sizes = trial.Run.Options.GetValueOrDefault(RowsOption)
            ?? (trial.Run.IsQuick ? [2_000, 20_000] : [2_000, 20_000, 200_000]);
        foreach (var size in trial.Shuffled(sizes.Distinct()))
        {
            await using var server = await trial.StartServerAsync(new Dictionary<string, string> { ["MetaType"] = "Bucket" }, ct);
            var collection = await FillAsync(server, trial.Seed, size, ct);

            // The lease does not depend on the size. Windows cannot freeze a process.
            var cases = size == sizes.Max() ? s_cases.Where(c => c != Frozen || !OperatingSystem.IsWindows()) : [OwnFolder, EmptyFolder];
            foreach (var name in trial.Shuffled(cases))
            {
                await FillCacheAsync(trial, server, collection, ct);
                await EndAsync(server, name, ct);
                var launched = trial.Clock.Now;
                await server.RestartAsync([], ct);
                server.Reconnect();
                await Restart.UntilAnsweredAsync(() => SearchAsync(collection, ct), trial.Clock, ct);
                var (elapsed, wait) = ((trial.Clock.Now - launched) * 1000, await server.LeaseWaitAsync(ct));
                trial.Record(name, size, "answer_ms", elapsed - wait);
                trial.Record(name, size, "lease_ms", wait);
            }

            await trial.VerifyAsync(collection, ct);
        }
    }

    public override IEnumerable<Figure> Plot(IReadOnlyList<Sample> samples)
    {
        var setups = samples.Select(s => s with { Value = s.Value / 1000 }).BySetup();
        yield return new(
            "lost-machine",
            "The machine is lost: time to the first answer",
            "From the launch of a new server until it answers a Strong search. Its own folder holds a full cache; with an empty one it has "
            + "only the bucket. A vanished server (here: SIGSTOP) may still be running, so the new one waits for its lease. It need not "
            + "wait after a clean stop, or if it sees that the old process has exited on the same machine.",
            string.Join(' ', setups.Select(Finding)),
            [.. setups.SelectMany(setup => new[] { BySize(setup), ByCase(setup) })])
        {
            Table =
            [
                ["setup", "rows", "case", "start and search (s)", "wait for the lease (s)"],
                .. from setup in setups
                   from cell in setup.OrderBy(s => (s.X, Array.IndexOf(s_cases, s.Series))).GroupBy(s => (s.X, s.Series))
                   select new[]
                   {
                       setup.Key.Label, $"{cell.Key.X:N0}", cell.Key.Series, $"{cell.Of("answer_ms").Mean()}",
                       $"{cell.Of("lease_ms").Mean()}",
                   },
            ],
        };
    }

    private static async Task<TestCollection> FillAsync(OwnServer server, int seed, int rows, CancellationToken ct)
    {
        var collection = await TestCollection.CreateAsync(server, seed, rows: 0, ct);
        for (var left = rows; left > 0; left -= RowsPerInsert)
        {
            await collection.InsertAsync(Math.Min(left, RowsPerInsert), ct);
        }

        await collection.Writer.FlushAsync(cancellationToken: ct);
        await collection.Writer.WaitForIndexBuildAsync("vector", timeout: TimeSpan.FromHours(1), cancellationToken: ct);
        await collection.InsertAsync(RowsInLog, ct);
        return collection;
    }

    private static async Task FillCacheAsync(Trial trial, OwnServer server, TestCollection collection, CancellationToken ct)
    {
        for (var began = trial.Clock.Now; await server.GaugeAsync("minimilvus_querynode_cold_segments", ct) > 0;)
        {
            if (trial.Clock.Now - began > s_loadTimeMax.TotalSeconds)
            {
                trial.Note("cache", "some segments stayed cold, so the server's own folder did not hold all of them");
                return;
            }

            await Task.WhenAll(SearchAsync(collection, ct), Task.Delay(s_pollInterval, ct));
        }
    }

    private static async Task EndAsync(OwnServer server, string name, CancellationToken ct)
    {
        if (name == Frozen)
        {
            server.Freeze();
        }
        else
        {
            await (name == Stopped ? server.StopAsync(ct) : server.KillAsync());
        }

        if (name != OwnFolder)
        {
            server.EraseFolder();
        }
    }

    private static Task<IReadOnlyList<long>> SearchAsync(TestCollection collection, CancellationToken ct) =>
        collection.SearchNearAsync(0, ConsistencyLevel.Strong, 0, ct);

    private static Panel BySize(IGrouping<Setup, Sample> setup) => new(
        $"{setup.Key.Label}: after kill -9", new("rows", IsLog: true), new("time to the first answer (s)"),
        [
            new Line("own folder", setup.Of("answer_ms", OwnFolder).ByX(Statistics.Mean)),
            new Line("empty folder", setup.Of("answer_ms", EmptyFolder).ByX(Statistics.Mean)),
        ]);

    private static Panel ByCase(IGrouping<Setup, Sample> setup)
    {
        var largest = Largest(setup);
        return new(
            $"With {largest[0].X:N0} rows", new("time to the first answer (s)"), new("") { Categories = s_cases },
            [BarsOf("start and search", "answer_ms") with { Color = "" }, BarsOf("wait for the lease", "lease_ms")])
        {
            IsStacked = true,
        };

        Bars BarsOf(string label, string metric) =>
            new(label, [.. s_cases.Select(name => largest.Of(metric, name).FindAll(s => s.Value > 0).Mean())]);
    }

    private static string Finding(IGrouping<Setup, Sample> setup)
    {
        var largest = Largest(setup);
        var change = Findings.Change(largest.Of("answer_ms", OwnFolder), largest.Of("answer_ms", EmptyFolder), Statistics.Mean, "s");
        return $"{setup.Key.Label}: when the folder of {largest[0].X:N0} rows is erased, the time to the first answer {change}."
            + (largest.Of("lease_ms", Frozen).Mean() is { } wait ? $" The lease of a vanished server adds {wait} s." : "");
    }

    private static List<Sample> Largest(IEnumerable<Sample> samples) => [.. samples.GroupBy(s => s.X).MaxBy(size => size.Key)!];
}
