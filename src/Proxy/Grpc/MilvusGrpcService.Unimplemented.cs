using System.Runtime.CompilerServices;
using Google.Protobuf;
using Grpc.Core;
using MiniMilvus.Contracts.Wire.Feder;
using MiniMilvus.Contracts.Wire.Milvus;
using WireStatus = MiniMilvus.Contracts.Wire.Common.Status;

namespace MiniMilvus.Proxy.Grpc;

/// <summary>
/// What is left out: a refusal with the RPC's name. It stands in the answer's status where that has one, for some clients take gRPC's
/// UNIMPLEMENTED for success and others do not catch it. Listed, so that each use is logged and the list can be read.
/// </summary>
public sealed partial class MilvusGrpcService
{
    public override Task<CreateNamespaceResponse> CreateNamespace(CreateNamespaceRequest request, ServerCallContext context) =>
        Unimplemented<CreateNamespaceResponse>();

    public override Task<DescribeNamespaceResponse> DescribeNamespace(DescribeNamespaceRequest request, ServerCallContext context) =>
        Unimplemented<DescribeNamespaceResponse>();

    public override Task<ListNamespacesResponse> ListNamespaces(ListNamespacesRequest request, ServerCallContext context) =>
        Unimplemented<ListNamespacesResponse>();

    public override Task<DropNamespaceResponse> DropNamespace(DropNamespaceRequest request, ServerCallContext context) =>
        Unimplemented<DropNamespaceResponse>();

    public override Task<HasNamespaceResponse> HasNamespace(HasNamespaceRequest request, ServerCallContext context) =>
        Unimplemented<HasNamespaceResponse>();

    public override Task<GetNamespaceStatsResponse> GetNamespaceStats(GetNamespaceStatsRequest request, ServerCallContext context) =>
        Unimplemented<GetNamespaceStatsResponse>();

    public override Task<CalcDistanceResults> CalcDistance(CalcDistanceRequest request, ServerCallContext context) =>
        Unimplemented<CalcDistanceResults>();

    public override Task<WireStatus> AddCollectionStructField(AddCollectionStructFieldRequest request, ServerCallContext context) =>
        Unimplemented<WireStatus>();

    public override Task<DummyResponse> Dummy(DummyRequest request, ServerCallContext context) => Unimplemented<DummyResponse>();

    public override Task<RegisterLinkResponse> RegisterLink(RegisterLinkRequest request, ServerCallContext context) =>
        Unimplemented<RegisterLinkResponse>();

    public override Task<ListIndexedSegmentResponse> ListIndexedSegment(ListIndexedSegmentRequest request, ServerCallContext context) =>
        Unimplemented<ListIndexedSegmentResponse>();

    public override Task<DescribeSegmentIndexDataResponse> DescribeSegmentIndexData(
        DescribeSegmentIndexDataRequest request, ServerCallContext context) => Unimplemented<DescribeSegmentIndexDataResponse>();

    public override Task<ReplicateMessageResponse> ReplicateMessage(ReplicateMessageRequest request, ServerCallContext context) =>
        Unimplemented<ReplicateMessageResponse>();

    public override Task<WireStatus> AddFileResource(AddFileResourceRequest request, ServerCallContext context) =>
        Unimplemented<WireStatus>();

    public override Task<WireStatus> RemoveFileResource(RemoveFileResourceRequest request, ServerCallContext context) =>
        Unimplemented<WireStatus>();

    public override Task<ListFileResourcesResponse> ListFileResources(ListFileResourcesRequest request, ServerCallContext context) =>
        Unimplemented<ListFileResourcesResponse>();

    public override Task<WireStatus> AddUserTags(AddUserTagsRequest request, ServerCallContext context) => Unimplemented<WireStatus>();

    public override Task<WireStatus> DeleteUserTags(DeleteUserTagsRequest request, ServerCallContext context) =>
        Unimplemented<WireStatus>();

    public override Task<GetUserTagsResponse> GetUserTags(GetUserTagsRequest request, ServerCallContext context) =>
        Unimplemented<GetUserTagsResponse>();

    public override Task<ListUsersWithTagResponse> ListUsersWithTag(ListUsersWithTagRequest request, ServerCallContext context) =>
        Unimplemented<ListUsersWithTagResponse>();

    public override Task<WireStatus> CreateRowPolicy(CreateRowPolicyRequest request, ServerCallContext context) =>
        Unimplemented<WireStatus>();

    public override Task<WireStatus> DropRowPolicy(DropRowPolicyRequest request, ServerCallContext context) => Unimplemented<WireStatus>();

    public override Task<ListRowPoliciesResponse> ListRowPolicies(ListRowPoliciesRequest request, ServerCallContext context) =>
        Unimplemented<ListRowPoliciesResponse>();

    public override Task<WireStatus> UpdateRowPolicy(UpdateRowPolicyRequest request, ServerCallContext context) =>
        Unimplemented<WireStatus>();

    public override Task<WireStatus> SetRLSPrincipalTags(SetRLSPrincipalTagsRequest request, ServerCallContext context) =>
        Unimplemented<WireStatus>();

    public override Task<GetRLSPrincipalTagsResponse> GetRLSPrincipalTags(GetRLSPrincipalTagsRequest request, ServerCallContext context) =>
        Unimplemented<GetRLSPrincipalTagsResponse>();

    public override Task<ListRLSPrincipalsResponse> ListRLSPrincipals(ListRLSPrincipalsRequest request, ServerCallContext context) =>
        Unimplemented<ListRLSPrincipalsResponse>();

    public override Task<WireStatus> DeleteRLSPrincipalTags(DeleteRLSPrincipalTagsRequest request, ServerCallContext context) =>
        Unimplemented<WireStatus>();

    public override Task<WireStatus> UpdateReplicateConfiguration(UpdateReplicateConfigurationRequest request, ServerCallContext context) =>
        Unimplemented<WireStatus>();

    public override Task<GetReplicateConfigurationResponse> GetReplicateConfiguration(
        GetReplicateConfigurationRequest request, ServerCallContext context) => Unimplemented<GetReplicateConfigurationResponse>();

    public override Task<GetReplicateInfoResponse> GetReplicateInfo(GetReplicateInfoRequest request, ServerCallContext context) =>
        Unimplemented<GetReplicateInfoResponse>();

    public override Task CreateReplicateStream(IAsyncStreamReader<ReplicateRequest> requestStream,
        IServerStreamWriter<ReplicateResponse> responseStream, ServerCallContext context) =>
        throw _handlers.Guard.Unimplemented(nameof(CreateReplicateStream));

    public override Task<ComputePhraseMatchSlopResponse> ComputePhraseMatchSlop(
        ComputePhraseMatchSlopRequest request, ServerCallContext context) => Unimplemented<ComputePhraseMatchSlopResponse>();

    public override Task<RestoreExternalSnapshotResponse> RestoreExternalSnapshot(
        RestoreExternalSnapshotRequest request, ServerCallContext context) => Unimplemented<RestoreExternalSnapshotResponse>();

    public override Task<ExportSnapshotResponse> ExportSnapshot(ExportSnapshotRequest request, ServerCallContext context) =>
        Unimplemented<ExportSnapshotResponse>();

    public override Task<GetExportSnapshotStateResponse> GetExportSnapshotState(
        GetExportSnapshotStateRequest request, ServerCallContext context) => Unimplemented<GetExportSnapshotStateResponse>();

    public override Task<WireStatus> BatchUpdateManifest(BatchUpdateManifestRequest request, ServerCallContext context) =>
        Unimplemented<WireStatus>();

    public override Task<RefreshExternalCollectionResponse> RefreshExternalCollection(
        RefreshExternalCollectionRequest request, ServerCallContext context) => Unimplemented<RefreshExternalCollectionResponse>();

    public override Task<GetRefreshExternalCollectionProgressResponse> GetRefreshExternalCollectionProgress(
        GetRefreshExternalCollectionProgressRequest request, ServerCallContext context) =>
        Unimplemented<GetRefreshExternalCollectionProgressResponse>();

    public override Task<ListRefreshExternalCollectionJobsResponse> ListRefreshExternalCollectionJobs(
        ListRefreshExternalCollectionJobsRequest request, ServerCallContext context) =>
        Unimplemented<ListRefreshExternalCollectionJobsResponse>();

    private Task<TResponse> Unimplemented<TResponse>([CallerMemberName] string rpc = "")
        where TResponse : IMessage, new() => _handlers.Guard.RefuseUnimplementedAsync<TResponse>(rpc);
}
