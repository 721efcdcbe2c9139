using Google.Protobuf;
using Grpc.Core;
using MiniMilvus.Contracts.Internal.Cluster;
using MiniMilvus.Transport;

namespace MiniMilvus.Host.ClusterView;

/// <summary>Serves the cluster view to other processes.</summary>
internal sealed class ClusterGrpcService(ProcessView view) : ClusterService.ClusterServiceBase
{
    public override Task<DescribeResponse> Describe(DescribeRequest request, ServerCallContext context) => RpcErrors.ServeAsync(async () =>
        new DescribeResponse { Snapshot = ByteString.CopyFrom((await view.DescribeAsync(context.CancellationToken)).ToJson()) });

    public override Task<ProcessReport> Report(ReportRequest request, ServerCallContext context) => Task.FromResult(view.Report());
}
