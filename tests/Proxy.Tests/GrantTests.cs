using System.Text;
using Google.Protobuf;
using Grpc.Core;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Access;
using MiniMilvus.Proxy.Subscriptions;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using static MiniMilvus.Proxy.Tests.Wire;
using Status = MiniMilvus.Contracts.Wire.Common.Status;

namespace MiniMilvus.Proxy.Tests;

/// <summary>What a grant covers: its database, its collection, and the privileges that it implies.</summary>
public sealed class GrantTests : IAsyncLifetime
{
    private const string Ann = "ann";
    private const string Reader = "reader";

    /// <summary>The record as earlier versions stored it. They accepted every grant and group of the role "legacy".</summary>
    private const string Stored = """
        {"Version":9,"Users":{"ann":{"PasswordHash":"","Roles":["reader"],"Description":""},
        "old":{"PasswordHash":"","Roles":["legacy"],"Description":""},"root":{"PasswordHash":"","Roles":["admin"],"Description":""}},
        "Roles":{"admin":"","legacy":"","public":"","reader":""},"Grants":[
        {"Role":"public","Privilege":"DescribeCollection","Object":"Global","ObjectName":"*","Database":"*","Grantor":"root"},
        {"Role":"public","Privilege":"ListAliases","Object":"Global","ObjectName":"*","Database":"*","Grantor":"root"},
        {"Role":"public","Privilege":"IndexDetail","Object":"Collection","ObjectName":"*","Database":"*","Grantor":"root"},
        {"Role":"legacy","Privilege":"Search","Object":"Collection","ObjectName":"current","Database":"default","Grantor":"root"},
        {"Role":"legacy","Privilege":"CreateDatabase","Object":"Global","ObjectName":"*","Database":"default","Grantor":"root"},
        {"Role":"legacy","Privilege":"GetLoadState","Object":"Collection","ObjectName":"books","Database":"default","Grantor":"root"},
        {"Role":"legacy","Privilege":"Admin","Object":"Global","ObjectName":"books","Database":"default","Grantor":"root"},
        {"Role":"legacy","Privilege":"mixed","Object":"Global","ObjectName":"*","Database":"a","Grantor":"root"},
        {"Role":"legacy","Privilege":"Query","Object":"Global","ObjectName":"*","Database":"a","Grantor":"root"}],
        "PrivilegeGroups":{"Admin":["Insert"],"mixed":["Delete","RenameCollection"]}}
        """;

    private readonly Harness _world = new();

    public async ValueTask InitializeAsync()
    {
        await _world.Meta.TransactAsync([], [new MetaOperation.Put(CatalogKeys.Access, Encoding.UTF8.GetBytes(Stored))], default);
        foreach (var database in new[] { "a", "b" })
        {
            Ok(await _world.Service.CreateDatabase(new CreateDatabaseRequest { DbName = database }, _world.Call()));
        }

        Ok(await _world.Service.CreateCollection(Create("books"), _world.Call()));
        Ok(await _world.Service.CreateCollection(Create("secrets"), _world.Call()));
        Ok(await _world.Service.CreateAlias(new CreateAliasRequest { CollectionName = "books", Alias = "current" }, _world.Call()));
    }

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Fact]
    public async Task Grants_are_listed_by_object_and_privilege_not_by_age()
    {
        Ok(await GrantAsync(null, "secrets", "Insert"));
        Ok(await GrantAsync(null, "books", "Search"));
        Ok(await GrantAsync(null, "books", "Query"));
        Assert.Equal(["Query", "Search", "Insert"], (await GrantsAsync(Reader, null)).Select(g => g.Grantor.Privilege.Name));
    }

    [Fact]
    public async Task Stored_grants_keep_their_meaning_and_can_be_revoked()
    {
        (string Rpc, IMessage Request, bool IsPermitted)[] calls =
        [
            ("Search", new SearchRequest { CollectionName = "current" }, true),
            ("Search", new SearchRequest { CollectionName = "secrets" }, false),
            ("DescribeCollection", new DescribeCollectionRequest { CollectionName = "books" }, true),
            ("CreateDatabase", new CreateDatabaseRequest { DbName = "c" }, true),
            ("GetLoadingProgress", new GetLoadingProgressRequest { CollectionName = "books" }, true),
            ("Insert", new InsertRequest { CollectionName = "books" }, true),
            ("Delete", new DeleteRequest { CollectionName = "books" }, false),
            ("Delete", new DeleteRequest { DbName = "a", CollectionName = "any" }, true),
            ("Query", new QueryRequest { DbName = "a", CollectionName = "any" }, true),
            ("RenameCollection", new RenameCollectionRequest { DbName = "a" }, true),
            ("RenameCollection", new RenameCollectionRequest { DbName = "b", NewDBName = "a" }, false),
        ];
        foreach (var (rpc, request, isPermitted) in calls)
        {
            Assert.Equal((request, isPermitted), (request, await _world.IsPermittedAsync("old", rpc, request)));
        }

        foreach (var grant in await GrantsAsync("legacy", "*"))
        {
            Ok(await _world.Service.OperatePrivilege(new() { Entity = grant, Type = OperatePrivilegeType.Revoke }, _world.Call()));
        }

        Assert.Empty(await GrantsAsync("legacy", "*"));
    }

    [Fact]
    public async Task Stored_grants_reach_all_history_even_after_other_changes() // (C7)
    {
        Ok(await GrantAsync(null, "*", "Query", "a"));
        Ok(await _world.Service.OperateUserRole(new() { Username = "old", RoleName = Reader }, _world.Call()));
        var books = _world.Catalog.Current.FindCollection("default", "books")!;

        Assert.Equal(Timestamp.Zero, _world.Access.PermissionsOf("old").ReadableSince(books with { Database = "a" }));
        Assert.NotEqual(Timestamp.Zero, _world.Access.PermissionsOf(Ann).ReadableSince(books with { Database = "a" }));
    }

    [Fact]
    public async Task Stream_that_stalled_before_a_new_access_began_does_not_continue() // (C7)
    {
        Ok(await GrantAsync(null, "books", "Query"));
        var books = _world.Catalog.Current.FindCollection("default", "books")!;
        var call = _world.Call();
        call.UserState[AccessInterceptor.UserKey] = Ann;
        var caller = new Caller(call, _world.Access);
        var since = caller.ReadableSince(books);

        ContinueFrom(since.Minus(TimeSpan.FromSeconds(1)));
        Assert.Throws<MiniMilvusException>(() => ContinueFrom(since.Minus(TimeSpan.FromSeconds(10))));

        void ContinueFrom(Timestamp tick) => ReadableHistory.RequireContinuation(new(books.Id, books.CreatedAt, tick, []), caller, books);
    }

    [Fact]
    public async Task Initial_grants_of_public_are_gone_and_the_same_grant_of_an_administrator_stays()
    {
        var secrets = new DescribeCollectionRequest { CollectionName = "secrets" };
        Assert.Empty(await GrantsAsync("public", "*"));
        Assert.False(await _world.IsPermittedAsync("old", "DescribeCollection", secrets));

        var grantor = new GrantorEntity { Privilege = new() { Name = "DescribeCollection" } };
        Ok(await _world.Service.OperatePrivilegeV2(
            new() { Role = new() { Name = "public" }, Grantor = grantor, DbName = "*", CollectionName = "*" }, _world.Call()));
        Ok(await GrantAsync(null, "books", "Query"));
        Assert.True(await _world.IsPermittedAsync("old", "DescribeCollection", secrets));
    }

    [Theory]
    [InlineData("Insert", "books")]
    [InlineData("Search", "current")]
    [InlineData("DropCollection", "*")]
    public async Task Any_privilege_on_a_collection_includes_describing_it(string privilege, string name)
    {
        Ok(await GrantAsync(null, name, privilege));

        Assert.True(await MayAsync("DescribeCollection", new DescribeCollectionRequest { CollectionName = "books" }));
        Assert.True(await MayAsync("DescribeIndex", new DescribeIndexRequest { CollectionName = "current" }));
        Assert.True(await MayAsync("DescribeAlias", new DescribeAliasRequest { Alias = "current" }));
        Assert.Equal(name == "*", await MayAsync("DescribeCollection", new DescribeCollectionRequest { CollectionName = "secrets" }));
    }

    [Fact]
    public async Task Move_between_databases_needs_the_privilege_in_both()
    {
        var (from, to) = (new RenameCollectionRequest { NewDBName = "a" }, new RenameCollectionRequest { DbName = "a", NewDBName = "b" });
        Ok(await GrantAsync(null, "*", "RenameCollection", "a"));
        Assert.Equal((false, false), (await MayAsync("RenameCollection", from, "b"), await MayAsync("RenameCollection", to)));
        Ok(await GrantAsync("Global", "*", "RenameCollection", "b"));
        Assert.Equal((true, true), (await MayAsync("RenameCollection", from, "b"), await MayAsync("RenameCollection", to)));
    }

    [Theory]
    [InlineData("Global", "mine", "Query", "expected the object type Collection")]
    [InlineData("Global", "*", "Query", "expected the object type Collection")]
    [InlineData("Collection", "books", "DropCollection", "expected the object type Global")]
    [InlineData("User", "ann", "Search", "expected the object type Collection")]
    [InlineData("Collection", "books", "All", "expected the object type Global")]
    [InlineData("Global", "mine", "DropCollection", "found 'mine'")]
    [InlineData("Global", "mine", "CollectionReadOnly", "found 'mine'")]
    [InlineData(null, "*", "mixed", null)]
    [InlineData(null, "books", "mixed", "Cluster level")]
    public async Task Grant_must_match_its_object(string? type, string name, string privilege, string? error)
    {
        var status = await GrantAsync(type, name, privilege);
        Assert.Equal(error is null ? (0, 1) : (1100, 0), (status.Code, (await GrantsAsync(Reader, "*")).Count));
        Assert.Contains(error ?? "", status.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Group_cannot_mix_levels()
    {
        Ok(await _world.Service.CreatePrivilegeGroup(new() { GroupName = "g" }, _world.Call()));
        Ok(await AddAsync("Query"));
        Refused(await AddAsync("RenameCollection"), 1100, ErrorCode.IllegalArgument, "Query (Collection)", "RenameCollection (Cluster)");

        Task<Status> AddAsync(string name) => _world.Service.OperatePrivilegeGroup(
            new() { GroupName = "g", Privileges = { new PrivilegeEntity { Name = name } } }, _world.Call());
    }

    [Theory]
    [InlineData("Collection", "books", "Load", "Prewarm GetLoadState GetLoadingProgress", "GetFlushState")]
    [InlineData("Collection", "books", "Flush", "GetFlushState", "GetLoadState")]
    [InlineData("Collection", "books", "GetLoadingProgress", "GetLoadingProgress", "LoadCollection Prewarm")]
    [InlineData("Collection", "books", "ReadOnly", "Search Query", "Insert")]
    [InlineData("Collection", "*", "ReadWrite", "Search Insert CreateAlias", "DropCollection")]
    [InlineData("Global", "*", "All", "Insert DropCollection CreateCredential", "DropDatabase OperatePrivilegeV2 BackupRBAC")]
    [InlineData("Global", "*", "*", "DropCollection DropDatabase OperateUserRole", "Insert")]
    public async Task Privilege_includes_others(string type, string name, string privilege, string permitted, string denied)
    {
        Ok(await GrantAsync(type, name, privilege));
        foreach (var rpc in $"{permitted} {denied}".Split(' '))
        {
            var request = MilvusService.Descriptor.FindMethodByName(rpc).InputType.Parser.ParseFrom(ByteString.Empty);
            request.Descriptor.FindFieldByName("collection_name")?.Accessor.SetValue(request, "books");
            Assert.Equal((rpc, permitted.Split(' ').Contains(rpc)), (rpc, await MayAsync(rpc, request)));
        }
    }

    [Fact]
    public async Task Grant_covers_the_aliases_and_the_id_of_its_collection()
    {
        Ok(await GrantAsync(null, "books", "CollectionReadWrite"));
        foreach (var name in new[] { "books", "secrets" })
        {
            Ok(await _world.Service.AlterAlias(new() { CollectionName = name, Alias = "current" }, _world.Call()));
            Assert.Equal(name == "books", await MayAsync("Query", new QueryRequest { CollectionName = "current" }));
            var id = _world.Catalog.Current.FindCollection("default", name)!.Id.Value;
            Assert.Equal(name == "books", await MayAsync("ManualCompaction", new ManualCompactionRequest { CollectionID = id }, "b"));
            Assert.Equal(name == "books", await MayAsync("DescribePrewarmTask", new DescribePrewarmTaskRequest { TaskID = $"{id}-1" }));
        }
    }

    [Fact]
    public async Task Read_is_denied_if_its_alias_moves_after_it_was_authorized()
    {
        Ok(await GrantAsync(null, "books", "Query"));
        var denied = await Assert.ThrowsAsync<RpcException>(() => _world.CallAsAsync(Ann, "Query", QueryOf("current", ""),
            (_, _) => _world.Service.AlterAlias(new() { CollectionName = "secrets", Alias = "current" }, _world.Call())));
        Assert.Equal(StatusCode.PermissionDenied, denied.StatusCode);
    }

    [Fact]
    public async Task User_cannot_gain_a_privilege_by_naming_a_collection()
    {
        Ok(await GrantAsync("Global", "*", "CreateAlias"));
        Ok(await GrantAsync("Global", "*", "RenameCollection"));
        Ok(await GrantAsync(null, "future", "Query"));
        Ok(await GrantAsync(null, "books", "Query"));
        foreach (var name in new[] { "books", "secrets" })
        {
            var isOwn = name == "books";
            Assert.Equal(isOwn, await MayAsync("CreateAlias", new CreateAliasRequest { CollectionName = name, Alias = "future" }));
            Assert.Equal(isOwn, await MayAsync("AlterAlias", new AlterAliasRequest { CollectionName = name, Alias = "future" }));
            Assert.Equal(isOwn, await MayAsync("RenameCollection", new RenameCollectionRequest { OldName = name, NewName = "future" }));
        }
    }

    [Theory]
    [InlineData("books", true)]
    [InlineData("current", false)]
    public async Task Query_is_checked_against_a_collection_that_had_its_alias_only_briefly(string granted, bool isDenied)
    {
        Ok(await _world.Service.CreateAlias(new() { CollectionName = "books", Alias = "current" }, _world.Call()));
        Ok(await GrantAsync(null, granted, "Query"));
        var error = await Record.ExceptionAsync(() => _world.CallAsAsync(Ann, "Query", QueryOf("current", ""), async (request, _) =>
        {
            Ok(await _world.Service.AlterAlias(new() { CollectionName = "secrets", Alias = "current" }, _world.Call()));
            var lost = FormerName.Add(_world.Catalog.Current.FindCollection("default", "secrets")!, "current", _world.Coordinator.Now());
            await _world.Meta.TransactAsync(
                [], [new MetaOperation.Put(CatalogKeys.Collection(lost.Id), CatalogCodec.Encode(lost))], default);
            Ok(await _world.Service.AlterAlias(new() { CollectionName = "books", Alias = "current" }, _world.Call()));
            return request;
        }));
        Assert.Equal(isDenied ? typeof(global::Grpc.Core.RpcException) : null, error?.GetType());
    }

    [Fact]
    public async Task Lists_show_only_what_the_user_has_a_grant_on()
    {
        Assert.Equal(("", ""), await ListAsync());
        Ok(await GrantAsync(null, "*", "DatabaseAdmin", "a"));
        Assert.Equal(("a", ""), await ListAsync());
        Assert.False(await MayAsync("DescribeCollection", new DescribeCollectionRequest { CollectionName = "books" }));
        Ok(await GrantAsync(null, "books", "Query"));
        Assert.Equal(("default a", "books"), await ListAsync());
        Ok(await GrantAsync(null, "*", "ClusterReadOnly", "*"));
        Assert.Equal(("default a b", "books"), await ListAsync());
        Ok(await GrantAsync(null, "*", "DatabaseReadOnly"));
        Assert.Equal(("default a b", "books secrets"), await ListAsync());

        async Task<(string, string)> ListAsync()
        {
            var databases = await _world.CallAsAsync(Ann, "ListDatabases", new ListDatabasesRequest(), _world.Service.ListDatabases);
            var shown = await _world.CallAsAsync(Ann, "ShowCollections", new ShowCollectionsRequest(), _world.Service.ShowCollections);
            return (string.Join(' ', databases.DbNames), string.Join(' ', shown.CollectionNames));
        }
    }

    [Fact]
    public async Task Grant_requests_without_a_database_use_the_current_one()
    {
        Ok(await GrantAsync("Collection", "books", "Query"));
        Ok(await GrantAsync("Collection", "books", "Search", "a"));
        Assert.Equal("default", Assert.Single(await GrantsAsync(Reader, null)).DbName);
        Assert.Equal("a", Assert.Single(await GrantsAsync(Reader, "a")).DbName);
    }

    [Theory]
    [InlineData("app-user", 0)]
    [InlineData("john.doe", 0)]
    [InlineData("john:doe", 1100)]
    [InlineData("-user", 1100)]
    [Trait("Speed", "Slow")]
    public async Task User_name_may_contain_hyphens_and_dots(string name, int code) => Assert.Equal(code, (await _world.Service
        .CreateCredential(new() { Username = name, Password = Convert.ToBase64String("password"u8) }, _world.Call())).Code);

    [Fact]
    public async Task Dropping_a_user_removes_the_grants_on_that_user()
    {
        Ok(await GrantAsync("User", "old", "SelectUser"));
        Ok(await _world.Service.DeleteCredential(new() { Username = "old" }, _world.Call()));
        Assert.Empty(await GrantsAsync(Reader, "*"));
    }

    private Task<bool> MayAsync(string rpc, IMessage request, string database = "") => _world.IsPermittedAsync(Ann, rpc, request, database);

    /// <param name="type">Null for the v2 API.</param>
    /// <param name="database">Sent in the headers.</param>
    private Task<Status> GrantAsync(string? type, string name, string privilege, string? database = null)
    {
        var (role, grantor) = (new RoleEntity { Name = Reader }, new GrantorEntity { Privilege = new() { Name = privilege } });
        return type is null
            ? _world.Service.OperatePrivilegeV2(new() { Role = role, Grantor = grantor, CollectionName = name }, _world.Call(database))
            : _world.Service.OperatePrivilege(
                new() { Entity = new() { Role = role, Grantor = grantor, Object = new() { Name = type }, ObjectName = name } },
                _world.Call(database));
    }

    private async Task<IReadOnlyList<GrantEntity>> GrantsAsync(string role, string? database) =>
        (await _world.Service.SelectGrant(new() { Entity = new() { Role = new() { Name = role } } }, _world.Call(database))).Entities;
}
