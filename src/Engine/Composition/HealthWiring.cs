using MiniMilvus.Engine.ClusterView;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Engine.Links;
using MiniMilvus.Engine.Ownership;
using MiniMilvus.Host;
using MiniMilvus.Woodpecker.LogStore;

namespace MiniMilvus.Engine.Composition;

/// <summary>Monitors the links of a process, which decide whether it is ready (decision 31).</summary>
internal static class HealthWiring
{
    /// <param name="coordinator">Null in a process that is only a log store.</param>
    public static void Start(ProcessContext process, Stores stores, CoordinatorWiring? coordinator, string address, long id)
    {
        var (options, view, runner, leader) = (process.Options, process.View, process.Runner, coordinator?.Role);
        if (process.Plan is { IsStandalone: true, IsInOneFolder: true, HasLogStores: false })
        {
            return; // A server on a local folder has no links.
        }

        if (options.Woodpecker.IsReplicated && leader is null && options.Roles is not (Roles.Proxy or Roles.LogStore))
        {
            runner.Start("log store watch", (view.LogStores = new StoreWatch(stores.Meta, process.Time, _ => { })).RunAsync);
        }

        var sessionAddress = process.Plan.IsStandalone ? "" : address;
        view.Health = new ProcessHealth(options, id, address, stores.Catalog, process.Time, process.Logger)
        {
            Bucket = stores.Bucket,
            Etcd = stores.Etcd,
            LogStores = () => options.Woodpecker.IsReplicated ? view.LogStores?.Current ?? [] : [],
            Nodes = () => coordinator?.Remote?.Nodes
                ?? stores.Catalog.Current.Sessions.Values.Where(s => s.Address == sessionAddress).Select(s => s.NodeId),
            Ping = process.Pings.PingAsync,
            Send = async (report, ct) =>
                leader is null ? await LinkWire.SendAsync(process.ToCoordinator, report, ct) : view.Receive(report),
            Ticked = process.Ports.ReportReadiness,
        };
        runner.Start("link monitor", view.Health.RunAsync);

        // Only a process that restarts its roles can resign.
        if (process.Standby.Candidate is { } candidate && leader is not null && stores.Ownership is OwnerLease lease
            && !process.Plan.IsStandalone)
        {
            runner.Start("succession", ct => candidate.Succession.LeadAsync(stores.Meta, lease.Id, () => leader.Health.Missing, ct));
        }
    }
}
