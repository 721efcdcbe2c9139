namespace MiniMilvus.Recovery;

/// <summary>Injects each <see cref="Fault"/> into one cluster, while one client inserts and another reads.</summary>
internal sealed class FailoverRun
{
    /// <summary>How long to watch after a node has left or rejoined. A frozen node is watched for longer than detection takes.</summary>
    private const double WatchSeconds = 2, FrozenSeconds = 6;

    private const double OutageSeconds = 10, RecoverySecondsMax = 90;

    private readonly Trial _trial;
    private readonly OwnCluster _cluster;
    private readonly Caller[] _callers;

    public FailoverRun(Trial trial, OwnCluster cluster, TestCollection collection) =>
        (_trial, _cluster, _callers) = (trial, cluster, Caller.WriterAndReader(trial, collection, Caller.Pause));

    private double Now => _trial.Clock.Now;

    public Task RunAsync(CancellationToken ct) => Caller.RunDuringAsync(
        _callers,
        async () =>
        {
            await _trial.WarmUpAsync(_cluster, round => Array.ConvertAll(_callers, caller => caller.ObserveAsync(round, ct)), ct);
            Failover.Record(_trial, Failover.NoFault, await WatchAsync(Failover.NoFault, Now, WatchSeconds, ct), []);
            foreach (var fault in _trial.Shuffled(Fault.All.Where(Applies)))
            {
                await (fault.Kind == FaultKind.Outage ? OutageAsync(fault, ct) : FailAsync(fault, ct));
            }
        },
        ct);

    private bool Applies(Fault fault)
    {
        if (fault is { Kind: FaultKind.Freeze, Role: "coordinator" } && _cluster.NodesOf("etcd").Count == 0)
        {
            _trial.Note("etcd", "not on the PATH, so its faults are skipped; so is the frozen coordinator, which keeps its file lock");
            return false;
        }

        return _cluster.NodesOf(fault.Role).Count > 0 && !(OperatingSystem.IsWindows() && fault.Kind is FaultKind.Freeze or FaultKind.Stop);
    }

    private async Task FailAsync(Fault fault, CancellationToken ct)
    {
        var (node, injected) = (await _cluster.ServingAsync(fault.Role, ct), Now);
        if (fault.Kind == FaultKind.Freeze)
        {
            await _cluster.PauseAsync(node);
        }
        else
        {
            await (fault.Kind == FaultKind.Kill ? _cluster.KillAsync(node) : _cluster.StopAsync(node)).WaitAsync(ct);
        }

        await RecordAsync(fault, injected, fault.Kind == FaultKind.Freeze ? FrozenSeconds : WatchSeconds, ct);
        var rejoined = Now;
        await _cluster.RestoreAsync(node, ct);
        _trial.Record(fault.Name, 0, "rejoin_gap_ms", (await WatchAsync($"the rejoin after {fault.Name}", rejoined, WatchSeconds, ct)).Ms);
        _trial.Record(fault.Name, 0, "failed_calls", FailuresSince(injected));
    }

    private async Task OutageAsync(Fault fault, CancellationToken ct)
    {
        var (nodes, injected) = (_cluster.NodesOf(fault.Role).Take(2).ToList(), Now);
        await Task.WhenAll(nodes.Select(_cluster.KillAsync));
        await Task.Delay(TimeSpan.FromSeconds(OutageSeconds), ct);
        await Task.WhenAll(nodes.Select(node => _cluster.RestoreAsync(node, ct)));
        await RecordAsync(fault, Now, WatchSeconds, ct);
        _trial.Record(fault.Name, 0, "failed_calls", FailuresSince(injected));
        await _cluster.WaitUntilReadyAsync(ct);
    }

    private async Task RecordAsync(Fault fault, double since, double seconds, CancellationToken ct)
    {
        var gap = await WatchAsync(fault.Name, since, seconds, ct);
        var changes = await _cluster.ChangesAsync(ct);
        var (now, utc) = (Now, TimeProvider.System.GetUtcNow());
        Failover.Record(_trial, fault.Name, gap, changes.Select(time => now - (utc - time).TotalSeconds).Where(time => time >= since));
    }

    /// <summary>Waits, then waits for a new success of each client, and returns the longest gap.</summary>
    private async Task<Gap> WatchAsync(string name, double since, double seconds, CancellationToken ct)
    {
        await Task.Delay(TimeSpan.FromSeconds(seconds), ct);
        if (await Caller.FindStalledAsync(_callers, _trial.Clock, RecoverySecondsMax, ct) is [var stalled, ..])
        {
            throw new TimeoutException(
                $"{name}: expected a successful call within {RecoverySecondsMax} s, found none; last error: {stalled.LastError}");
        }

        return _callers.Select(caller => Gap.Longest(caller.Responses, since)).MaxBy(gap => gap.Ms);
    }

    private int FailuresSince(double time) => _callers.Sum(caller => caller.Responses.Count(r => !r.IsSuccess && r.End >= time));
}
