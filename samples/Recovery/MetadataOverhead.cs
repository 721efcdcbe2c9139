using MiniMilvus.Client;

namespace MiniMilvus.Recovery;

/// <summary>Does metadata in the bucket slow a server down? Two servers that differ only in MetaType take turns under one load.</summary>
internal sealed class MetadataOverhead() : Experiment("metadata", order: 7)
{
    private const int Writers = 8, RowsPerInsert = 100, SearchedRows = 5_000;
    private static readonly string[] s_types = ["Embedded", "Bucket"];

    public override string OptionHelp => "Compare the speed of servers whose metadata is in a folder and in the bucket";

    public override IReadOnlyList<(string Name, string Meaning)> Columns =>
    [
        ("series", "MetaType"),
        ("rows_per_second", $"one turn of {Writers} clients that each await inserts of {RowsPerInsert} rows into a new collection"),
        ("search_ms", "the mean of one turn of consecutive Strong searches"),
    ];

    public override IEnumerable<string> Select(IReadOnlyList<string> backends) => backends.Where(Backends.IsBucket);

    public override IReadOnlyList<string> Options => Sized;

    public override IEnumerable<string> VariedSettings => ["MetaType"];

    public override async Task MeasureAsync(Trial trial, CancellationToken ct)
    {
        var chosen = trial.Values("MetaType", o => $"{o.MetaType}", s_types);
        string[] types = [chosen[0], chosen[^1]];
        var (rows, seconds) = (trial.Rows(SearchedRows), trial.Seconds(1));
        await using OwnServer first = await StartAsync(types[0]), second = await StartAsync(types[1]);
        OwnServer[] servers = [first, second];
        var searched = await Task.WhenAll(servers.Select(server => TestCollection.CreateAsync(server, trial.Seed, rows, ct)));
        await AlternateAsync("search_ms", async i =>
            1000 / await RateAsync(1, () => searched[i].SearchNearAsync(0, ConsistencyLevel.Strong, 0, ct)));
        await AlternateAsync("rows_per_second", async i =>
        {
            // Dropped after the turn, so that its indexing does not slow the other server.
            await using var collection = await TestCollection.CreateAsync(servers[i], trial.Seed, rows: 0, ct);
            var rate = await RateAsync(Writers, () => collection.InsertAsync(RowsPerInsert, ct));
            await trial.VerifyAsync(collection, ct);
            return rate * RowsPerInsert;
        });

        Task<OwnServer> StartAsync(string type) => trial.StartServerAsync(new Dictionary<string, string> { ["MetaType"] = type }, ct);

        // The order A, B, B, A cancels drift. The first third of the turns is a warm-up.
        async Task AlternateAsync(string metric, Func<int, Task<double>> measure)
        {
            var turns = trial.Run.IsQuick ? 12 : 24;
            for (var turn = 0; turn < turns; turn++)
            {
                var i = (turn + 1) / 2 % 2;
                var value = await measure(i);
                if (turn >= turns / 3)
                {
                    trial.Record(types[i], 0, metric, value);
                }
            }
        }

        async Task<double> RateAsync(int clients, Func<Task> call)
        {
            var (began, calls) = (trial.Clock.Now, 0);
            await Task.WhenAll(Enumerable.Range(0, clients).Select(async _ =>
            {
                for (; trial.Clock.Now - began < seconds; Interlocked.Increment(ref calls))
                {
                    await call();
                }
            }));
            return calls / (trial.Clock.Now - began);
        }
    }

    public override IEnumerable<Figure> Plot(IReadOnlyList<Sample> samples)
    {
        var setups = samples.BySetup();
        var types = s_types.Union(samples.Select(s => s.Series)).ToList();
        yield return new(
            "metadata",
            "Metadata in a folder (Embedded) and in the bucket",
            "Both servers keep their log in the bucket. They take turns under a closed-loop load.",
            string.Join(' ', setups.Select(setup => $"{setup.Key.Label}: with the metadata in the bucket, insert throughput "
                + $"{Change(setup, "rows_per_second", "rows/s")}. Strong search latency {Change(setup, "search_ms", "ms")}.")),
            [PanelOf("Inserts", "throughput (rows/s)", "rows_per_second"), PanelOf("Strong searches", "mean latency (ms)", "search_ms")]);

        Panel PanelOf(string title, string axis, string metric) => new(
            title, new(axis), new("") { Categories = [.. setups.Select(setup => setup.Key.Label)] },
            [.. types.Select(type => new Bars(type, [.. setups.Select(setup => setup.Of(metric, type).Mean())]))]);

        static string Change(IEnumerable<Sample> setup, string metric, string unit) =>
            Findings.Change(setup.Of(metric, s_types[0]), setup.Of(metric, s_types[1]), Statistics.Mean, unit);
    }
}
