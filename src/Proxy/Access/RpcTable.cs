using System.Collections.Frozen;

namespace MiniMilvus.Proxy.Access;

/// <summary>
/// The privilege that each RPC requires, as in Milvus. An RPC that is not listed is for administrators only. A listed one requires a grant
/// in the database that the request addresses, unless it is given a wider <see cref="GrantScope"/> below. <see cref="AccessInterceptor"/>
/// requires more of a request that could remove rows or widen the caller's access.
/// </summary>
internal static class RpcTable
{
    private static readonly (string Object, string Privilege, string Rpcs)[] s_rows =
    [
        ("", "", "Connect GetVersion CheckHealth AllocTimestamp GetMetrics GetComponentStates ListDatabases HasCollection "
            + "ShowCollections GetReplicas RunAnalyzer "
            + "GetPersistentSegmentInfo GetQuerySegmentInfo GetFlushAllState GetCompactionState GetCompactionStateWithPlans"),
        (RpcNeed.Global, "CreateCollection", "CreateCollection AlterCollection AlterCollectionField "
            + "AddCollectionFunction AlterCollectionFunction DropCollectionFunction"),
        (RpcNeed.Global, "DropCollection", "DropCollection TruncateCollection"),
        (RpcNeed.Global, "DescribeCollection", "DescribeCollection BatchDescribeCollection"),
        (RpcNeed.Global, "RenameCollection", "RenameCollection"),
        (RpcNeed.Global, "CreateAlias", "CreateAlias AlterAlias"),
        (RpcNeed.Global, "DropAlias", "DropAlias"),
        (RpcNeed.Global, "DescribeAlias", "DescribeAlias"),
        (RpcNeed.Global, "ListAliases", "ListAliases"),
        (RpcNeed.Global, "CreateDatabase", "CreateDatabase"),
        (RpcNeed.Global, "AlterDatabase", "AlterDatabase"),
        (RpcNeed.Global, "DropDatabase", "DropDatabase"),
        (RpcNeed.Global, "DescribeDatabase", "DescribeDatabase"),
        (RpcNeed.Global, "FlushAll", "FlushAll"),
        (RpcNeed.Global, "ListResourceGroups", "ListResourceGroups"),
        (RpcNeed.Global, "DescribeResourceGroup", "DescribeResourceGroup"),
        (RpcNeed.Global, "CreateResourceGroup", "CreateResourceGroup"),
        (RpcNeed.Global, "UpdateResourceGroups", "UpdateResourceGroups"),
        (RpcNeed.Global, "DropResourceGroup", "DropResourceGroup"),
        (RpcNeed.Global, "TransferNode", "TransferNode"),
        (RpcNeed.Global, "TransferReplica", "TransferReplica"),
        (RpcNeed.Global, "CreateOwnership", "CreateCredential CreateRole AlterRole"),
        (RpcNeed.Global, "DropOwnership", "DeleteCredential DropRole"),
        (RpcNeed.Global, "SelectOwnership", "ListCredUsers SelectRole SelectGrant"),
        (RpcNeed.Global, "ManageOwnership", "OperateUserRole OperatePrivilege OperatePrivilegeV2"),
        (RpcNeed.Global, "CreatePrivilegeGroup", "CreatePrivilegeGroup"),
        (RpcNeed.Global, "DropPrivilegeGroup", "DropPrivilegeGroup"),
        (RpcNeed.Global, "ListPrivilegeGroups", "ListPrivilegeGroups"),
        (RpcNeed.Global, "OperatePrivilegeGroup", "OperatePrivilegeGroup"),
        (RpcNeed.Global, "BackupRBAC", "BackupRBAC"),
        (RpcNeed.Global, "RestoreRBAC", "RestoreRBAC"),
        (RpcNeed.User, "UpdateUser", "UpdateCredential"),
        (RpcNeed.User, "SelectUser", "SelectUser"),
        (RpcNeed.Collection, "Insert", "Insert"),
        (RpcNeed.Collection, "Upsert", "Upsert"),
        (RpcNeed.Collection, "Delete", "Delete"),
        (RpcNeed.Collection, "Search", "Search HybridSearch"),
        (RpcNeed.Collection, "Query", "Query Subscribe Export AcknowledgeSubscription ListSubscriptions DropSubscription"),
        (RpcNeed.Collection, "AddCollectionField", "AddCollectionField AlterCollectionSchema"),
        (RpcNeed.Collection, "Flush", "Flush"),
        (RpcNeed.Collection, "GetFlushState", "GetFlushState"),
        (RpcNeed.Collection, "Load", "LoadCollection LoadPartitions Prewarm"),
        (RpcNeed.Collection, "Release", "ReleaseCollection ReleasePartitions"),
        (RpcNeed.Collection, "LoadBalance", "LoadBalance"),
        (RpcNeed.Collection, "GetLoadState", "GetLoadState DescribePrewarmTask"),
        (RpcNeed.Collection, "GetLoadingProgress", "GetLoadingProgress"),
        (RpcNeed.Collection, "GetStatistics", "GetCollectionStatistics GetPartitionStatistics"),
        (RpcNeed.Collection, "CreatePartition", "CreatePartition"),
        (RpcNeed.Collection, "DropPartition", "DropPartition"),
        (RpcNeed.Collection, "HasPartition", "HasPartition"),
        (RpcNeed.Collection, "ShowPartitions", "ShowPartitions"),
        (RpcNeed.Collection, "CreateIndex", "CreateIndex AlterIndex"),
        (RpcNeed.Collection, "DropIndex", "DropIndex"),
        (RpcNeed.Collection, "IndexDetail", "DescribeIndex GetIndexStatistics GetIndexState GetIndexBuildProgress"),
        (RpcNeed.Collection, "Compaction", "ManualCompaction"),
        (RpcNeed.Collection, "Import", "Import"),
        (RpcNeed.Collection, "GetImportProgress", "GetImportState"),
        (RpcNeed.Collection, "ListImport", "ListImportTasks"),
        (RpcNeed.Collection, "CreateSnapshot", "CreateSnapshot"),
        (RpcNeed.Collection, "DropSnapshot", "DropSnapshot"),
        (RpcNeed.Collection, "ListSnapshots", "ListSnapshots"),
        (RpcNeed.Collection, "DescribeSnapshot", "DescribeSnapshot"),
        (RpcNeed.Collection, "PinSnapshotData", "PinSnapshotData"),
        (RpcNeed.Collection, "UnpinSnapshotData", "UnpinSnapshotData"),
        (RpcNeed.Collection, "RestoreSnapshot", "RestoreSnapshot GetRestoreSnapshotState ListRestoreSnapshotJobs"),
    ];

    private static readonly string[] s_serverScope = ("CreateDatabase DropDatabase UpdateCredential DeleteCredential AlterRole DropRole "
        + "OperateUserRole OperatePrivilege OperatePrivilegeV2 SelectGrant DropPrivilegeGroup OperatePrivilegeGroup BackupRBAC RestoreRBAC "
        + "CreateResourceGroup DescribeResourceGroup UpdateResourceGroups DropResourceGroup TransferNode").Split(' ');

    /// <summary>The handlers of HasCollection and ShowCollections hide what the user may not see.</summary>
    private static readonly string[] s_anyScope = ("HasCollection ShowCollections CreateCredential ListCredUsers SelectUser CreateRole "
        + "SelectRole CreatePrivilegeGroup ListPrivilegeGroups ListResourceGroups").Split(' ');

    public static FrozenDictionary<string, RpcNeed> Needs { get; } = s_rows
        .SelectMany(r => r.Rpcs.Split(' '), (r, rpc) => KeyValuePair.Create(rpc, new RpcNeed(r.Privilege, r.Object, ScopeOf(rpc))))
        .ToFrozenDictionary(StringComparer.Ordinal);

    private static GrantScope ScopeOf(string rpc) =>
        s_serverScope.Contains(rpc) ? GrantScope.Server : s_anyScope.Contains(rpc) ? GrantScope.Any : GrantScope.Database;
}
