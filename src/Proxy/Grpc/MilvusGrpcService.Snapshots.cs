using Grpc.Core;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Proxy.Access;
using WireStatus = MiniMilvus.Contracts.Wire.Common.Status;

namespace MiniMilvus.Proxy.Grpc;

/// <summary>Snapshots and forks.</summary>
public sealed partial class MilvusGrpcService
{
    public override Task<WireStatus> CreateSnapshot(CreateSnapshotRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.Snapshots.CreateAsync(Database(context, request.DbName), request, RequesterOf(context), ct));

    public override Task<WireStatus> DropSnapshot(DropSnapshotRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.Snapshots.DropAsync(Database(context, request.DbName), request, ct));

    public override Task<ListSnapshotsResponse> ListSnapshots(ListSnapshotsRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.Snapshots.ListAsync(Database(context, request.DbName), request, ct),
            status => new ListSnapshotsResponse { Status = status });

    public override Task<DescribeSnapshotResponse> DescribeSnapshot(DescribeSnapshotRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.Snapshots.DescribeAsync(Database(context, request.DbName), request, ct),
            status => new DescribeSnapshotResponse { Status = status });

    public override Task<PinSnapshotDataResponse> PinSnapshotData(PinSnapshotDataRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.Snapshots.PinAsync(Database(context, request.DbName), request, RequesterOf(context), ct),
            status => new PinSnapshotDataResponse { Status = status });

    public override Task<WireStatus> UnpinSnapshotData(UnpinSnapshotDataRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.Snapshots.UnpinAsync(request, _handlers.Restrictions, ct));

    public override Task<RestoreSnapshotResponse> RestoreSnapshot(RestoreSnapshotRequest request, ServerCallContext context) =>
        RunChange(context, ct =>
        {
            var source = Database(context, request.DbName);
            var target = request.TargetDbName.Length > 0 ? Database(context, request.TargetDbName) : source;
            _handlers.Restrictions.CheckTransfer(nameof(RestoreSnapshot), source, target);

            // An operator who cannot read the fork learns nothing from it.
            var readsFork = AccessInterceptor.PermissionsOf(context)?.MayRead(new(target, request.TargetCollectionName)) == true;
            var readableSince = readsFork ? ReadableSinceOf(context) : null;
            return _handlers.Restores.RestoreAsync(source, target, request, RequesterOf(context), readableSince, ct);
        }, status => new RestoreSnapshotResponse { Status = status });

    public override Task<GetRestoreSnapshotStateResponse> GetRestoreSnapshotState(
        GetRestoreSnapshotStateRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.Restores.StateAsync(request, ct), status => new GetRestoreSnapshotStateResponse { Status = status });

    public override Task<ListRestoreSnapshotJobsResponse> ListRestoreSnapshotJobs(
        ListRestoreSnapshotJobsRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.Restores.ListAsync(Database(context, request.DbName), request, ct),
            status => new ListRestoreSnapshotJobsResponse { Status = status });
}
