using Grpc.Core;
using MiniMilvus.Contracts.Wire.Milvus;
using WireStatus = MiniMilvus.Contracts.Wire.Common.Status;

namespace MiniMilvus.Proxy.Grpc;

/// <summary>Where loaded collections are: resource groups, and shards that an operator moves.</summary>
public sealed partial class MilvusGrpcService
{
    public override Task<WireStatus> CreateResourceGroup(CreateResourceGroupRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.ResourceGroups.CreateAsync(request, ct));

    public override Task<WireStatus> UpdateResourceGroups(UpdateResourceGroupsRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.ResourceGroups.AlterAsync(request, ct));

    public override Task<WireStatus> DropResourceGroup(DropResourceGroupRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.ResourceGroups.DropAsync(request, ct));

    public override Task<WireStatus> TransferNode(TransferNodeRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.ResourceGroups.TransferNodeAsync(request, ct));

    public override Task<ListResourceGroupsResponse> ListResourceGroups(ListResourceGroupsRequest request, ServerCallContext context) =>
        Run(context, _handlers.ResourceGroups.ListAsync, status => new ListResourceGroupsResponse { Status = status });

    public override Task<DescribeResourceGroupResponse> DescribeResourceGroup(
        DescribeResourceGroupRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.ResourceGroups.DescribeAsync(request, collection => CanSee(context, collection), ct),
            status => new DescribeResourceGroupResponse { Status = status });

    public override Task<WireStatus> TransferReplica(TransferReplicaRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.Replicas.TransferAsync(Database(context, request.DbName), request, ct));

    public override Task<WireStatus> LoadBalance(LoadBalanceRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.Replicas.BalanceAsync(Database(context, request.DbName), request, ct));
}
