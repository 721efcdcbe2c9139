using Google.Protobuf;
using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Contracts.Wire.Milvus;

namespace MiniMilvus.Proxy.Grpc;

/// <summary>
/// The requests that can remove or replace data, settings or access. They are rejected, over gRPC and REST, if any part would be ignored,
/// because that part may have been meant to narrow their effect.
/// </summary>
internal static class DestructiveRequests
{
    public static IReadOnlyList<MessageParser> Parsers { get; } =
    [
        DeleteRequest.Parser, UpsertRequest.Parser, TruncateCollectionRequest.Parser,
        DropDatabaseRequest.Parser, DropCollectionRequest.Parser, DropPartitionRequest.Parser, DropIndexRequest.Parser,
        DropAliasRequest.Parser, DropResourceGroupRequest.Parser, DropSubscriptionRequest.Parser,
        ReleaseCollectionRequest.Parser, ReleasePartitionsRequest.Parser,
        AlterDatabaseRequest.Parser, AlterCollectionRequest.Parser, AlterCollectionFieldRequest.Parser, AlterIndexRequest.Parser,
        DropSnapshotRequest.Parser, UnpinSnapshotDataRequest.Parser, RestoreSnapshotRequest.Parser,
        DeleteCredentialRequest.Parser, DropRoleRequest.Parser, DropPrivilegeGroupRequest.Parser, RestoreRBACMetaRequest.Parser,
        OperateUserRoleRequest.Parser, OperatePrivilegeRequest.Parser, OperatePrivilegeV2Request.Parser,
        OperatePrivilegeGroupRequest.Parser,
    ];

    private static readonly HashSet<Type> s_types = [.. Parsers.Select(parser => parser.ParseFrom(ByteString.Empty).GetType())];

    public static bool Contains(Type request) => s_types.Contains(request);
}
