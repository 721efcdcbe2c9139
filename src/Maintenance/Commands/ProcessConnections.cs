using MiniMilvus.Engine.ClusterView;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Transport;
using MiniMilvus.Woodpecker.LogStore;

namespace MiniMilvus.Maintenance.Commands;

/// <summary>Over gRPC, for the verbs that look at a deployment.</summary>
internal sealed class ProcessConnections(Connections connections, TimeProvider time) : IProcessConnections, IDisposable
{
    private readonly LogStoreConnections _logStores = new(connections.Connect, time, connections.Tls);

    public IClusterPeers Peers => field ??= new ClusterClient(connections, time)
    {
        ReportTimeout = TimeSpan.FromSeconds(5),
        DescribeTimeout = TimeSpan.FromSeconds(10),
    };

    public IMetaStore ConnectMetadata(string address) => new RemoteMetaStore(connections.Connect(address));

    public ILogStore ConnectLogStore(string address, string id) => _logStores.Connect(address, id);

    public void Dispose()
    {
        _logStores.Dispose();
        connections.Dispose();
    }
}
