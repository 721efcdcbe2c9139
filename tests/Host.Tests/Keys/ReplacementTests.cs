using System.Text.Json;
using MiniMilvus.Host.Tests.Subscriptions;
using static MiniMilvus.Host.Tests.Keys.KeyedCollection;

namespace MiniMilvus.Host.Tests.Keys;

/// <summary>S19: an upsert with a replace filter.</summary>
public sealed class ReplacementTests(SubscriptionServer server) : IClassFixture<SubscriptionServer>
{
    [Fact]
    public async Task Replacement_is_one_change_that_stays_within_its_partition_and_document()
    {
        var rows = await new KeyedCollection(server, "documents") { Shards = 1 }.CreateAsync(loads: true, "p");
        AssertOk(await rows.InsertAsync("1:faq:1 2:faq:1 3:faq:1 4:intro:1", "p"));
        AssertOk(await rows.InsertAsync("3:faq:1 9:faq:1", "_default"));
        using var stream = await server.FollowAsync(rows.Name);
        Assert.Equal(2, DeletedBy(await rows.ReplaceAsync("faq", "1:faq:2 5:faq:2", "p")));
        Assert.Equal(("1:faq:2 4:intro:1 5:faq:2", "3:faq:1 9:faq:1"), (await rows.RowsAsync("p"), await rows.RowsAsync("_default")));
        var events = await stream.UntilAsync(await server.NowAsync());
        Assert.Equal(["delete p 2", "delete p 3", "upsert p 1=2", "upsert p 5=2"], EventReader.Lines(events));
        Assert.Single(events.DistinctBy(change => change.Timestamp));
    }

    [Fact]
    public async Task Version_without_rows_removes_the_document_even_if_it_was_imported()
    {
        var rows = await new KeyedCollection(server, "emptied") { KeyType = "VarChar", Shards = 3 }.CreateAsync();
        Assert.Null(await rows.ImportAsync("", "a:faq:1 b:faq:1 c:faq:1 d:faq\"x:1"));
        Assert.Equal(3, DeletedBy(await rows.ReplaceAsync("faq", "")));
        Assert.Equal(0, DeletedBy(await rows.ReplaceAsync("faq", "")));
        Assert.Equal("d:faq\"x:1", await rows.RowsAsync());
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(3, false)]
    [InlineData(3, true)]
    [Trait("Speed", "Slow")]
    public async Task Concurrent_replacements_leave_one_version_even_if_their_filters_differ(int shards, bool isAutoId)
    {
        var rows = await new KeyedCollection(server, $"racing_{shards}_{isAutoId}") { Shards = shards, IsAutoId = isAutoId }.CreateAsync();
        for (var round = 0; round < 10; round++)
        {
            // Different footprints keep the requests from queueing in the proxy.
            var answers = await Task.WhenAll(Enumerable.Range(1, 4).Select(v => rows.AskAsync("entities/upsert", new
            {
                data = Enumerable.Range((round * 100) + (v * 10), v).Select(id => new { id, owner = "faq", v, vector = new[] { v, id } }),
                replaceFilter = $"owner in ['faq', 'other{v}']",
            }, key: v % 2 == 0 ? $"{rows.Name}/{round}/{v}" : null)));
            Assert.All(answers, AssertOk);
            var versions = (await rows.RowsAsync()).Split(' ').Select(row => row.Split(':')[2]).ToList();
            Assert.All(versions, version => Assert.Equal($"{versions.Count}", version));
        }
    }

    [Theory]
    [InlineData("1:faq:2", false)]
    [InlineData("1:faq:2", true)]
    [InlineData("", false)]
    public async Task Repeat_with_an_idempotency_key_returns_the_first_result_and_spares_a_later_version(string version, bool isAutoId)
    {
        var rows = await new KeyedCollection(server, $"repeated_{version.Length}_{isAutoId}") { IsAutoId = isAutoId }.CreateAsync();
        AssertOk(await rows.UpsertAsync("2:faq:1 3:faq:1 4:faq:1"));
        var first = await rows.ReplaceAsync("faq", version, key: rows.Name);
        Assert.Equal(3, DeletedBy(first));
        AssertOk(await rows.ReplaceAsync("faq", "5:faq:3 6:faq:3"));
        var later = await rows.RowsAsync();
        Assert.Equal(first.GetRawText(), (await rows.ReplaceAsync("faq", version, key: rows.Name)).GetRawText());
        AssertRejected("idempotency key", await rows.ReplaceAsync("other", version, key: rows.Name));
        Assert.Equal(later, await rows.RowsAsync());
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Replacement_is_rejected_while_an_import_job_writes_to_its_partition()
    {
        await server.CreateAsync("importing");
        var rows = new KeyedCollection(server, "importing");
        var request = new { data = new[] { new { id = 1, v = 2, vector = new[] { 1, 2 } } }, replaceFilter = "v > 0" };
        await server.ImportAsync(rows.Name, 1, [1, 2, 3], meanwhile: async () =>
        {
            var rejection = await rows.AskAsync("entities/upsert", request);
            Assert.Equal(8, rejection.GetProperty("code").GetInt32());
            Assert.Contains("import job", rejection.GetRawText(), StringComparison.Ordinal);
        });
        Assert.Equal(2, DeletedBy(await rows.AskAsync("entities/upsert", request)));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Replacement_of_more_keys_than_a_page_or_a_history_holds_leaves_one_version()
    {
        await using var small = new SubscriptionServer { Configure = o => o with { StreamingNode = new() { RecentKeysMax = 9 } } };
        await small.InitializeAsync();
        var rows = await new KeyedCollection(small, "large") { KeyType = "VarChar", HasTenants = true, Shards = 4 }.CreateAsync();
        AssertOk(await rows.InsertAsync(Version(1)));
        Assert.Equal(2500, DeletedBy(await rows.ReplaceAsync("wiki", Version(2))));
        Assert.Equal(2500, await rows.CountAsync());

        static string Version(int v) => string.Join(' ', Enumerable.Range(0, 2500).Select(row => $"{v}/{row}:wiki:{v}"));
    }

    [Fact]
    public async Task Request_that_cannot_be_applied_whole_changes_nothing()
    {
        var rows = await new KeyedCollection(server, "invalid").CreateAsync();
        AssertOk(await rows.InsertAsync("1:faq:1"));
        var data = new[] { new { id = 2, owner = "faq", v = 2, vector = new List<int> { 1, 2 } } };
        AssertRejected("found an empty one", await rows.AskAsync("entities/upsert", new { data, replaceFilter = "" }));
        AssertRejected("found an empty one", await rows.AskAsync("entities/upsert", new { data, replaceFilter = " " }));
        AssertRejected("'filter'", await rows.AskAsync("entities/upsert", new { data, filter = "v == 1" }));
        AssertRejected("'exprParams'", await rows.AskAsync("entities/upsert", new { data, exprParams = new { v = 1 } }));
        AssertRejected("missing", await rows.AskAsync("entities/upsert", new { data, replaceFilter = "v == {missing}" }));
        AssertRejected("partial", await rows.AskAsync("entities/upsert", new { data, replaceFilter = "v == 1", partialUpdate = true }));
        Assert.NotEqual(0, (await rows.AskAsync("entities/upsert", new { replaceFilter = "v == 1" })).GetProperty("code").GetInt32());
        Assert.NotEqual(0, (await rows.AskAsync("entities/insert", new { data, replaceFilter = "v == 1" })).GetProperty("code").GetInt32());
        AssertOk(await rows.AskAsync("collections/release", new { }));
        Assert.Equal(101, (await rows.ReplaceAsync("faq", "2:faq:2")).GetProperty("code").GetInt32());
        await rows.LoadAsync();
        Assert.Equal("1:faq:1", await rows.RowsAsync());
    }

    [Theory]
    [InlineData("Upsert", "Delete")]
    [InlineData("Delete", "Upsert")]
    [Trait("Speed", "Slow")]
    public async Task Replacement_needs_the_privileges_of_an_upsert_and_of_a_delete(string granted, string missing)
    {
        var secured = new SubscriptionServer { Configure = options => options with { Security = SecuredServer.Login } };
        await secured.InitializeAsync();
        try
        {
            var rows = await new KeyedCollection(secured, "secured").CreateAsync();
            await secured.PostAsync("users/create", new { userName = "worker", password = "secret-1" });
            await secured.PostAsync("roles/create", new { roleName = "writer" });
            await secured.PostAsync("users/grant_role", new { userName = "worker", roleName = "writer" });
            await GrantAsync(granted);
            var denial = await rows.ReplaceAsync("faq", "1:faq:1", login: "worker:secret-1");
            Assert.Contains($"expected the privilege {missing}", denial.GetRawText(), StringComparison.Ordinal);
            await GrantAsync(missing);
            AssertOk(await rows.ReplaceAsync("faq", "1:faq:1", login: "worker:secret-1"));
        }
        finally
        {
            await secured.DisposeAsync();
        }

        Task GrantAsync(string privilege) =>
            secured.PostAsync("roles/grant_privilege_v2", new { roleName = "writer", privilege, collectionName = "secured" });
    }

    private static int DeletedBy(JsonElement answer)
    {
        AssertOk(answer);
        return answer.GetProperty("data").GetProperty("deleteCount").GetInt32();
    }
}
