using MiniMilvus.Contracts.Internal.Cluster;
using MiniMilvus.LiveView.Cluster;

namespace MiniMilvus.Engine.ClusterView;

/// <summary>
/// The other processes of a cluster. Each call has its own deadline. Errors: NotFound if the peer has no cluster service; Unavailable if it
/// does not answer.
/// </summary>
internal interface IClusterPeers
{
    Task<ProcessReport> ReportAsync(string address);

    Task<ClusterSnapshot> DescribeAsync(string address);
}
