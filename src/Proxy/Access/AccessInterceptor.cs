using Google.Protobuf;
using Grpc.Core;
using Grpc.Core.Interceptors;
using MiniMilvus.Contracts;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Grpc;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Proxy.Access;

/// <summary>
/// Authorizes gRPC and REST calls; the user was authenticated before the message was read. The outcome of a call never depends on what
/// exists in a database where the user has no grant.
/// </summary>
public sealed class AccessInterceptor(AccessControl access) : Interceptor
{
    /// <summary>The key of the user's name in the state of a call.</summary>
    public const string UserKey = "minimilvus-user";

    private const string PermissionsKey = "minimilvus-permissions";
    private const string RequesterKey = "minimilvus-requester";
    private const string ReadableSinceKey = "minimilvus-readable-since";
    private const string DenialKey = "minimilvus-denial";

    /// <summary>An id that is never allocated.</summary>
    private const long UnknownId = long.MaxValue;

    /// <inheritdoc/>
    public override async Task<TResponse> UnaryServerHandler<TRequest, TResponse>(
        TRequest request, ServerCallContext context, UnaryServerMethod<TRequest, TResponse> continuation)
    {
        var message = (IMessage)request;
        if (!access.IsAdministrator(UserOf(context)) && (AccessTarget.UsesIds(message) || AccessTarget.SourceOf(message) is not null))
        {
            await access.RefreshAsync(context.CancellationToken);
        }

        var before = Authorize(context, message)?.Snapshot;
        var response = await continuation(request, context);
        if (before is not null && request is SearchRequest or HybridSearchRequest or QueryRequest && access.HaveNamesChanged(before))
        {
            // The handler resolves the name again, and may have found another collection under it, even if only briefly.
            Authorize(context, message, since: before);
        }

        return response;
    }

    /// <inheritdoc/>
    public override Task ServerStreamingServerHandler<TRequest, TResponse>(
        TRequest request, IServerStreamWriter<TResponse> responseStream, ServerCallContext context,
        ServerStreamingServerMethod<TRequest, TResponse> continuation)
    {
        Authorize(context, (IMessage)request);
        return continuation(request, responseStream, context);
    }

    /// <inheritdoc/>
    public override Task<TResponse> ClientStreamingServerHandler<TRequest, TResponse>(
        IAsyncStreamReader<TRequest> requestStream, ServerCallContext context,
        ClientStreamingServerMethod<TRequest, TResponse> continuation)
    {
        Authorize(context, null);
        return continuation(requestStream, context);
    }

    /// <inheritdoc/>
    public override Task DuplexStreamingServerHandler<TRequest, TResponse>(
        IAsyncStreamReader<TRequest> requestStream, IServerStreamWriter<TResponse> responseStream, ServerCallContext context,
        DuplexStreamingServerMethod<TRequest, TResponse> continuation)
    {
        Authorize(context, null);
        return continuation(requestStream, responseStream, context);
    }

    /// <summary>For handlers that filter their results. Null if the caller may see everything.</summary>
    internal static UserPermissions? PermissionsOf(ServerCallContext context) =>
        context.UserState.TryGetValue(PermissionsKey, out var permissions) ? (UserPermissions)permissions : null;

    /// <summary>Null for an administrator and without authentication.</summary>
    internal static Requester? RequesterOf(ServerCallContext context) =>
        context.UserState.TryGetValue(RequesterKey, out var requester) ? (Requester)requester : null;

    /// <summary>Always zero for an administrator and without authentication.</summary>
    internal static ReadableSince ReadableSinceOf(ServerCallContext context) =>
        context.UserState.TryGetValue(ReadableSinceKey, out var since) ? (ReadableSince)since : _ => Timestamp.Zero;

    /// <summary>Throws if the call was let through only to look up the result of an earlier attempt.</summary>
    internal static void RequireMayWrite(ServerCallContext context)
    {
        if (context.UserState.TryGetValue(DenialKey, out var denial))
        {
            throw (RpcException)denial;
        }
    }

    /// <summary>
    /// Selects the collections in which a write may look for its first result. A grant on an alias also covers the alias's former owners.
    /// </summary>
    internal static Func<CollectionRecord, bool> MayRepeatIn(ServerCallContext context, string rpc, string database, IMessage request) =>
        collection => PermissionsOf(context) is not { } permissions || NeedsOf(RpcTable.Needs[rpc], request).All(need =>
            permissions.Permits(need, new(collection.Database, collection.Name))
            || (AccessTarget.NameIn(request) is var name && permissions.Snapshot.FindCollection(database, name)?.Name != name
                && permissions.PermitsAnyOwner(need, new(database, name))));

    /// <summary>An upsert with a replace filter is also a delete, and an insert in place of generated keys is also an upsert.</summary>
    private static RpcNeed[] NeedsOf(RpcNeed need, IMessage? request) => request switch
    {
        UpsertRequest { HasReplaceFilter: true } => [need, RpcTable.Needs["Delete"]],
        InsertRequest insert when SuppliedKeys.AreIn(insert) => [need, RpcTable.Needs["Upsert"]],
        _ => [need],
    };

    private static string UserOf(ServerCallContext context) => context.UserState.TryGetValue(UserKey, out var user)
        ? (string)user
        : throw new RpcException(new Status(StatusCode.Unauthenticated, "not logged in"));

    /// <param name="since">If set, the user also needs the privilege on each collection that has lost the name since then.</param>
    internal UserPermissions? Authorize(ServerCallContext context, IMessage? request, CatalogSnapshot? since = null)
    {
        var user = UserOf(context);
        if (context.UserState.TryGetValue(UserLogin.Key, out var login) && !access.IsValid((UserLogin)login))
        {
            throw new RpcException(new Status(StatusCode.Unauthenticated, $"user {user} has been deleted or has a new password"));
        }

        if (access.IsAdministrator(user))
        {
            return null;
        }

        var permissions = access.PermissionsOf(user);
        context.UserState[PermissionsKey] = permissions;
        context.UserState[ReadableSinceKey] = new ReadableSince(collection =>
        {
            // The handler resolves the name again, and may find another collection under it.
            var latest = access.HaveNamesChanged(permissions.Snapshot) ? access.PermissionsOf(user) : permissions;
            return latest.ReadableSince(collection);
        });
        HideForeignIds(request, permissions);
        var rpc = context.Method[(context.Method.LastIndexOf('/') + 1)..];
        var current = RpcGuard.Database(context, "");
        var database = AccessTarget.DatabaseOf(request, current) ?? current;
        var source = permissions.Snapshot.FindCollection(database, AccessTarget.SourceOf(request) ?? "");
        context.UserState[RequesterKey] = new Requester(user, source?.Id ?? default);
        var missing = RpcTable.Needs.TryGetValue(rpc, out var need)
            ? NeedsOf(need, request).Select(each => Missing(permissions, each, request, current)).FirstOrDefault(text => text is not null)
            : "the role admin";
        if (since is not null && AccessTarget.NameIn(request!) is var name && !permissions.PermitsAnyOwner(need, new(database, name))
            && access.FormerOwners.Of(database, name).Any(c => since.FindCollection(c.Id)?.FormerNames?[^1] != c.FormerNames?[^1]
                && !permissions.Permits(need, new(c.Database, c.Name))))
        {
            missing = $"the privilege {need.Privilege}";
        }

        if (missing is null)
        {
            return permissions;
        }

        access.Failures?.Denied(user, rpc);
        var denial = new RpcException(new Status(
            StatusCode.PermissionDenied, $"{rpc}: permission deny to {user} in the `{database}` database: expected {missing}"));

        // Grants stay with a collection that loses its name, but a retry still uses that name (S14).
        var mayBeRetry = request is InsertRequest or UpsertRequest or DeleteRequest or ImportRequest
            && access.FormerOwners.Of(database, AccessTarget.NameIn(request)).Any(c => permissions.Permits(need, new(c.Database, c.Name)));
        context.UserState[DenialKey] = mayBeRetry ? denial : throw denial;
        return permissions;
    }

    /// <summary>What the user lacks; null if the call is permitted.</summary>
    private static string? Missing(UserPermissions permissions, RpcNeed need, IMessage? request, string current)
    {
        if (request is SelectGrantRequest { Entity.Role.Name: var role } && permissions.HasRole(role))
        {
            return null;
        }

        if (AccessTarget.Of(request, current, permissions.Snapshot)?.All(target => permissions.Permits(need, target)) != true)
        {
            return need.Privilege.Length == 0 ? "a grant in the database, or on the collection"
                : need.Scope == GrantScope.Server ? $"the privilege {need.Privilege} on the database *"
                : request is RenameCollectionRequest ? $"the privilege {need.Privilege} in the source and the target database"
                : $"the privilege {need.Privilege}";
        }

        return request is null ? null : MissingForEffect(permissions, request, AccessTarget.DatabaseOf(request, current));
    }

    /// <summary>What the user lacks for a request that can do more than the privilege of its RPC says.</summary>
    private static string? MissingForEffect(UserPermissions permissions, IMessage request, string? database)
    {
        const string gained = "the same privileges on the collection that the user has on its new name";
        var collection = new AccessTarget(database, AccessTarget.SourceOf(request) ?? AccessTarget.NameIn(request));
        switch (request)
        {
            // A time to live empties a collection, and other properties decide its retention and the isolation of its tenants.
            case AlterCollectionRequest or AlterCollectionFieldRequest
                or AddCollectionFunctionRequest or AlterCollectionFunctionRequest or DropCollectionFunctionRequest:
                return permissions.MayEmpty(collection) ? null : "also the privilege Delete on the collection, or DropCollection";

            // Such an insert adds a second row of a key, which hides the first.
            case InsertRequest insert when RestoredRows.AreIn(insert):
                return permissions.MayReplaceRows(collection) || permissions.MayEmpty(collection)
                    ? null
                    : "also the privilege Upsert, Delete or DropCollection, to restore rows";
            case CreateAliasRequest alias:
                return permissions.WouldGain(collection, new(database, alias.Alias)) ? gained : null;
            case AlterAliasRequest alias:
                return permissions.WouldGain(collection, new(database, alias.Alias)) ? gained : null;
            case RenameCollectionRequest rename:
                var target = AccessTarget.TargetOf(rename, database);
                var wouldGain = permissions.WouldGain(collection, target) || permissions.WouldGainReads(collection, target)
                    || (permissions.WouldManageGrants(collection, target) && !permissions.MayEmpty(collection));
                return wouldGain ? gained : null;
            case RestoreSnapshotRequest restore:
                return permissions.WouldGainReads(collection, AccessTarget.TargetOf(restore, database)) ? gained : null;
            default:
                return null;
        }
    }

    /// <summary>These RPCs report an unknown id as finished. The id of a collection that is hidden from the user becomes one.</summary>
    private static void HideForeignIds(IMessage? request, UserPermissions permissions)
    {
        var snapshot = permissions.Snapshot;
        switch (request)
        {
            case GetCompactionStateRequest r:
                r.CompactionID = Compaction(r.CompactionID);
                break;
            case GetCompactionPlansRequest r:
                r.CompactionID = Compaction(r.CompactionID);
                break;
            case GetFlushStateRequest r:
                var visible = r.SegmentIDs.Where(id => IsVisible(AccessTarget.OwnerOf(id, snapshot))).ToList();
                r.SegmentIDs.Clear();
                r.SegmentIDs.AddRange(visible);
                break;
        }

        long Compaction(long id) =>
            id <= 0 || (snapshot.Compactions.TryGetValue(id, out var found) && IsVisible(snapshot.FindCollection(found.Collection)))
                ? id
                : UnknownId;

        bool IsVisible(CollectionRecord? owner) => owner is not null && permissions.MayDescribe(new(owner.Database, owner.Name));
    }
}
