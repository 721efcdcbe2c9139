using Google.Protobuf;
using Google.Protobuf.Reflection;
using MiniMilvus.Contracts;
using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Proxy.Access;
using static MiniMilvus.Proxy.Tests.Wire;

namespace MiniMilvus.Proxy.Tests;

/// <summary>Every RPC that a user can be granted is classified here, so that a new one cannot remove rows unnoticed.</summary>
public sealed class RpcEffectTests : IAsyncLifetime
{
    private const string Ann = "ann";

    /// <summary>These can remove rows, or change the settings that keep them.</summary>
    private static readonly string[] s_removing = ("Delete Upsert DropPartition DropCollection TruncateCollection AlterCollection "
        + "AlterCollectionField AddCollectionFunction AlterCollectionFunction DropCollectionFunction").Split(' ');

    private static readonly (string Reason, string Rpcs)[] s_others =
    [
        ("KeyGuard rejects an existing key; an import fails on one", "Insert Import"),
        ("the new name must be free, and must not widen the caller's access", "RenameCollection RestoreSnapshot CreateAlias AlterAlias"),
        ("the database must be empty, and has no time to live", "DropDatabase AlterDatabase"),
        ("they only add", "CreateDatabase CreateCollection CreatePartition AddCollectionField AlterCollectionSchema CreateSnapshot "
            + "PinSnapshotData"),
        ("what they drop is not the rows of a collection", "DropAlias DropIndex DropSnapshot UnpinSnapshotData DropSubscription "
            + "AcknowledgeSubscription"),
        ("they only move or rewrite rows", "Flush FlushAll ManualCompaction CreateIndex AlterIndex LoadCollection LoadPartitions Prewarm "
            + "ReleaseCollection ReleasePartitions LoadBalance TransferNode TransferReplica CreateResourceGroup UpdateResourceGroups "
            + "DropResourceGroup"),
        ("they manage access", "CreateCredential UpdateCredential DeleteCredential CreateRole AlterRole DropRole OperateUserRole "
            + "OperatePrivilege OperatePrivilegeV2 CreatePrivilegeGroup DropPrivilegeGroup OperatePrivilegeGroup RestoreRBAC"),
        ("they read rows, from ReadableSince on", "Search HybridSearch Query Subscribe Export"),
        ("they read metadata", "Connect GetVersion CheckHealth AllocTimestamp GetMetrics GetComponentStates ListDatabases "
            + "DescribeDatabase HasCollection ShowCollections DescribeCollection BatchDescribeCollection DescribeAlias ListAliases "
            + "HasPartition ShowPartitions GetCollectionStatistics GetPartitionStatistics GetReplicas RunAnalyzer "
            + "GetPersistentSegmentInfo GetQuerySegmentInfo GetFlushState GetFlushAllState GetCompactionState "
            + "GetCompactionStateWithPlans GetLoadState GetLoadingProgress DescribePrewarmTask DescribeIndex GetIndexStatistics "
            + "GetIndexState GetIndexBuildProgress GetImportState ListImportTasks ListSnapshots DescribeSnapshot "
            + "GetRestoreSnapshotState ListRestoreSnapshotJobs ListSubscriptions ListResourceGroups DescribeResourceGroup "
            + "ListCredUsers SelectUser SelectRole SelectGrant ListPrivilegeGroups BackupRBAC"),
    ];

    private static readonly string[] s_removingPrivileges = ["Delete", "Upsert", "DropPartition", "DropCollection"];

    private readonly Harness _world = new();

    private static IEnumerable<MethodDescriptor> Rpcs => MilvusService.Descriptor.Methods.Concat(SubscriptionService.Descriptor.Methods);

    public async ValueTask InitializeAsync() => Ok(await _world.Service.CreateCollection(Create("books"), _world.Call()));

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Fact]
    public void Every_rpc_that_is_not_reserved_for_administrators_is_classified_once()
    {
        var classified = s_removing.Concat(s_others.SelectMany(row => row.Rpcs.Split(' ')));
        Assert.Equal(RpcTable.Needs.Keys.Order(), classified.Order());
    }

    [Fact]
    public async Task Rpc_that_removes_rows_needs_a_privilege_to_remove_them_from_that_collection()
    {
        var harmless = RpcTable.Needs.Values.Select(need => need.Privilege).Except([.. s_removingPrivileges, ""]);
        List<GrantRecord> grants =
        [
            .. harmless.Select(privilege => Grant(privilege, "*", "*")),
            .. s_removingPrivileges.Select(privilege => Grant(privilege, "default", "own")),
            .. s_removingPrivileges.Select(privilege => Grant(privilege, "other", "*")),
        ];
        await StoreAsync(grants);
        var restored = new InsertRequest { CollectionName = "books", Base = RestoredRows.Mark() };

        Assert.Empty(await PermittedAsync(s_removing));
        Assert.False(await _world.IsPermittedAsync(Ann, "Insert", restored));

        await StoreAsync([.. grants, .. s_removingPrivileges.Select(privilege => Grant(privilege, "default", "*"))]);
        Assert.Equal(s_removing, await PermittedAsync(s_removing));
        Assert.True(await _world.IsPermittedAsync(Ann, "Insert", restored));
    }

    [Theory]
    [InlineData("Delete", "books")]
    [InlineData("DropCollection", "*")]
    [Trait("Speed", "Slow")]
    public async Task Either_way_to_empty_a_collection_allows_altering_and_restoring_it(string privilege, string name)
    {
        await StoreAsync([Grant("CreateCollection", "default", "*"), Grant("Insert", "default", "*"), Grant(privilege, "default", name)]);

        Assert.Equal(["AlterCollection"], await PermittedAsync(["AlterCollection"]));
        var restored = new InsertRequest { CollectionName = "books", Base = RestoredRows.Mark() };
        Assert.True(await _world.IsPermittedAsync(Ann, "Insert", restored));
    }

    [Theory]
    [InlineData("Delete")]
    [InlineData("DropCollection")]
    [InlineData("ManageOwnership")]
    [Trait("Speed", "Slow")]
    public async Task Collection_cannot_be_moved_to_where_the_user_could_empty_it(string privilege)
    {
        var move = new RenameCollectionRequest { OldName = "books", NewName = "books", NewDBName = "other" };
        List<GrantRecord> grants = [Grant("RenameCollection", "*", "*"), Grant("Query", "*", "*")];
        await StoreAsync(grants);
        Assert.True(await _world.IsPermittedAsync(Ann, "RenameCollection", move));

        await StoreAsync([.. grants, Grant(privilege, "other", "*")]);
        Assert.False(await _world.IsPermittedAsync(Ann, "RenameCollection", move));
    }

    [Fact]
    public async Task Without_a_grant_on_a_collection_only_requests_that_hide_it_or_create_it_may_name_it()
    {
        await StoreAsync(
        [
            Grant("CollectionAdmin", "default", "own"), Grant("CreateCollection", "default", "*"), Grant("AlterDatabase", "default", "*"),
        ]);
        var naming = Rpcs.Where(rpc => NameFieldOf(rpc) is not null).Select(rpc => rpc.Name);

        Assert.Equal(["CreateCollection", "HasCollection", "ShowCollections"], await PermittedAsync(naming));
    }

    private static GrantRecord Grant(string privilege, string database, string name) =>
        new(Ann, privilege, Privileges.ObjectOf(privilege), name, database, AccessRecord.Root);

    private static FieldDescriptor? NameFieldOf(MethodDescriptor rpc) =>
        rpc.InputType.Fields.InDeclarationOrder().FirstOrDefault(field => field.PropertyName is "CollectionName" or "CollectionNames");

    /// <summary>Those of the RPCs that ann may call on the collection "books".</summary>
    private async Task<List<string>> PermittedAsync(IEnumerable<string> names)
    {
        var permitted = new List<string>();
        foreach (var rpc in names.Select(name => Rpcs.Single(rpc => rpc.Name == name)))
        {
            var request = rpc.InputType.Parser.ParseFrom(ByteString.Empty);
            var field = NameFieldOf(rpc)!;
            if (field.IsRepeated)
            {
                ((IList<string>)field.Accessor.GetValue(request)).Add("books");
            }
            else
            {
                field.Accessor.SetValue(request, "books");
            }

            if (await _world.IsPermittedAsync(Ann, rpc.Name, request))
            {
                permitted.Add(rpc.Name);
            }
        }

        return permitted;
    }

    private async Task StoreAsync(IEnumerable<GrantRecord> grants)
    {
        var access = _world.Access.Of(_world.Catalog.Current);
        var changed = access with { Users = access.Users.SetItem(Ann, new UserRecord("", [Ann], "")), Grants = [.. grants] };
        await _world.Catalog.WaitForRevisionAsync(await _world.Coordinator.ExecuteAsync(new ChangeAccess(changed), default), default);
    }
}
