using MiniMilvus.Core.Events;

namespace MiniMilvus.Recovery;

/// <summary>
/// What do frequent checkpoints save, and what do they cost? A checkpoint can pass a row only once its segment is sealed and flushed, so
/// the size at which segments are sealed is the checkpoint interval.
/// </summary>
internal sealed class Checkpoints() : Experiment("checkpoints", order: 3)
{
    private const string Setting = "StreamingNode:SegmentRowsMax";
    private const int RowsPerInsert = 1_000;
    private const int InsertsPerSecond = 40;

    /// <summary>A trial lasts seconds, so background work that normally runs every 1 to 60 s must run more often.</summary>
    private static readonly Dictionary<string, string> s_timers = new()
    {
        ["DataNode:CheckpointInterval"] = "00:00:00.05",
        ["QueryNode:ReportInterval"] = "00:00:00.1",
        ["StreamingNode:TruncationInterval"] = "00:00:00.1",
        ["DataCoord:Compaction:Mix:TriggerInterval"] = "00:00:00.5",
    };

    public override IReadOnlyList<(string Name, string Meaning)> Columns =>
    [
        ("x", "the checkpoint interval in rows: StreamingNode:SegmentRowsMax"),
        ("recovery_ms", "the stages start and recover, in which the segments are loaded and the log is replayed"),
        ("replayed_bytes", "the inserts that the query node applied from the log"),
        ("log_bytes", "entries appended to the log before the kill, counted once however many replicas store them"),
        ("file_bytes", "segment files, indexes, saved graphs and compaction output written before the kill"),
        ("written_bytes", "the sum of log_bytes and file_bytes"),
        ("offered_rows_per_second, achieved_rows_per_second", "the rate of inserts before the kill"),
    ];

    /// <summary>Only the first backend, to keep the run short. Segment files are written in the same way on all of them.</summary>
    public override IEnumerable<string> Select(IReadOnlyList<string> backends) => base.Select(backends).Take(1);

    public override int Repeats(RunSettings run) => (run.Repeats + 1) / 2;

    /// <summary>The rows end halfway through an interval in every cell, which is where a crash at a random time lands on average.</summary>
    public static (int Rows, int[] Intervals) Plan(RunSettings run) =>
        run.IsQuick ? (81_000, [6_000, 54_000, 162_000]) : (135_000, [6_000, 18_000, 90_000, 270_000]);

    public override IReadOnlyList<string> Options => Common;

    public override bool UsesInstruments(RunSettings run) => true;

    public override IEnumerable<string> VariedSettings => [Setting];

    public override async Task MeasureAsync(Trial trial, CancellationToken ct)
    {
        var (rows, intervals) = Plan(trial.Run);
        trial.State("rows", rows);
        foreach (var interval in trial.Values(Setting, o => o.StreamingNode.SegmentRowsMax, intervals.Select(usual => (long)usual)))
        {
            var settings = new Dictionary<string, string>(s_timers) { [Setting] = $"{interval}" };
            await using var server = await trial.StartServerAsync(settings, ct);
            var collection = await TestCollection.CreateAsync(server, trial.Seed, rows: 0, ct);
            await server.TraceAsync([Station.TimeTickStage], ct);
            var schedule = new Schedule(InsertsPerSecond, WarmUpSeconds: 0, (double)rows / RowsPerInsert / InsertsPerSecond);
            var load = await trial.LoadAsync(schedule, async _ =>
            {
                await collection.InsertAsync(RowsPerInsert, ct);
                return true;
            }, ct);

            var log = (await server.TraceAsync([], ct)).Sum(e => e.Bytes);
            var files = (await server.ObjectRequestsAsync("segments/", ct)).PutBytes;
            await server.KillAsync();
            var restart = await Restart.MeasureAsync(server, collection, trial.Clock, waitsForIndex: false, ct);
            await trial.VerifyAsync(collection, ct);
            (string Metric, double Value)[] results =
            [
                ("recovery_ms", restart.ReplayMs), ("replayed_bytes", restart.Bytes),
                ("log_bytes", log), ("file_bytes", files), ("written_bytes", log + files),
                ("offered_rows_per_second", InsertsPerSecond * RowsPerInsert),
                ("achieved_rows_per_second", load.AchievedPerSecond * RowsPerInsert),
            ];
            Array.ForEach(results, result => trial.Record("", interval, result.Metric, result.Value));
        }
    }

    public override IEnumerable<Figure> Plot(IReadOnlyList<Sample> samples)
    {
        var setups = samples.Select(s => s.Metric.EndsWith("_bytes", StringComparison.Ordinal) ? s with { Value = s.Value / 1e6 } : s)
            .BySetup();
        string[] metrics = ["recovery_ms", "replayed_bytes", "log_bytes", "file_bytes"];
        yield return new(
            "checkpoints",
            "The checkpoint interval: recovery time against bytes written",
            "A checkpoint advances when a segment is sealed and flushed, so the interval is the segment size. Every cell inserts the same "
            + "rows. With the default intervals, it is killed halfway through one, and the longest never reaches a checkpoint. "
            + "Recovery lasts from the end of process start until the segments are loaded and the log is replayed. "
            + "Bytes written are one copy of the log plus all segment, index and compaction output up to the kill. "
            + "Checkpoint, truncation and compaction timers are shortened to fit a trial of seconds.",
            string.Join(' ', setups.Select(Finding)),
            [
                PanelOf("Log to replay", "log replayed (MB)", "replayed_bytes"),
                PanelOf("Recovery time", "recovery time (ms)", "recovery_ms"),
                PanelOf("Bytes written", "written before the kill (MB)", "written_bytes"),
            ])
        {
            Columns = 3,
            Table =
            [
                ["setup", "interval (rows)", "recovery (ms)", "replayed (MB)", "log written (MB)", "files written (MB)"],
                .. setups.SelectMany(setup => setup.GroupBy(s => s.X).OrderBy(cell => cell.Key).Select(cell =>
                    (string[])[setup.Key.Label, $"{cell.Key:N0}", .. metrics.Select(metric => $"{cell.Of(metric).Mean()}")])),
            ],
        };

        Panel PanelOf(string title, string axis, string metric) => new(
            title, new("checkpoint interval (rows)", IsLog: true), new(axis),
            [.. setups.Select(setup => Line.Of(setup.Key, setup.Of(metric).ByX(Statistics.Mean)))]);
    }

    private static string Finding(IGrouping<Setup, Sample> setup)
    {
        var (longest, shortest) = (setup.Max(s => s.X), setup.Min(s => s.X));
        return $"{setup.Key.Label}: as the interval shrinks from {longest:N0} to {shortest:N0} rows, the replayed log "
            + $"{Change("replayed_bytes", "MB")}. Recovery time {Change("recovery_ms", "ms")}. "
            + $"The amount written {Change("written_bytes", "MB")}.";

        string Change(string metric, string unit) => Findings.Change(At(longest, metric), At(shortest, metric), Statistics.Mean, unit);

        List<Sample> At(double interval, string metric) => setup.Of(metric).FindAll(s => s.X == interval);
    }
}
