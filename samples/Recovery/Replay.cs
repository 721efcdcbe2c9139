using Grpc.Core;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Recovery;

/// <summary>How does recovery grow with the log? Kills a server during inserts and times each phase of its restart.</summary>
internal sealed class Replay() : Experiment(Key, order: 2)
{
    public const string Key = "replay";
    private const int RowsMax = 5_000_000;
    private const int RowsPerInsert = 500;

    /// <summary>Indexing is far slower than replay. The long logs that the slope needs would spend the whole run waiting for it.</summary>
    private const int DefaultIndexedRowsMax = 25_000;

    private static readonly (string Label, string Metric)[] s_phases =
        [("process start", "start_ms"), ("log open", "open_ms"), ("replay", "replay_ms"), ("index", "index_ms")];

    public override IReadOnlyList<(string Name, string Meaning)> Columns =>
    [
        ("x", "the number of acknowledged rows at which the server is killed"),
        ("start_ms", "from the launch of the process until the streaming node is assigned the log"),
        ("open_ms", "from then until the log is fenced and its end is decided"),
        ("replay_ms", "from then until the streaming node and the query node have applied the last entry"),
        ("index_ms", "from then until the server is ready and fewer than QueryNode:GraphStepRows rows wait for the graph, if awaited"),
        ("replayed_entries, replayed_bytes", "the inserts that the query node applied from the log, and their size"),
        ("ready_ms, first_answer_ms, all_visible_ms", "from the launch until it is ready, answers a search, and answers a Strong count"),
        ("folder_bytes", "the size of the data folder after the kill, including log stores and a simulated bucket"),
        ("acked_rows, found_rows", "rows acknowledged before the kill, and rows read after the restart"),
        ("missing_rows, duplicated_rows, changed_rows", "violations; all must be 0"),
        ("unacked_found_rows", "rows that were in flight at the kill and survived, which is allowed"),
    ];

    public override int Repeats(RunSettings run) => (run.Repeats + 1) / 2;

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
            (string Metric, double Value)[] results =
            [
                ("start_ms", restart.Started), ("open_ms", restart.LogOpen - restart.Started),
                ("replay_ms", restart.Replayed - restart.LogOpen), ("index_ms", restart.Indexed - restart.Replayed),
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

    public override IEnumerable<Figure> Plot(IReadOnlyList<Sample> samples) => [PlotPhases(samples), PlotSlope(samples)];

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

    private static Figure PlotPhases(IReadOnlyList<Sample> samples)
    {
        var cells = samples.BySetup().SelectMany(setup => setup.GroupBy(s => s.X).OrderBy(size => size.Key)
            .Select(size => (Setup: setup.Key, Rows: size.Key, Samples: size.ToList(), HasIndex: size.Of("index_ms").Count > 0))).ToList();
        var names = new Axis("rows in the log")
        {
            Categories = [.. cells.Select(c => $"{c.Setup.Label}: {c.Rows:N0}{(c.HasIndex ? "" : " (index not timed)")}")],
        };
        Mark[] bars = [.. s_phases.Select(phase => new Bars(phase.Label, [.. cells.Select(c => c.Samples.Of(phase.Metric).Mean())]))];
        var findings = cells.GroupBy(c => c.Setup, (_, sizes) => sizes.MaxBy(c => (c.HasIndex, c.Rows))).Select(cell =>
            $"{cell.Setup.Label}: {cell.Rows:N0} rows are searchable after {cell.Samples.Of("all_visible_ms").Mean().Format("ms")}; "
            + $"{Findings.Longest("phase", s_phases.Select(phase => (phase.Label, cell.Samples.Of(phase.Metric))))}.");
        return new(
            "replay-phases",
            "Where recovery time goes",
            "Each bar is the mean time from launching the new process until its index has caught up. The phases overlap in the server, so "
            + "they are drawn as consecutive intervals between milestones: the log is assigned, the log is fenced, the last entry is "
            + "applied, and the server is ready with less than one batch of rows left to index. Searches do not wait for the index: they "
            + $"scan the rows that it lacks. Above {DefaultIndexedRowsMax:N0} rows, the index is timed only if {RowsOption} is given.",
            string.Join(' ', findings),
            [new("", new("time since launch (ms)"), names, bars) { IsStacked = true }])
        {
            Columns = 1,
            Table =
            [
                ["setup", "rows", .. s_phases.Select(p => $"{p.Label} (ms)"), "all rows searchable (ms)"],
                .. cells.Select(c => (string[])
                [
                    c.Setup.Label, $"{c.Rows:N0}",
                    .. s_phases.Select(p => p.Metric).Append("all_visible_ms").Select(metric => $"{c.Samples.Of(metric).Mean()}"),
                ]),
            ],
        };
    }

    private static Figure PlotSlope(IReadOnlyList<Sample> samples)
    {
        var fits = samples.BySetup().ConvertAll(setup => (setup.Key.Label, Bytes: Statistics.Fit(Restarts(setup))));
        var findings = fits.Select(f => f.Bytes is not { } fit
            ? $"{f.Label}: too few restarts to fit a line."
            : fit.Slope.Low > 0 ? $"{f.Label}: {fit.Slope} ms per MB, R² = {fit.RSquared:F2}."
            : $"{f.Label}: the growth does not exceed the noise; it is at most {Statistics.Format(fit.Slope.High)} ms per MB.");
        return new(
            "replay-slope",
            "Replay time against the length of the log",
            $"Each dot is one restart, placed at what the query node actually replayed; an entry is an insert of {RowsPerInsert} rows. "
            + "Lines are least-squares fits. The slope is the cost of more log, with its 95 % interval in brackets, and the intercept is "
            + "the fixed cost of starting the readers. Process start, log open and indexing after the replay are excluded.",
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
