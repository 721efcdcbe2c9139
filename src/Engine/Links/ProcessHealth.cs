using MiniMilvus.Coordinator.Health;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Engine.Ownership;
using MiniMilvus.Host;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Woodpecker.LogStore;

namespace MiniMilvus.Engine.Links;

/// <summary>Whether a process should receive requests. A ready process that has a problem is <i>degraded</i>.</summary>
/// <param name="Problem">Names the link but not the error, because health checks need no login.</param>
internal sealed record Readiness(bool IsReady, string? Problem = null)
{
    /// <summary>The body of the reply to <c>/healthz</c>.</summary>
    public override string ToString() => Problem is null ? "OK" : IsReady ? $"degraded: {Problem}" : Problem;
}

/// <summary>Probes the links that the roles of this process need, reports them to the coordinator, and derives the readiness.</summary>
internal sealed class ProcessHealth(HostOptions options, long id, string address, CatalogView catalog, TimeProvider time, ILogger logger)
{
    private static readonly (Roles Flag, string Name)[] s_names =
    [
        (Roles.Coordinator, NodeIdentity.Coordinator), (Roles.StreamingNode, NodeSession.StreamingNode),
        (Roles.QueryNode, NodeSession.QueryNode), (Roles.DataNode, NodeSession.DataNode), (Roles.Proxy, Peer.ProxyRole),
    ];

    /// <summary>A proxy without the coordinator still serves Eventually reads for as long as its catalog is valid (decision 29).</summary>
    private static readonly Peer s_catalog = new("catalog");

    private readonly string[] _roles = [.. s_names.Where(r => options.Has(r.Flag)).Select(r => r.Name)];
    private readonly Peer _authority = options.Has(Roles.Coordinator) ? Peer.Etcd : Peer.Coordinator;
    private volatile LinkMonitor? _monitor;
    private volatile Verdict? _verdict;

    /// <summary>Null for local storage.</summary>
    public required ProbedBucket? Bucket { get; init; }

    /// <inheritdoc cref="Deployment.Stores.Etcd"/>
    public required OwnedMetaStore? Etcd { get; init; }

    public required Func<IEnumerable<StoreStatus>> LogStores { get; init; }

    /// <summary>The ids of this process's sessions.</summary>
    public required Func<IEnumerable<long>> Nodes { get; init; }

    public required Func<string, Task> Ping { get; init; }

    /// <summary>Delivers a report. Throws unless the coordinator holds its lease.</summary>
    public required Func<LinkReport, CancellationToken, Task<Verdict?>> Send { get; init; }

    /// <summary>Called on every tick.</summary>
    public required Action Ticked { get; init; }

    public Readiness Readiness
    {
        get
        {
            var report = Report();
            var broken = report.Links.Where(l => l.IsBroken).Select(l => l.To).ToList();
            if (LinkReport.Describe(_roles.Select(report.StoresLostBy).DefaultIfEmpty().Max()) is { } lost)
            {
                return new(false, lost);
            }

            if (broken.Contains(_authority))
            {
                var stillServes = options.Roles == Roles.LogStore || (options.Has(Roles.Proxy) && !broken.Contains(s_catalog));
                return new(stillServes, $"cannot reach {_authority}");
            }

            // If all proxies left the load balancer for a shared problem, the requests that still work would fail too.
            if (_verdict is { } verdict)
            {
                return new(options.Has(Roles.Proxy) && !verdict.IsReplaceable, verdict.Problem);
            }

            var callee = catalog.Current.Sessions.Values.Where(s => s.Exclusion is null).Select(Peer.Of).FirstOrDefault(broken.Contains);
            var full = Bucket is { IsFull: true } ? "the bucket is full" : Etcd is { IsFull: true } ? OwnedMetaStore.Full : null;
            return new(true, callee is not null ? $"cannot reach {callee}" : full);
        }
    }

    public Task RunAsync(CancellationToken ct) => (_monitor = new LinkMonitor(ProbeAsync, time, logger)).RunAsync(Peers, _authority, ct);

    /// <summary>Tells a proxy about a full etcd. Any other role would take a verdict to mean that it is not ready.</summary>
    public Verdict? WarningFor(LinkReport report) => Etcd is { IsFull: true } && report.Roles.Contains(Peer.ProxyRole)
        ? new(OwnedMetaStore.Full, IsReplaceable: false)
        : null;

    private LinkReport Report() => new(id, address, _roles, [.. Nodes()], _monitor?.Links ?? [], (options.Woodpecker.Replicas / 2) + 1);

    private IEnumerable<Peer> Peers()
    {
        Peer[] all =
        [
            .. Bucket is null ? [] : new[] { Peer.Bucket },
            .. LogStores().Select(store => new Peer(NodeIdentity.LogStore, store.Address)),
            .. catalog.Current.Sessions.Values.Where(s => s.Address.Length > 0 && s.Address != address).Select(Peer.Of),
        ];
        var needed = all.Where(peer => _roles.Any(role => Peer.Needs(role, peer.Role)));
        return options.Has(Roles.Proxy) && _monitor!.Links.Exists(l => l.To == _authority && l.IsLate) ? needed.Append(s_catalog) : needed;
    }

    private async Task ProbeAsync(Peer peer, CancellationToken ct)
    {
        if (peer == _authority)
        {
            Ticked();
            _verdict = await Send(Report(), ct);
            await (Etcd is { IsFull: true } ? Etcd.ProbeAsync(ct) : Task.CompletedTask);
        }
        else if (peer == s_catalog)
        {
            await catalog.Lease!.RequireAsync(ct);
        }
        else
        {
            await (peer == Peer.Bucket ? Bucket!.ProbeAsync(whenIdle: !options.IsStandalone, ct) : Ping(peer.Address));
        }
    }
}
