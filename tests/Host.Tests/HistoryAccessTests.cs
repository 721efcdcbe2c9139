using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Time;
using MiniMilvus.Host.Tests.Subscriptions;
using MiniMilvus.Proxy.Subscriptions;

namespace MiniMilvus.Host.Tests;

/// <summary>A user reads no row that was deleted before its access began (C7).</summary>
public sealed class HistoryAccessTests : IAsyncLifetime
{
    private const string Ann = "ann";
    private const string Began = "the user's access to collection";

    private static readonly string s_login = SecuredUsers.LoginOf(Ann);
    private readonly SubscriptionServer _server = SecuredUsers.NewServer();

    public async ValueTask InitializeAsync()
    {
        await _server.InitializeAsync();
        await _server.AddUserAsync(Ann);
        await _server.CreateAsync("c", shards: 1);
    }

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Theory]
    [InlineData("grant")]
    [InlineData("new user of a public grant")]
    [InlineData("membership")]
    [InlineData("group")]
    [InlineData("rename")]
    [InlineData("rename to a pattern")]
    [InlineData("move")]
    [InlineData("alias")]
    [Trait("Speed", "Slow")]
    public async Task Access_begins_with_the_newest_link_of_its_oldest_chain(string link)
    {
        var (database, name, addLinkAsync) = await PrepareChainAsync(link);
        var before = await InsertAndDeleteAsync();
        await addLinkAsync();
        var after = await _server.NowAsync();

        // Neither a second chain nor a repeated or unrelated change moves the beginning.
        await _server.GrantAsync(Ann, "Search", "*", "*");
        await _server.GrantAsync(Ann, "Query", "unrelated");
        await _server.PostAsync("users/grant_role", new { userName = Ann, roleName = Ann });
        await _server.PostAsync("users/update_password", new { userName = Ann, newPassword = "password" });
        await _server.RestartAsync();

        var request = new SubscribeRequest { DbName = database, CollectionName = name, Timestamp = before };
        var failure = await _server.FailureAsync(request, s_login);
        Assert.True(failure.TooOld);
        Assert.Contains(Began, failure.Status.Reason, StringComparison.Ordinal);
        Assert.Contains(Began, (await QueryAtAsync(before, name, database)).Status.Reason, StringComparison.Ordinal);
        Assert.Equal("", (await QueryAtAsync(after, name, database)).Status.Reason);
    }

    [Fact]
    public async Task Every_read_of_an_earlier_state_is_rejected_and_an_administrator_may_read_it()
    {
        var before = await InsertAndDeleteAsync();
        await _server.GrantAsync(Ann, "CollectionReadOnly", "c");

        var page = new QueryRequest { CollectionName = "c", Expr = "id > 0", GuaranteeTimestamp = before };
        page.QueryParams.Add(new Contracts.Wire.Common.KeyValuePair { Key = "iterator", Value = "true" });
        var search = new { data = new List<int[]> { new int[2] }, annsField = "vector", limit = 1 };
        var travelTimestamp = $"{before}";
        string[] errors =
        [
            (await _server.Milvus.QueryAsync(page, SubscriptionServer.Login(s_login))).Status.Reason,
            await _server.ErrorAsync(Ann, "entities/search", new { collectionName = "c", search.data, travelTimestamp }),
            await _server.ErrorAsync(
                Ann, "entities/hybrid_search", new { collectionName = "c", search = new[] { search }, travelTimestamp }),
        ];
        Assert.All(errors, error => Assert.Contains(Began, error, StringComparison.Ordinal));

        var asRoot = await _server.Milvus.QueryAsync(page, SubscriptionServer.Login());
        Assert.Equal([1], asRoot.FieldsData[0].Scalars.LongData.Data);
    }

    [Fact]
    public async Task Stale_read_runs_no_earlier_than_the_grant_so_its_iterator_can_continue()
    {
        await InsertAndDeleteAsync();
        await _server.GrantAsync(Ann, "Query", "c");
        var page = new QueryRequest
        {
            CollectionName = "c",
            Expr = "id > 0",
            ConsistencyLevel = Contracts.Wire.Common.ConsistencyLevel.Bounded,
            GuaranteeTimestamp = Proxy.Reading.ReadTimestampResolver.BoundedMark,
            QueryParams = { new Contracts.Wire.Common.KeyValuePair { Key = "iterator", Value = "true" } },
        };

        var first = await _server.Milvus.QueryAsync(page, SubscriptionServer.Login(s_login));
        page.GuaranteeTimestamp = first.SessionTs;
        var second = await _server.Milvus.QueryAsync(page, SubscriptionServer.Login(s_login));
        Assert.Equal(("", ""), (first.Status.Reason, second.Status.Reason));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Subscription_survives_other_changes_of_access_but_not_a_revocation()
    {
        await _server.PostAsync("aliases/create", new { collectionName = "c", aliasName = "current" });
        await _server.GrantAsync(Ann, "Query", "current");
        var request = new SubscribeRequest { CollectionName = "current", Subscription = "copy" };
        (await _server.FollowAsync("current", "copy", s_login)).Dispose();
        await InsertAndDeleteAsync();

        await _server.GrantAsync(Ann, "Query", "current");
        await _server.GrantAsync(Ann, "CollectionReadOnly", "current");
        await _server.RevokeAsync(Ann, "Query", "current");
        await _server.PostAsync("aliases/alter", new { collectionName = "c", aliasName = "current" });
        await _server.PostAsync("collections/rename", new { collectionName = "c", newCollectionName = "d" });
        using (var resumed = _server.Subscribe(request, s_login))
        {
            Assert.Equal(["insert 1=1", "delete 1"], EventReader.Lines(await resumed.UntilAsync(await _server.NowAsync())));
        }

        await _server.RevokeAsync(Ann, "CollectionReadOnly", "current");
        await _server.GrantAsync(Ann, "CollectionReadOnly", "current");
        Assert.Contains(Began, (await _server.FailureAsync(request, s_login)).Status.Reason, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Edited_token_reaches_neither_an_earlier_snapshot_nor_an_earlier_import()
    {
        var before = new Timestamp(await InsertAndDeleteAsync());
        await _server.ImportAsync("c", 2, [2]);
        await _server.PostAsync("collections/truncate", new { collectionName = "c" });
        await _server.GrantAsync(Ann, "Query", "c");
        using var reader = await _server.FollowAsync("c", login: s_login);
        var token = ResumeToken.TryDecode(reader.Token)!;

        ResumeToken[] edited = [token with { Tick = before, IsInSnapshot = true }, token with { CatalogTick = before }];
        foreach (var each in edited)
        {
            var failure = await _server.FailureAsync(new SubscribeRequest { CollectionName = "c", Token = each.Encode() }, s_login);
            Assert.Contains(Began, failure.Status.Reason, StringComparison.Ordinal);
        }
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Earlier_state_is_restored_only_where_the_user_cannot_read_it()
    {
        await _server.GrantAsync(Ann, "RestoreSnapshot", "*");
        await _server.GrantAsync(Ann, "Query", "readable");
        await _server.WriteAsync("insert", "c", 1, [1]);
        await _server.PostAsync("snapshots/create", new { collectionName = "c", snapshotName = "old" });
        var before = await InsertAndDeleteAsync();
        await _server.GrantAsync(Ann, "Query", "c");

        Assert.Contains(Began, await RestoreAsync("readable", snapshot: "old"), StringComparison.Ordinal);
        Assert.Contains(Began, await RestoreAsync("readable", at: $"{before}"), StringComparison.Ordinal);
        Assert.Equal("", await RestoreAsync("unreadable", snapshot: "old"));
        Assert.Equal("", await RestoreAsync("readable", at: "now"));

        // The grant on this name is older than the deleted row, which the fork's files still have.
        await _server.PostAsync("collections/load", new { collectionName = "readable" });
        Assert.Contains(Began, (await QueryAtAsync(before, "readable")).Status.Reason, StringComparison.Ordinal);

        async Task<string> RestoreAsync(string target, string snapshot = "", string? at = null)
        {
            var request = new RestoreSnapshotRequest { CollectionName = "c", TargetCollectionName = target, Name = snapshot };
            request.Base = at is null ? null : new() { Properties = { ["minimilvus.at"] = at } };
            return (await _server.Milvus.RestoreSnapshotAsync(request, SubscriptionServer.Login(s_login))).Status.Reason;
        }
    }

    /// <summary>Makes all links but one. Returns the name under which ann will read, and the step that adds the last link.</summary>
    private async Task<(string Database, string Name, Func<Task> AddLinkAsync)> PrepareChainAsync(string link)
    {
        switch (link)
        {
            case "grant":
                await _server.GrantAsync(Ann, "Insert", "c");
                return ("default", "c", () => _server.GrantAsync(Ann, "Query", "c"));
            case "new user of a public grant":
                await _server.GrantAsync("public", "Query", "c");
                await _server.PostAsync("users/drop", new { userName = Ann });
                return ("default", "c", () => _server.PostAsync("users/create", new { userName = Ann, password = "password" }));
            case "membership":
                await _server.PostAsync("roles/create", new { roleName = "readers" });
                await _server.GrantAsync("readers", "Query", "c");
                return ("default", "c", () => _server.PostAsync("users/grant_role", new { userName = Ann, roleName = "readers" }));
            case "group":
                var members = new { privilegeGroupName = "watch", privileges = new List<string> { "Query" } };
                await _server.PostAsync("privilege_groups/create", new { members.privilegeGroupName });
                await _server.GrantAsync(Ann, "watch", "c");
                return ("default", "c", () => _server.PostAsync("privilege_groups/add_privileges_to_group", members));
            case "rename" or "rename to a pattern":
                await _server.GrantAsync(Ann, "Query", "d", link == "rename" ? "default" : "*");
                return ("default", "d", () => RenameAsync("default", "d"));
            case "move":
                await _server.PostAsync("databases/create", new { dbName = "other" });
                await _server.GrantAsync(Ann, "Query", "*", "other");
                return ("other", "c", () => RenameAsync("other", "c"));
            default:
                await _server.GrantAsync(Ann, "Query", "current");
                var alias = new { collectionName = "c", aliasName = "current" };
                return ("default", "current", () => _server.PostAsync("aliases/create", alias));
        }

        Task RenameAsync(string newDbName, string newCollectionName) =>
            _server.PostAsync("collections/rename", new { collectionName = "c", newDbName, newCollectionName });
    }

    /// <returns>A timestamp at which the row existed.</returns>
    private async Task<ulong> InsertAndDeleteAsync()
    {
        await _server.WriteAsync("insert", "c", 1, [1]);
        var existedAt = await _server.NowAsync();
        await _server.DeleteAsync("c", "id == 1");
        return existedAt;
    }

    private async Task<QueryResults> QueryAtAsync(ulong timestamp, string name, string database = "default")
    {
        var request = new QueryRequest { DbName = database, CollectionName = name, Expr = "id > 0", TravelTimestamp = timestamp };
        return await _server.Milvus.QueryAsync(request, SubscriptionServer.Login(s_login));
    }
}
