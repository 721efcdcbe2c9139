using MiniMilvus.Coordinator.Sessions;
using MiniMilvus.Host;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Transport;

namespace MiniMilvus.Engine.Composition;

/// <summary>Keeps the process's copy of the catalog current, and wires both sides of its leases (decision 29).</summary>
internal static class CatalogWiring
{
    /// <returns>Null unless this process is the coordinator.</returns>
    public static async Task<ICatalogLessor?> StartAsync(Node node, CancellationToken ct)
    {
        var (process, options, catalog, runner) = (node.Process, node.Options, node.Catalog, node.Process.Runner);
        runner.Start("catalog view", catalog.RunAsync);
        runner.Start("channel owners", node.Owners.RunAsync);
        await catalog.RefreshAsync(ct);

        ICatalogLessor? lessor = null;
        if (node.Stores.Ownership is { } ownership)
        {
            var own = new CatalogLessor(
                node.Stores.Meta, node.Data.Objects, catalog, ownership, process.Platform.Processes.IsAlive,
                options.Coordinator.FailoverTimeout, node.Time, process.Logs.CreateLogger<CatalogLessor>());
            await own.StartAsync(ct);
            runner.Start("catalog lessor", own.RunAsync);
            lessor = own;
        }

        // With etcd, a marker keeps Eventually reads going while the ownership cannot be renewed.
        if (lessor is not null && process.Plan.IsStandalone && !options.Coordinator.EnableActiveStandby && !process.Plan.HasEtcd)
        {
            catalog.Lease = new CatalogLease(catalog, lessor, hasMarker: null, node.Time) { Ownership = node.Stores.Ownership };
        }
        else if (options.Has(Roles.Proxy))
        {
            var markers = new LeaseMarkers(node.Data.Objects, catalog, process.Connect, node.Time);
            catalog.Lease = new(catalog, lessor ?? new RemoteCatalogLessor(process.ToCoordinator), markers.ExistsAsync, node.Time);
            runner.Start("catalog lease", token => catalog.Lease.RunAsync(node.Id >>> 2, process.Platform.Processes.Self, token));
        }

        return lessor;
    }
}
