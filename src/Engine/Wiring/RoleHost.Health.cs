using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.ClusterView;
using MiniMilvus.Engine.Links;
using MiniMilvus.Host;
using MiniMilvus.QueryNode;
using MiniMilvus.Transport;
using MiniMilvus.Woodpecker.LogStore;

namespace MiniMilvus.Engine.Wiring;

/// <summary>Decides whether the process is ready: at startup by its recovery, and afterwards by its links (decision 31).</summary>
internal sealed partial class RoleHost
{
    private ProbedBucket? _bucket;
    private LogReadiness? _logReadiness;

    public Readiness Readiness =>
        !IsReady || _logReadiness is { IsWaiting: true } ? new(false, "starting") : Cluster.Health?.Readiness ?? new(true);

    public Action ReadinessMayHaveChanged { get; set; } = () => { };

    /// <summary>Has its own connections, because the cluster view closes one after a much shorter timeout.</summary>
    private ClusterClient Pings => field ??= new(_connections, _time) { ReportTimeout = LinkMonitor.ProbeTimeout };

    private void StartHealth(long process, bool isAlone)
    {
        if (isAlone && _bucket is null && _ownership is not OwnerLease && !options.Woodpecker.IsReplicated)
        {
            return; // A server on a local folder has no links.
        }

        if (options.Woodpecker.IsReplicated && _coordinatorRole is null && options.Roles is not (Roles.Proxy or Roles.LogStore))
        {
            _runner!.Start("log store watch", (Cluster.LogStores = new StoreWatch(_meta, _time, _ => { })).RunAsync);
        }

        Cluster.Health = new ProcessHealth(options, process, _address, _catalog, _time, _logs.CreateLogger("MiniMilvus.Host"))
        {
            Bucket = _bucket,
            LogStores = () => options.Woodpecker.IsReplicated ? Cluster.LogStores?.Current ?? [] : [],
            Nodes = () => (_coordinator as RemoteCoordinator)?.Nodes
                ?? _catalog.Current.Sessions.Values.Where(s => s.Address == (isAlone ? "" : _address)).Select(s => s.NodeId),
            Ping = Pings.PingAsync,
            Send = async (report, ct) =>
                _coordinatorRole is null ? await LinkWire.SendAsync(ToCoordinator, report, ct) : Cluster.Receive(report),
            Ticked = () => ReadinessMayHaveChanged(),
        };
        _runner!.Start("link monitor", Cluster.Health.RunAsync);

        // Only a process that restarts its roles can resign.
        if (Hooks.Candidate is { } candidate && _ownership is OwnerLease lease && !isAlone)
        {
            _runner.Start("succession", ct => candidate.Succession.LeadAsync(_meta, lease.Id, () => _coordinatorRole!.Health.Missing, ct));
        }
    }

    /// <summary>
    /// Waits until every channel of this node is open, so that the first request need not wait for recovery. After a time limit, one open
    /// channel is enough, because a damaged log must not block the others.
    /// </summary>
    private async Task WaitForChannelsAsync(CancellationToken ct)
    {
        using var limit = new CancellationTokenSource(HostLimits.LoadTime, _time);
        var late = Task.Delay(Timeout.InfiniteTimeSpan, _time, limit.Token);
        while (true)
        {
            // Armed before looking: a channel that opens in between must not be missed.
            var opened = _streamingNode!.Changed;
            var snapshot = _catalog.Current;
            var mine = snapshot.Assignments.Values.ToList();
            if (mine.Count > 0 && (_streamingNode.HasOpened(mine) || _streamingNode.IsSpare(snapshot)
                || (late.IsCompleted && mine.Exists(a => _streamingNode.HasOpened([a])))))
            {
                return;
            }

            using var waiting = CancellationTokenSource.CreateLinkedTokenSource(ct);
            Task[] awaited = [_catalog.ChangedAsync(snapshot.Revision, waiting.Token).AsTask(), opened.WaitAsync(ct), Failed];
            var moved = await Task.WhenAny(late.IsCompleted ? awaited : [.. awaited, late]);
            waiting.Cancel(); // Otherwise the wait would fail, unobserved, when the view stops.
            if (moved == Failed)
            {
                throw MiniMilvusException.Unavailable("a role failed while starting", await Failed);
            }

            ct.ThrowIfCancellationRequested();
        }
    }

    /// <summary>Waits, for a limited time, until every collection that was loaded has loaded again or is known to be damaged.</summary>
    private async Task WaitForLoadAsync(QueryNodeRole queryNode, CancellationToken ct)
    {
        var began = _time.GetTimestamp();
        foreach (var collection in _catalog.Current.Collections.Values.Where(c => c is { IsLoaded: true, State: DdlState.Created }))
        {
            while (!queryNode.IsSettled(collection.Id)
                && _time.GetElapsedTime(began) < HostLimits.LoadTime
                && !Failed.IsCompleted)
            {
                await Task.Delay(HostLimits.LoadPoll, _time, ct);
            }
        }
    }
}
