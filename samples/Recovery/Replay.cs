using Grpc.Core;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Recovery;

/// <summary>How does recovery grow with the log? Kills a server during inserts and times each stage of its restart.</summary>
internal sealed class Replay() : Experiment(Key, order: 2)
{
    public const string Key = "replay";
    private const int RowsMax = 5_000_000;
    private const int RowsPerInsert = 500;

    /// <summary>Indexing is far slower than replay. The long logs that the slope needs would spend the whole run waiting for it.</summary>
    private const int DefaultIndexedRowsMax = 25_000;

    public override IReadOnlyList<(string Name, string Meaning)> Columns =>
    [
        ("x", "the number of acknowledged rows at which the server is killed"),
        ("series", "the name of a stage; empty for the other metrics"),
        ("stage_ms", "the duration of a stage of the start, as the server logs it"),
        ("replay_ms", "the stages start and recover, plus any replay after the server is ready"),
        ("index_ms", "from when the server is ready until fewer than QueryNode:GraphStepRows rows wait for the graph, if awaited"),
        ("replayed_entries, replayed_bytes", "the inserts that the query node applied from the log, and their size"),
        ("ready_ms, first_answer_ms, all_visible_ms", "from the launch until it is ready, answers a search, and answers a Strong count"),
        ("folder_bytes", "the size of the data folder after the kill, including log stores and a simulated bucket"),
        ("acked_rows, found_rows", "rows acknowledged before the kill, and rows read after the restart"),
        ("missing_rows, duplicated_rows, changed_rows", "violations; all must be 0"),
        ("unacked_found_rows", "rows that were in flight at the kill and survived, which is allowed"),
    ];

    public override int Repeats(RunSettings run) => run.IsQuick ? 1 : run.Repeats;

    public static int[] Sizes(RunSettings run) => run.Options.GetValueOrDefault(RowsOption)
        ?? (run.IsQuick ? [2_000, 50_000, 100_000] : [2_000, 25_000, 100_000, 200_000]);

    public static void Validate(RunSettings run)
    {
        if (Sizes(run).Where(size => size is < 1 or > RowsMax).ToList() is [var found, ..])
        {
            throw MiniMilvusException.Invalid($"{RowsOption}: expected sizes from 1 to {RowsMax}, found {found}");
        }
    }

    public override IReadOnlyList<string> Options => [.. Common, RowsOption];

    public override bool UsesInstruments(RunSettings run) => true;

    public override async Task MeasureAsync(Trial trial, CancellationToken ct)
    {
        foreach (var size in trial.Shuffled(Sizes(trial.Run).Distinct()))
        {
            await using var server = await trial.StartServerAsync(new Dictionary<string, string>(), ct);
            var collection = await TestCollection.CreateAsync(server, trial.Seed, rows: 0, ct);
            await InsertAndKillAsync(server, collection, size, ct);
            var bytes = new DirectoryInfo(server.Folder).EnumerateFiles("*", SearchOption.AllDirectories).Sum(file => file.Length);
            var waitsForIndex = size <= DefaultIndexedRowsMax || trial.Run.Options.ContainsKey(RowsOption);
            var restart = await Restart.MeasureAsync(server, collection, trial.Clock, waitsForIndex, ct);
            var check = await trial.VerifyAsync(collection, ct);
            foreach (var stage in restart.Stages)
            {
                trial.Record(stage.Name, size, "stage_ms", stage.Milliseconds);
            }

            (string Metric, double Value)[] results =
            [
                ("replay_ms", restart.ReplayMs), ("index_ms", restart.Indexed - restart.Ready),
                ("replayed_entries", restart.Entries), ("replayed_bytes", restart.Bytes), ("folder_bytes", bytes),
                ("ready_ms", restart.Ready), ("first_answer_ms", restart.FirstAnswer), ("all_visible_ms", restart.AllVisible),
                ("acked_rows", check.Acknowledged), ("found_rows", check.Found), ("missing_rows", check.Missing),
                ("duplicated_rows", check.Duplicated), ("changed_rows", check.Changed), ("unacked_found_rows", check.Unacknowledged),
            ];
            foreach (var (metric, value) in results.Where(result => !double.IsNaN(result.Value)))
            {
                trial.Record("", size, metric, value);
            }
        }
    }

    public override IEnumerable<Figure> Plot(IReadOnlyList<Sample> samples) => [PlotStages(samples), PlotSlope(samples)];

    private static async Task InsertAndKillAsync(OwnServer server, TestCollection collection, int rows, CancellationToken ct)
    {
        // Many inserts at once, because a bucket acknowledges only a few times per second.
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = 32, CancellationToken = ct };
        await Parallel.ForAsync(0, (rows - 1) / RowsPerInsert, parallel, async (_, _) => await collection.InsertAsync(RowsPerInsert, ct));

        // The first of these reaches the size. The kill finds the others acknowledged, only written, or not yet sent.
        var last = Enumerable.Range(0, 4).Select(_ => collection.InsertAsync(RowsPerInsert, ct)).ToList();
        await await Task.WhenAny(last);
        last.Add(collection.InsertAsync(RowsPerInsert, ct));
        await server.KillAsync();
        foreach (var insert in last)
        {
            try
            {
                await insert;
            }
            catch (RpcException)
            {
                continue; // Not acknowledged: its rows may be found or not, but never twice.
            }
        }
    }

    private static Figure PlotStages(IReadOnlyList<Sample> samples)
    {
        var cells = samples.BySetup().SelectMany(setup => setup.GroupBy(s => s.X).OrderBy(size => size.Key)
            .Select(size => (Setup: setup.Key, Rows: size.Key, Samples: size.ToList(), HasIndex: size.Of("index_ms").Count > 0))).ToList();
        var names = new Axis("rows in the log")
        {
            Categories = [.. cells.Select(c => $"{c.Setup.Label}: {c.Rows:N0}{(c.HasIndex ? "" : " (index not timed)")}")],
        };
        List<(string Label, string Metric, string Series)> parts =
        [
            .. samples.Of("stage_ms").Select(s => s.Series).Distinct().Select(stage => (stage, "stage_ms", stage)),
            ("index", "index_ms", ""),
        ];
        Mark[] bars = [.. parts.Select(p => new Bars(p.Label, [.. cells.Select(c => Duration(c.Samples, p.Metric, p.Series))]))];
        var findings = cells.GroupBy(c => c.Setup, (_, sizes) => sizes.MaxBy(c => (c.HasIndex, c.Rows))).Select(cell =>
            $"{cell.Setup.Label}: {cell.Rows:N0} rows are searchable after {cell.Samples.Of("all_visible_ms").Mean().Format("ms")}; "
            + $"{Findings.Longest("stage", cell.Samples.Of("stage_ms").GroupBy(s => s.Series, (name, all) => (name, all.ToList())))}.");
        return new(
            "replay-stages",
            "Where recovery time goes",
            "Each bar shows the median duration of the stages that the new server logs. It launches its process, resolves the settings, "
            + "opens the stores, listens, starts the roles, and waits until they have recovered: the logs are fenced and replayed, and "
            + "the collection is loaded. It is then ready. The last part lasts until less than one batch of rows is left to index. "
            + "Searches do not wait for the index: they scan the rows that it lacks. "
            + $"Above {DefaultIndexedRowsMax:N0} rows, the index is timed only if {RowsOption} is given.",
            string.Join(' ', findings),
            [new("", new("time since launch (ms)"), names, bars) { IsStacked = true }])
        {
            Columns = 1,
            Summaries =
            [
                [
                    ["setup", "rows", .. parts.Select(p => $"{p.Label} (ms)"), "all rows searchable (ms)"],
                    .. cells.Select(c => (string[])
                    [
                        c.Setup.Label, $"{c.Rows:N0}", .. parts.Select(p => Duration(c.Samples, p.Metric, p.Series).Rounded()),
                        Duration(c.Samples, "all_visible_ms", "").Rounded(),
                    ]),
                ],
            ],
        };

        static Estimate? Duration(List<Sample> cell, string metric, string series) => cell.Of(metric, series).OverRepeats(Statistics.Mean);
    }

    private static Figure PlotSlope(IReadOnlyList<Sample> samples)
    {
        var fits = samples.BySetup().ConvertAll(setup => (setup.Key.Label, Bytes: Statistics.Fit(Restarts(setup))));
        var findings = fits.Select(f => f.Bytes is not { } fit
            ? $"{f.Label}: too few restarts to fit a line."
            : !fit.Slope.HasInterval ? $"{f.Label}: {fit.Slope} ms per MB, from too few restarts for an interval."
            : fit.Slope.Low > 0 ? $"{f.Label}: {fit.Slope} ms per MB, R² = {fit.RSquared:F2}."
            : $"{f.Label}: the growth does not exceed the noise; it is at most {Statistics.Format(fit.Slope.High)} ms per MB.");
        return new(
            "replay-slope",
            "Replay time against the length of the log",
            $"Each dot is one restart, placed at what the query node actually replayed; an entry is an insert of {RowsPerInsert} rows. "
            + "Lines are least-squares fits. The slope is the cost of more log, with its 95 % interval in brackets, and the intercept is "
            + "the fixed cost of starting the roles and fencing the logs. Replay time is that of the stages start and recover.",
            string.Join(' ', findings),
            [new("", new("log replayed (MB)"), new("replay time (ms)"), [.. samples.BySetup().SelectMany(s => Marks(s.Key, Restarts(s)))])])
        {
            Table =
            [
                ["setup", "slope (ms per MB)", "intercept (ms)", "R²"],
                .. fits.Select(f => f is { Bytes: { } bytes }
                    ? [f.Label, $"{bytes.Slope}", Statistics.Format(bytes.Intercept), $"{bytes.RSquared:F2}"]
                    : new[] { f.Label, "", "", "" }),
            ],
        };
    }

    private static IEnumerable<Mark> Marks(Setup setup, List<(double X, double Y)> restarts)
    {
        yield return new Dots(setup.Label, [.. restarts.Select(r => new Point(r.X, r.Y))]) { Color = setup.Backend, Dash = setup.Variant };
        if (Statistics.Fit(restarts) is { } fit)
        {
            double[] ends = [restarts.Min(r => r.X), restarts.Max(r => r.X)];
            var points = Array.ConvertAll(ends, x => new Point(x, fit.Intercept + (fit.Slope.Value * x)));
            yield return Line.Of(setup, points) with { HasMarkers = false };
        }
    }

    /// <summary>The amount replayed and the replay time of each restart.</summary>
    private static List<(double X, double Y)> Restarts(IEnumerable<Sample> samples) =>
    [
        .. samples.Of("replayed_bytes")
            .Join(samples.Of("replay_ms"), s => (s.Repeat, s.X), s => (s.Repeat, s.X), (x, y) => (x.Value / 1e6, y.Value)),
    ];
}
