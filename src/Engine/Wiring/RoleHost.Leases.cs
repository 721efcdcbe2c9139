using MiniMilvus.Coordinator.Sessions;
using MiniMilvus.Host;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Transport;

namespace MiniMilvus.Engine.Wiring;

/// <summary>Wires both sides of the catalog leases (decision 29).</summary>
internal sealed partial class RoleHost
{
    private ICatalogLessor? _lessor;

    private async Task StartLeasesAsync(bool isAlone, long firstId, CancellationToken ct)
    {
        if (options.Has(Roles.Coordinator))
        {
            var lessor = new CatalogLessor(_meta, _objects, _catalog, _ownership!, ProcessMark.IsAlive, options.Coordinator.FailoverTimeout,
                _time, _logs.CreateLogger<CatalogLessor>());
            await lessor.StartAsync(ct);
            _runner!.Start("catalog lessor", lessor.RunAsync);
            _lessor = lessor;
        }

        // With etcd, a marker keeps Eventually reads going while the ownership cannot be renewed.
        if (isAlone && !options.Coordinator.EnableActiveStandby && options.MetaType != MetaType.Etcd)
        {
            _catalog.Lease = new CatalogLease(_catalog, _lessor!, hasMarker: null, _time) { Ownership = _ownership };
        }
        else if (options.Has(Roles.Proxy))
        {
            var markers = new LeaseMarkers(_objects, _catalog, Connect, _time);
            _catalog.Lease = new CatalogLease(_catalog, _lessor ?? new RemoteCatalogLessor(ToCoordinator), markers.ExistsAsync, _time);
            _runner!.Start("catalog lease", token => _catalog.Lease.RunAsync(firstId, ProcessMark.Self, token));
        }
    }
}
