using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Recovery;

/// <summary>
/// Why does the log call fsync? kill -9 cannot show it, because the operating system still writes its cache. This experiment cuts the power
/// of a simulated disk at every step of a workload, with and without fsync.
/// </summary>
internal sealed class PowerCut() : Experiment("power-cut", order: 4)
{
    public const string WithFsync = "with fsync", WithoutFsync = "without fsync";

    /// <summary>The disk of the series with fsync. A test replaces it to see the violation.</summary>
    public Func<IDisk, IDisk> SafeDisk { get; init; } = disk => disk;

    public override IReadOnlyList<(string Name, string Meaning)> Columns =>
    [
        ("series", $"{WithFsync} or {WithoutFsync}"),
        ("x", "the disk operation before which the power is cut; the last cut follows the whole workload"),
        ("acked_rows", "rows acknowledged before the cut"),
        ("found_rows", "rows read after the reboot; 0 if the log cannot be opened or read"),
        ("lost_rows", "acknowledged rows that were not found"),
        ("unreadable_logs", "1 if opening or reading the log failed after the reboot, otherwise 0"),
    ];

    public override int Repeats(RunSettings run) => run.IsQuick ? 1 : run.Repeats;

    public override IEnumerable<string> Select(IReadOnlyList<string> backends) =>
        !backends.Any(Backends.IsOwn) ? [] : [Backends.SimulatedDisk];

    public override IReadOnlyList<string> Options => [];

    public override async Task MeasureAsync(Trial trial, CancellationToken ct)
    {
        foreach (var (series, disk) in new[] { (WithFsync, SafeDisk), (WithoutFsync, inner => new NoFsyncDisk(inner)) })
        {
            for (var (step, isLast) = (1, false); !isLast; step++)
            {
                var (steps, rows, error) = await new PowerCutRun(trial.Seed, disk).CutAtAsync(step, ct);
                isLast = steps < step;
                trial.Record(series, step, "acked_rows", rows.Acknowledged);
                trial.Record(series, step, "found_rows", rows.Found);
                trial.Record(series, step, "lost_rows", rows.Missing);
                trial.Record(series, step, "unreadable_logs", error is null ? 0 : 1);
                if (series == WithFsync && (error is not null || !rows.IsCorrect))
                {
                    trial.Violation($"after a power cut at step {step} with fsync, {error ?? rows.ToString()}");
                }
                else if (error is not null)
                {
                    trial.Note("first unreadable log without fsync (expected)", $"step {step}: {error}");
                }
            }
        }
    }

    public override IEnumerable<Figure> Plot(IReadOnlyList<Sample> samples)
    {
        var setups = samples.BySetup();
        var cells = setups.SelectMany(setup => setup.GroupBy(s => s.Series).OrderBy(series => series.Key != WithFsync).Select(series => (
            Name: setups.Count == 1 ? series.Key : $"{series.Key} ({setup.Key.Variant})",
            Title: $"{setup.Key.Label}, {series.Key}",
            Samples: series.ToList(),
            Cuts: series.Of("lost_rows").Count,
            Losses: series.Of("lost_rows").Count(s => s.Value > 0),
            Worst: series.Of("lost_rows").Select(s => s.Value).DefaultIfEmpty().Max(),
            Unreadable: series.Of("unreadable_logs").Count(s => s.Value > 0)))).ToList();
        yield return new(
            "power-cut",
            "A power cut at every disk operation",
            $"The server's log and metadata store write {PowerCutRun.Rows} rows to a simulated disk. Each dot is a separate run, cut just "
            + "before that operation; the disk keeps what was flushed and a random part of the rest. A dot below the line means that "
            + "acknowledged rows were lost. A dot above it is harmless: rows survived that were not acknowledged yet. Only the log skips "
            + "fsync; the metadata store always calls it. The plot shows the first repeat; the finding and the table count all repeats.",
            string.Join(' ', cells.Select(c => $"{char.ToUpperInvariant(c.Name[0])}{c.Name[1..]}, {c.Losses:N0} of {c.Cuts:N0} cuts lost "
                + $"acknowledged rows{(c.Worst > 0 ? $" (up to {c.Worst})" : "")} and {c.Unreadable:N0} left the log unreadable.")),
            [.. cells.Select(c => new Panel(c.Title, new("power cut before disk operation (number)"), new("rows"), Marks(c.Samples)))])
        {
            Table =
            [
                ["run", "cuts", "cuts that lost rows", "most rows lost", "unreadable logs"],
                .. cells.Select(c => new[] { c.Name, $"{c.Cuts}", $"{c.Losses}", $"{c.Worst}", $"{c.Unreadable}" }),
            ],
        };
    }

    private static Mark[] Marks(List<Sample> samples)
    {
        var repeat = samples.Min(s => s.Repeat);
        var shown = samples.FindAll(s => s.Repeat == repeat);
        var (lost, unreadable) = (Steps("lost_rows"), Steps("unreadable_logs"));
        var found = shown.Of("found_rows").ByX(Statistics.Mean);
        return
        [
            new Line("acknowledged", shown.Of("acked_rows").ByX(Statistics.Mean)) { HasMarkers = false },
            new Dots("found, some lost", found.FindAll(p => lost.Contains(p.X) && !unreadable.Contains(p.X))),
            new Dots("found, none lost", found.FindAll(p => !lost.Contains(p.X) && !unreadable.Contains(p.X))),
            new Dots("log unreadable", found.FindAll(p => unreadable.Contains(p.X))),
        ];

        HashSet<double> Steps(string metric) => [.. shown.Of(metric).Where(s => s.Value > 0).Select(s => s.X)];
    }
}
