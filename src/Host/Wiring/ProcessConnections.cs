using MiniMilvus.Engine.ClusterView;
using MiniMilvus.Host.Security;
using MiniMilvus.Maintenance;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Transport;
using MiniMilvus.Woodpecker.LogStore;

namespace MiniMilvus.Host.Wiring;

/// <summary>Over gRPC, for the verbs that look at a deployment.</summary>
internal sealed class ProcessConnections : IProcessConnections, IDisposable
{
    private readonly Connections _connections;
    private readonly LogStoreConnections _logStores;

    public ProcessConnections(HostOptions options)
    {
        _connections = Connections.ToRoles(options.RoleSecret, RoleTls.Load(options, TimeProvider.System));
        _logStores = new LogStoreConnections(_connections.Connect, TimeProvider.System, _connections.Tls);
    }

    public IClusterPeers Peers => field ??= new ClusterClient(_connections, TimeProvider.System)
    {
        ReportTimeout = TimeSpan.FromSeconds(5), DescribeTimeout = TimeSpan.FromSeconds(10),
    };

    public IMetaStore ConnectMetadata(string address) => new RemoteMetaStore(_connections.Connect(address));

    public ILogStore ConnectLogStore(string address, string id) => _logStores.Connect(address, id);

    public void Dispose()
    {
        _logStores.Dispose();
        _connections.Dispose();
    }
}
