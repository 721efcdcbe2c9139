using Grpc.Core;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Proxy.Access;
using WireStatus = MiniMilvus.Contracts.Wire.Common.Status;

namespace MiniMilvus.Proxy.Grpc;

/// <summary>Users, roles and privileges.</summary>
public sealed partial class MilvusGrpcService
{
    public override Task<WireStatus> CreateCredential(CreateCredentialRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.Users.CreateAsync(request, ct));

    public override Task<WireStatus> UpdateCredential(UpdateCredentialRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.Users.UpdateAsync(
            request, Caller(context), context.Peer[..Math.Max(0, context.Peer.LastIndexOf(':'))], ct));

    public override Task<WireStatus> DeleteCredential(DeleteCredentialRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.Users.DeleteAsync(request.Username, ct));

    public override Task<ListCredUsersResponse> ListCredUsers(ListCredUsersRequest request, ServerCallContext context) =>
        Run(context, _handlers.Users.ListAsync, status => new ListCredUsersResponse { Status = status });

    public override Task<SelectUserResponse> SelectUser(SelectUserRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.Users.SelectAsync(request, ct), status => new SelectUserResponse { Status = status });

    public override Task<WireStatus> OperateUserRole(OperateUserRoleRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.Users.ChangeRoleAsync(request, ct));

    public override Task<WireStatus> CreateRole(CreateRoleRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.Roles.CreateAsync(request.Entity, ct));

    public override Task<WireStatus> AlterRole(AlterRoleRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.Roles.AlterAsync(request, ct));

    public override Task<WireStatus> DropRole(DropRoleRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.Roles.DropAsync(request, ct));

    public override Task<SelectRoleResponse> SelectRole(SelectRoleRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.Roles.SelectAsync(request, ct), status => new SelectRoleResponse { Status = status });

    public override Task<WireStatus> OperatePrivilege(OperatePrivilegeRequest request, ServerCallContext context) =>
        RunStatus(context,
            ct => _handlers.Roles.OperateAsync(Database(context, request.Entity?.DbName ?? ""), request, Caller(context), ct));

    public override Task<WireStatus> OperatePrivilegeV2(OperatePrivilegeV2Request request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.Roles.OperateAsync(Database(context, request.DbName), request, Caller(context), ct));

    public override Task<SelectGrantResponse> SelectGrant(SelectGrantRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.Roles.GrantsAsync(Database(context, request.Entity?.DbName ?? ""), request.Entity, ct),
            status => new SelectGrantResponse { Status = status });

    public override Task<WireStatus> CreatePrivilegeGroup(CreatePrivilegeGroupRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.PrivilegeGroups.CreateAsync(request.GroupName, ct));

    public override Task<WireStatus> DropPrivilegeGroup(DropPrivilegeGroupRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.PrivilegeGroups.DropAsync(request.GroupName, ct));

    public override Task<ListPrivilegeGroupsResponse> ListPrivilegeGroups(ListPrivilegeGroupsRequest request, ServerCallContext context) =>
        Run(context, _handlers.PrivilegeGroups.ListAsync, status => new ListPrivilegeGroupsResponse { Status = status });

    public override Task<WireStatus> OperatePrivilegeGroup(OperatePrivilegeGroupRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.PrivilegeGroups.OperateAsync(request, ct));

    public override Task<BackupRBACMetaResponse> BackupRBAC(BackupRBACMetaRequest request, ServerCallContext context) =>
        Run(context, ct => _handlers.AccessBackup.BackupAsync(request, Caller(context), ct),
            status => new BackupRBACMetaResponse { Status = status });

    public override Task<WireStatus> RestoreRBAC(RestoreRBACMetaRequest request, ServerCallContext context) =>
        RunStatus(context, ct => _handlers.AccessBackup.RestoreAsync(request, Caller(context), ct));

    private static Requester? RequesterOf(ServerCallContext context) => AccessInterceptor.RequesterOf(context);

    private static ReadableSince ReadableSinceOf(ServerCallContext context) => AccessInterceptor.ReadableSinceOf(context);

    private static bool CanSee(ServerCallContext context, string database) =>
        AccessInterceptor.PermissionsOf(context)?.CanSee(database) ?? true;

    private static bool CanSee(ServerCallContext context, CollectionRecord collection) =>
        AccessInterceptor.PermissionsOf(context)?.CanSee(new AccessTarget(collection.Database, collection.Name)) ?? true;

    private static Func<string, bool> MayDescribeIn(ServerCallContext context, string database) =>
        name => AccessInterceptor.PermissionsOf(context)?.MayDescribe(new(database, name)) ?? true;

    /// <summary>Without logins everybody is root.</summary>
    private static string Caller(ServerCallContext context) =>
        context.UserState.TryGetValue(AccessInterceptor.UserKey, out var user) ? (string)user : AccessRecord.Root;
}
