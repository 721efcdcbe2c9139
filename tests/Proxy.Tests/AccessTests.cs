using System.Text;
using Grpc.Core;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Proxy.Access;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using static MiniMilvus.Proxy.Tests.Wire;
using Status = MiniMilvus.Contracts.Wire.Common.Status;

namespace MiniMilvus.Proxy.Tests;

/// <summary>Who may do what, by the RPCs that say so.</summary>
public sealed class AccessTests : IAsyncLifetime
{
    private const string Ann = "ann";
    private const string Reader = "reader";
    private readonly Harness _world = new();

    public async ValueTask InitializeAsync()
    {
        Ok(await _world.Service.CreateCredential(
            new CreateCredentialRequest { Username = Ann, Password = Base64("ann reads") }, _world.Call()));
        Ok(await _world.Service.CreateRole(new CreateRoleRequest { Entity = new RoleEntity { Name = Reader } }, _world.Call()));
        Ok(await _world.Service.OperateUserRole(new OperateUserRoleRequest { Username = Ann, RoleName = Reader }, _world.Call()));
    }

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task A_password_is_kept_as_a_salted_hash_and_only_the_right_one_logs_in()
    {
        var kept = _world.Catalog.Current.Access!.Users[Ann].PasswordHash;
        Assert.DoesNotContain("ann reads", kept, StringComparison.Ordinal);
        Assert.NotEqual(kept, PasswordHash.Of("ann reads"));
        Assert.Equal(Ann, await LoginAsync("ann:ann reads"));
        Assert.Equal(Ann, await LoginAsync("ann:ann reads")); // now known
        Assert.Equal("root", await LoginAsync("root:Milvus"));
        foreach (var wrong in new[] { "ann:ann write", "eve:ann reads", "ann", ":" })
        {
            var attempt = LoginAsync(wrong).AsTask();
            while (!attempt.IsCompleted)
            {
                _world.Time.Advance(TimeSpan.FromMilliseconds(100));
                await Task.Yield();
            }

            Assert.Null(await attempt);
        }

        Assert.Null(await _world.Access.LogInAsync("no Base64", "", default));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Wrong_passwords_take_a_second_each_one_after_the_other_and_hold_up_nobody_who_is_known()
    {
        Assert.Equal(Ann, await LoginAsync("ann:ann reads"));
        var (first, second) = (LoginAsync("ann:a guess").AsTask(), LoginAsync("eve:another").AsTask());
        Assert.False(first.IsCompleted);
        Assert.Equal(Ann, await LoginAsync("ann:ann reads"));
        _world.Time.Advance(TimeSpan.FromSeconds(1));
        Assert.Null(await first);
        Assert.False(second.IsCompleted);
        while (!second.IsCompleted)
        {
            _world.Time.Advance(TimeSpan.FromMilliseconds(100));
            await Task.Yield();
        }

        Assert.Null(await second);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Callers_with_an_old_password_hold_up_nobody_from_the_same_address()
    {
        var first = LoginAsync("ann:before").AsTask();
        _world.Time.Advance(TimeSpan.FromSeconds(1));
        Assert.Null(await first);
        var old = Enumerable.Range(0, 50).Select(_ => LoginAsync("ann:before").AsTask()).ToList();
        Assert.Equal(Ann, await LoginAsync("ann:ann reads").AsTask().WaitAsync(TimeSpan.FromSeconds(30)));
        Assert.DoesNotContain(old, o => o.IsCompleted);
        _world.Time.Advance(TimeSpan.FromSeconds(1));
        Assert.All(await Task.WhenAll(old), Assert.Null);
    }

    [Theory]
    [InlineData("Search", "books", "default", "Search", "books", "default", true)]
    [InlineData("Search", "books", "default", "Search", "secrets", "default", false)]
    [InlineData("Search", "books", "default", "Search", "books", "other", false)]
    [InlineData("Search", "books", "default", "Insert", "books", "default", false)]
    [InlineData("Search", "*", "*", "Search", "secrets", "other", true)]
    [InlineData("CollectionReadOnly", "books", "default", "Query", "books", "default", true)]
    [InlineData("CollectionReadOnly", "books", "default", "Delete", "books", "default", false)]
    [InlineData("CollectionReadWrite", "books", "default", "Delete", "books", "default", true)]
    [InlineData("DatabaseAdmin", "*", "default", "CreateCollection", "", "default", true)]
    [InlineData("DatabaseAdmin", "*", "default", "CreateCollection", "", "other", false)]
    [InlineData("ClusterAdmin", "*", "*", "CreateDatabase", "", "other", true)]
    public async Task A_grant_holds_for_what_it_names(
        string privilege, string collection, string database, string asked, string of, string within, bool isPermitted)
    {
        Ok(await GrantAsync(privilege, collection, database));
        var need = RpcTable.Needs.Values.First(n => n.Privilege == asked);
        Assert.Equal(isPermitted, _world.Access.PermissionsOf(Ann).Permits(need, new(within, of)));
        Ok(await GrantAsync(privilege, collection, database, OperatePrivilegeType.Revoke));
        Assert.False(_world.Access.PermissionsOf(Ann).Permits(need, new(within, of)));
    }

    [Fact]
    public async Task A_request_that_names_several_collections_needs_the_privilege_for_each()
    {
        Ok(await GrantAsync("Flush", "books", "default"));
        Assert.True(await _world.IsPermittedAsync(Ann, "Flush", new FlushRequest { CollectionNames = { "books" } }));
        Assert.False(await _world.IsPermittedAsync(Ann, "Flush", new FlushRequest { CollectionNames = { "books", "secrets" } }));
        Assert.False(await _world.IsPermittedAsync(Ann, "Flush", new FlushRequest()));
    }

    [Fact]
    public async Task The_interceptor_stops_a_call_before_its_handler()
    {
        var interceptor = new AccessInterceptor(_world.Access);
        var call = new NamedCall("/milvus.proto.milvus.MilvusService/Search");
        var stopped = await Assert.ThrowsAsync<RpcException>(() => SearchAsync());
        Assert.Equal(StatusCode.Unauthenticated, stopped.StatusCode);
        call.UserState[AccessInterceptor.UserKey] = Ann;
        stopped = await Assert.ThrowsAsync<RpcException>(() => SearchAsync());
        Assert.Equal((StatusCode.PermissionDenied, true),
            (stopped.StatusCode, stopped.Status.Detail.Contains("Search: permission deny to ann in the `default` database",
                StringComparison.Ordinal)));
        Ok(await GrantAsync("Search", "books", "default"));
        Assert.Equal("reached", (await SearchAsync()).CollectionName);

        // Not built, so not in the table: for administrators alone.
        var other = new NamedCall("/milvus.proto.milvus.MilvusService/AddFileResource");
        other.UserState[AccessInterceptor.UserKey] = Ann;
        Assert.False(await _world.IsPermittedAsync(Ann, "AddFileResource", new AddFileResourceRequest()));
        Assert.Throws<RpcException>(() =>
        {
            _ = interceptor.ClientStreamingServerHandler<AddFileResourceRequest, Status>(
                null!, other, (_, _) => Task.FromResult(new Status()));
        });

        async Task<SearchResults> SearchAsync() =>
            await interceptor.UnaryServerHandler(new SearchRequest { CollectionName = "books" }, call,
                (_, _) => Task.FromResult(new SearchResults { CollectionName = "reached" }));
    }

    [Fact]
    public async Task Roles_and_users_that_others_need_are_kept()
    {
        Refused(await _world.Service.DeleteCredential(new DeleteCredentialRequest { Username = "root" }, _world.Call()), 1100,
            ErrorCode.IllegalArgument, "root");
        Refused(await _world.Service.DropRole(new DropRoleRequest { RoleName = "admin" }, _world.Call()), 1100, ErrorCode.IllegalArgument,
            "default role");
        Ok(await GrantAsync("Search", "books", "default"));
        Refused(await _world.Service.DropRole(new DropRoleRequest { RoleName = Reader }, _world.Call()), 1100, ErrorCode.IllegalArgument,
            "revoke");
        Ok(await _world.Service.DropRole(new DropRoleRequest { RoleName = Reader, ForceDrop = true }, _world.Call()));
        var access = _world.Catalog.Current.Access!;
        Assert.Empty(access.Users[Ann].Roles);
        Assert.DoesNotContain(access.Grants, g => g.Role == Reader);
    }

    [Fact]
    public async Task Groups_of_privileges_can_be_made_and_granted()
    {
        Ok(await _world.Service.CreatePrivilegeGroup(new CreatePrivilegeGroupRequest { GroupName = "Importers" }, _world.Call()));
        var insert = new OperatePrivilegeGroupRequest { GroupName = "Importers", Privileges = { new PrivilegeEntity { Name = "Insert" } } };
        Ok(await _world.Service.OperatePrivilegeGroup(insert, _world.Call()));
        Ok(await GrantAsync("Importers", "books", "default"));
        Assert.True(_world.Access.PermissionsOf(Ann).Permits(RpcTable.Needs["Insert"], new("default", "books")));
        Refused(await _world.Service.DropPrivilegeGroup(new DropPrivilegeGroupRequest { GroupName = "Importers" }, _world.Call()), 1100,
            ErrorCode.IllegalArgument, Reader);
        var groups = (await _world.Service.ListPrivilegeGroups(new ListPrivilegeGroupsRequest(), _world.Call())).PrivilegeGroups;
        Assert.Equal(10, groups.Count);
    }

    [Theory]
    [InlineData("Serch", "books", "default", "Serch")]
    [InlineData("ClusterAdmin", "*", "default", "Cluster")]
    [InlineData("CreateCollection", "books", "default", "Database")]
    public async Task A_grant_that_makes_no_sense_is_refused(string privilege, string collection, string database, string word) =>
        Refused(await GrantAsync(privilege, collection, database), 1100, ErrorCode.IllegalArgument, word);

    private static string Base64(string text) => Convert.ToBase64String(Encoding.UTF8.GetBytes(text));

    [Fact]
    public async Task Users_roles_and_privileges_move_to_another_server_whole_or_not_at_all()
    {
        Ok(await _world.Service.CreatePrivilegeGroup(new CreatePrivilegeGroupRequest { GroupName = "watch" }, _world.Call()));
        Ok(await _world.Service.OperatePrivilegeGroup(
            new OperatePrivilegeGroupRequest { GroupName = "watch", Privileges = { new PrivilegeEntity { Name = "Query" } } },
            _world.Call()));
        Ok(await GrantAsync("watch", "books", "default"));
        var backup = (await _world.Service.BackupRBAC(new BackupRBACMetaRequest(), _world.Call())).RBACMeta;
        Assert.Equal((Ann, Reader, "watch"),
            (Assert.Single(backup.Users).User, Assert.Single(backup.Roles).Name, Assert.Single(backup.PrivilegeGroups).GroupName));

        await using var other = new Harness();
        Ok(await other.Service.CreateRole(new CreateRoleRequest { Entity = new RoleEntity { Name = Reader } }, other.Call()));
        var refused = await other.Service.RestoreRBAC(new RestoreRBACMetaRequest { RBACMeta = backup }, other.Call());
        Assert.Contains("role already exists: reader", refused.Reason, StringComparison.Ordinal);
        Assert.Equal(["root"], (await other.Service.ListCredUsers(new ListCredUsersRequest(), other.Call())).Usernames);

        Ok(await other.Service.DropRole(new DropRoleRequest { RoleName = Reader }, other.Call()));
        Ok(await other.Service.RestoreRBAC(new RestoreRBACMetaRequest { RBACMeta = backup }, other.Call()));
        Assert.Equal(Ann, (await other.Access.LogInAsync(Base64("ann:ann reads"), "127.0.0.1", default))?.User);
        Assert.True(other.Access.PermissionsOf(Ann).Permits(RpcTable.Needs["Query"], new("default", "books")));
        Assert.False(other.Access.PermissionsOf(Ann).Permits(RpcTable.Needs["Query"], new("default", "secrets")));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Only_an_administrator_backs_up_or_restores_the_password_of_root()
    {
        Ok(await _world.Service.CreateCredential(new() { Username = "bob", Password = Base64("bob copies") }, _world.Call()));
        var (whole, asBob) = (new MsgBase { Properties = { ["minimilvus.whole"] = "true" } }, _world.Call());
        asBob.UserState[AccessInterceptor.UserKey] = "bob";
        var backup = (await _world.Service.BackupRBAC(new() { Base = whole }, _world.Call())).RBACMeta;
        var root = Assert.Single(backup.Users, user => user.User == "root");
        root.Password = backup.Users.Single(user => user.User == "bob").Password;
        var restore = new RestoreRBACMetaRequest { Base = whole, RBACMeta = new() { Users = { root } } };

        Assert.Contains("only an administrator", (await _world.Service.BackupRBAC(new() { Base = whole }, asBob)).Status.Reason);
        Assert.Contains("only an administrator", (await _world.Service.RestoreRBAC(restore, asBob)).Reason);
        Ok(await _world.Service.RestoreRBAC(new() { RBACMeta = restore.RBACMeta }, asBob));
        Assert.Equal("root", await LoginAsync("root:Milvus"));
        Ok(await _world.Service.RestoreRBAC(restore, _world.Call()));
        Assert.Equal("root", await LoginAsync("root:bob copies"));
    }

    /// <summary>Its request has the job's number alone.</summary>
    [Fact]
    public async Task State_of_an_import_is_for_those_who_may_ask_for_it_in_its_collection()
    {
        foreach (var name in new[] { "books", "secrets" })
        {
            Ok(await _world.Service.CreateCollection(Create(name), _world.Call()));
        }

        Ok(await GrantAsync("GetImportProgress", "books", "default"));
        var interceptor = new AccessInterceptor(_world.Access);
        var call = new NamedCall("/milvus.proto.milvus.MilvusService/GetImportState");
        call.UserState[AccessInterceptor.UserKey] = Ann;
        Assert.Equal(7, (await AskAsync("books", 7)).Id);
        Assert.Equal(StatusCode.PermissionDenied, (await Assert.ThrowsAsync<RpcException>(() => AskAsync("secrets", 8))).StatusCode);
        Assert.Equal(StatusCode.PermissionDenied, (await Assert.ThrowsAsync<RpcException>(() => AskAsync(null, 9))).StatusCode);

        async Task<GetImportStateResponse> AskAsync(string? collection, long id)
        {
            if (collection is not null)
            {
                var of = _world.Catalog.Current.FindCollection("default", collection)!.Id;
                var record = new ImportRecord(id, of, "_default", [], default);
                var put = await _world.Meta.TransactAsync(
                    [], [new MetaOperation.Put(CatalogKeys.Import(of, id), CatalogCodec.Encode(record))], default);
                await _world.Catalog.WaitForRevisionAsync(put.Revision, default);
            }

            return await interceptor.UnaryServerHandler(
                new GetImportStateRequest { Task = id }, call, (r, _) => Task.FromResult(new GetImportStateResponse { Id = r.Task }));
        }
    }

    private async ValueTask<string?> LoginAsync(string login) =>
        (await _world.Access.LogInAsync(Base64(login), "127.0.0.1", default))?.User;

    private Task<Status> GrantAsync(string privilege, string collection, string database,
        OperatePrivilegeType type = OperatePrivilegeType.Grant) => _world.Service.OperatePrivilegeV2(
            new OperatePrivilegeV2Request
            {
                Role = new RoleEntity { Name = Reader },
                    Grantor = new GrantorEntity { Privilege = new PrivilegeEntity { Name = privilege } }, DbName = database,
                    CollectionName = collection, Type = type,
            }, _world.Call());
}
