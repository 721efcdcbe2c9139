using Google.Protobuf;
using Grpc.Core;
using MiniMilvus.Contracts.Internal.Cluster;
using MiniMilvus.Engine.Links;
using MiniMilvus.Transport;

namespace MiniMilvus.Engine.ClusterView;

/// <summary>Serves the cluster view to other processes.</summary>
internal sealed class ClusterGrpcService(ProcessView view) : ClusterService.ClusterServiceBase
{
    public override Task<DescribeResponse> Describe(DescribeRequest request, ServerCallContext context) => RpcErrors.ServeAsync(async () =>
        new DescribeResponse { Snapshot = ByteString.CopyFrom((await view.DescribeAsync(context.CancellationToken)).ToJson()) });

    public override Task<ProcessReport> Report(ReportRequest request, ServerCallContext context) => Task.FromResult(view.Report());

    public override Task<OpenShardsResponse> OpenShards(OpenShardsRequest request, ServerCallContext context) =>
        RpcErrors.ServeAsync(() => ValueTask.FromResult(view.CountOpenShards(request)));

    public override Task<PingMessage> Ping(PingMessage request, ServerCallContext context) => Task.FromResult(request);

    public override Task<ReportLinksResponse> ReportLinks(ReportLinksRequest request, ServerCallContext context) =>
        RpcErrors.ServeAsync(() => ValueTask.FromResult(LinkWire.ToWire(view.Receive(LinkWire.FromWire(request)))));
}
