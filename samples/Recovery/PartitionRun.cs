namespace MiniMilvus.Recovery;

/// <summary>Cuts and repairs the links of one cluster in turn, while three clients insert, read and flush.</summary>
internal sealed class PartitionRun(Trial trial, OwnCluster cluster, TestCollection collection, double holdSeconds)
{
    public static readonly TimeSpan FlushPause = TimeSpan.FromSeconds(2);

    /// <summary>A cut is extended by at most this long while a client has not recovered.</summary>
    private const double RecoverySecondsMax = 60;

    private static readonly TimeSpan s_pollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>In the order of <see cref="Partitions.Calls"/>.</summary>
    private readonly Caller[] _callers =
    [
        .. Caller.WriterAndReader(trial, collection, s_pollInterval),
        new(trial.Clock, ct => collection.Writer.FlushAsync(s_pollInterval, cancellationToken: ct)) { Interval = FlushPause },
    ];

    private double Now => trial.Clock.Now;

    public Task RunAsync(IEnumerable<(string Link, string Kind)> cuts, CancellationToken ct) => Caller.RunDuringAsync(
        [.. _callers, new(trial.Clock, cluster.ChooseProxyAsync) { Interval = TimeSpan.FromSeconds(1) }],
        async () =>
        {
            await trial.WarmUpAsync(cluster, round => Array.ConvertAll(_callers[..2], caller => caller.ObserveAsync(round, ct)), ct);
            await cluster.WaitUntilSettledAsync(ct);
            await RecordAsync(Failover.NoFault, Failover.NoFault, ct);
            foreach (var (link, kind) in cuts.Where(cut => Applies(cut.Link)))
            {
                await CutAsync(link, kind, ct);
            }
        },
        ct);

    private bool Applies(string link)
    {
        var missing = Array.Find(link.Split(':'), end => end != "all" && cluster.NodesOf(end.TrimEnd('s')).Count == 0);
        if (missing is not null)
        {
            trial.Note(missing.TrimEnd('s'), "not a process of this cluster, so its links are skipped");
        }

        return missing is null;
    }

    private async Task CutAsync(string link, string kind, CancellationToken ct)
    {
        var (series, ends) = ($"{link} {kind}", await Task.WhenAll(link.Split(':').Select(NameOfAsync)));
        cluster.Cut(ends[0], ends[1], kind == Partitions.Refused);
        await RecordAsync(series, $"{ends[0]} to {ends[1]} ({kind})", ct);

        var repaired = Now;
        cluster.Repair();
        await cluster.WaitUntilSettledAsync(ct);
        if (await FindStalledAsync(ct) is [var stalled, ..])
        {
            throw new TimeoutException($"{series}: no successful call after the repair; last error: {stalled.LastError}");
        }

        trial.Record(series, 0, "repair_gap_ms", _callers[..2].Max(caller => Gap.Longest(caller.Responses, repaired).Ms));

        async Task<string> NameOfAsync(string end) => end is "all" or "logstores" ? end.TrimEnd('s') : await cluster.ServingAsync(end, ct);
    }

    private async Task RecordAsync(string series, string label, CancellationToken ct)
    {
        var (since, line) = (Now, $"{TimeProvider.System.GetUtcNow():HH:mm:ss.f}Z {label}:");
        await Task.Delay(TimeSpan.FromSeconds(holdSeconds), ct);
        var stalled = await FindStalledAsync(ct);
        foreach (var (caller, call) in _callers.Zip(Partitions.Calls))
        {
            // The end of the cut closes a gap that is still open.
            var gap = Gap.Longest([.. caller.Responses, new(Now, Now, IsSuccess: true)], since);
            trial.Record(series, 0, $"{call}_gap_ms", gap.Ms);
            trial.Record(series, 0, $"{call}_stalled", stalled.Contains(caller) ? 1 : 0);
            line += $" {call} {new MatrixCell(gap.Ms / 1000, stalled.Contains(caller))} s";
        }

        trial.Record(series, 0, "failed_calls", _callers.Sum(caller => caller.Responses.Count(r => !r.IsSuccess && r.End >= since)));
        Terminal.WriteLine(line);
    }

    private Task<Caller[]> FindStalledAsync(CancellationToken ct) => Caller.FindStalledAsync(_callers, trial.Clock, RecoverySecondsMax, ct);
}
