using System.Text.Json;
using MiniMilvus.Contracts;
using MiniMilvus.Host.Tests.Subscriptions;
using static MiniMilvus.Host.Tests.Keys.KeyedCollection;

namespace MiniMilvus.Host.Tests.Keys;

/// <summary>S24: a document has the rows of the highest version that was written. Rows are written as "KEY:DOCUMENT:VERSION".</summary>
public sealed class DocumentVersionTests(SubscriptionServer server) : IClassFixture<SubscriptionServer>
{
    [Theory]
    [InlineData(1, true)]
    [InlineData(4, true)]
    [InlineData(4, false)]
    public async Task Every_order_and_repetition_of_the_events_leaves_the_highest_version(int shards, bool isLoaded)
    {
        var rows = await CreateAsync(new(server, $"orders_{shards}_{isLoaded}") { Shards = shards }, isLoaded);
        string[] events = ["1:3 2:3 3:3 4:3", "5:4 6:4", "1:5", "7:5 1:5", "2:4 2:3 8:2"];
        var random = new Random(shards);
        for (var document = 1; document <= 8; document++)
        {
            string[] delivered = [.. events, .. random.GetItems(events, 2)];
            random.Shuffle(delivered);
            foreach (var (index, delivery) in delivered.Index())
            {
                var text = string.Join(' ', delivery.Split(' ').Select(row => $"{document}{row.Replace(":", $":d{document}:")}"));
                AssertOk(await (index % 2 == 0 ? rows.InsertAsync(text) : rows.UpsertAsync(text)));
            }

            AssertOk(document == 4 ? await rows.AskAsync("collections/flush", new { }) : await rows.UpsertAsync("0:other:1"));
        }

        await rows.LoadAsync();
        var expected = Enumerable.Range(1, 8).Select(d => $"{d}1:d{d}:5 {d}7:d{d}:5");
        Assert.Equal(string.Join(' ', expected.Prepend("0:other:1")), await rows.RowsAsync());
    }

    [Fact]
    public async Task Reply_counts_skipped_and_removed_rows_and_a_repeat_gets_the_first_reply()
    {
        var rows = await CreateAsync(new(server, "counts"));
        AssertOk(await rows.UpsertAsync("1:a:2 2:a:2 3:a:2 4:b:5"));
        var request = new { data = rows.Parse("1:a:3 1:a:3 2:a:1 4:b:4 5:b:4") };

        Assert.Equal((3, 2), CountsOf(await rows.AskAsync("entities/upsert", request, key: "once")));
        Assert.Equal("1:a:3 4:b:5", await rows.RowsAsync());
        AssertOk(await rows.DeleteAsync("id >= 0"));
        AssertOk(await rows.UpsertAsync("1:a:1 2:a:1 3:a:1"));
        Assert.Equal((3, 2), CountsOf(await rows.AskAsync("entities/upsert", request, key: "once")));
        Assert.Equal("1:a:1 2:a:1 3:a:1", await rows.RowsAsync());
    }

    [Fact]
    public async Task Subscriber_gets_a_higher_version_as_one_change_and_nothing_of_a_lower_one()
    {
        var rows = await CreateAsync(new(server, "followed") { Shards = 1 });
        AssertOk(await rows.UpsertAsync("1:a:1 2:a:1"));
        using var stream = await server.FollowAsync(rows.Name);
        AssertOk(await rows.UpsertAsync("1:a:3"));
        AssertOk(await rows.UpsertAsync("2:a:2"));
        AssertOk(await DeleteAsync(rows, "a", 2));
        AssertOk(await DeleteAsync(rows, "a", 3));

        var events = await stream.UntilAsync(await server.NowAsync());
        Assert.Equal(["delete 2", "insert 1=3", "delete 1"], EventReader.Lines(events));
        Assert.Equal(events[0].Timestamp, events[1].Timestamp);
    }

    [Fact]
    public async Task Fork_keeps_the_rule_and_a_truncation_forgets_all_versions()
    {
        var rows = await CreateAsync(new(server, "origin"));
        AssertOk(await rows.UpsertAsync("1:a:5 2:a:5"));
        AssertOk(await DeleteAsync(rows, "b", 5));
        await server.ForkAsync(rows.Name, "forked");
        var fork = new KeyedCollection(server, "forked");
        Assert.Equal((1, 0), CountsOf(await fork.UpsertAsync("3:a:4")));
        Assert.Equal((0, 2), CountsOf(await fork.UpsertAsync("3:a:6")));

        AssertOk(await rows.AskAsync("collections/truncate", new { }));
        AssertOk(await rows.UpsertAsync("3:a:1 4:b:1"));
        Assert.Equal(("3:a:1 4:b:1", "3:a:6"), (await rows.RowsAsync(), await fork.RowsAsync()));
    }

    [Fact]
    public async Task Without_a_document_field_each_key_has_its_own_version()
    {
        var rows = await new KeyedCollection(server, "keys") { KeyType = "VarChar" }.CreateAsync();
        await rows.SetAsync(DocumentVersions.VersionProperty, "v");
        AssertOk(await rows.InsertAsync("x:a:5 y:a:1 z:a:1"));
        Assert.Equal((2, 0), CountsOf(await rows.UpsertAsync("x:b:4 y:b:3 y:c:2")));
        AssertOk(await rows.AskAsync("entities/delete", new { id = new[] { "x", "z", "new" }, version = 2 }));
        Assert.Equal((2, 0), CountsOf(await rows.InsertAsync("z:d:2 new:d:1")));
        Assert.Equal("x:a:5 y:b:3", await rows.RowsAsync());
    }

    [Fact]
    public async Task Document_belongs_to_its_partition_and_tenant()
    {
        var rows = await new KeyedCollection(server, "partitions").CreateAsync(loads: true, "p");
        await DeclareAsync(rows);
        AssertOk(await rows.UpsertAsync("1:a:5", "p"));
        AssertOk(await rows.UpsertAsync("2:a:1"));
        AssertRejected("name the partition", await DeleteAsync(rows, "a", 9));
        AssertOk(await rows.AskAsync("entities/delete", new { filter = "owner == 'a'", version = 9, partitionName = "_default" }));
        AssertOk(await rows.UpsertAsync("3:a:6", "p"));
        Assert.Equal("3:a:6", await rows.RowsAsync());

        var tenants = await new KeyedCollection(server, "tenants") { HasTenants = true }.CreateAsync();
        await tenants.AddFieldAsync("page", "Int64", defaultValue: 0);
        await tenants.SetAsync(DocumentVersions.VersionProperty, "v");
        await tenants.SetAsync(DocumentVersions.DocumentProperty, "page");
        AssertOk(await tenants.UpsertAsync("1:acme:1 2:globex:5"));
        AssertOk(await tenants.UpsertAsync("3:acme:2"));
        AssertRejected("key 2 belongs", await tenants.UpsertAsync("2:acme:9"));
        AssertRejected("owner == VALUE", await tenants.AskAsync("entities/delete", new { filter = "page == 0", version = 9 }));
        Assert.Equal("2:globex:5 3:acme:2", await tenants.RowsAsync());
        AssertOk(await tenants.AskAsync("entities/delete", new { filter = "page == 0 and owner == 'acme'", version = 9 }));
        AssertOk(await tenants.UpsertAsync("3:acme:7 4:globex:6"));
        Assert.Equal("4:globex:6", await tenants.RowsAsync());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Delete_with_a_version_keeps_late_writes_out_across_a_restart(bool isLoaded)
    {
        var rows = await CreateAsync(new(server, $"deleted_{isLoaded}"), isLoaded);
        AssertOk(await rows.UpsertAsync("1:a:3 2:a:3 3:b:8"));
        Assert.Equal(2, (await DeleteAsync(rows, "a', 'b', 'c", 5)).GetProperty("data").GetProperty("deleteCount").GetInt32());
        AssertOk(await DeleteAsync(rows, "a", 4));
        AssertOk(await rows.AskAsync("collections/flush", new { }));
        await server.RestartAsync();

        Assert.Equal((3, 0), CountsOf(await rows.UpsertAsync("1:a:5 4:c:4 5:b:7 6:d:1")));
        AssertOk(await rows.InsertAsync("4:c:6"));
        await rows.LoadAsync();
        Assert.Equal("3:b:8 4:c:6 6:d:1", await rows.RowsAsync());
    }

    [Fact]
    public async Task Plain_delete_forgets_the_version_of_rows_and_of_deletes()
    {
        var rows = await CreateAsync(new(server, "forgotten"));
        AssertOk(await DeleteAsync(rows, "a', 'b", 5));
        AssertOk(await rows.UpsertAsync("2:b:6 3:c:6"));
        AssertOk(await rows.DeleteAsync("owner == 'a'"));
        AssertOk(await rows.DeleteAsync("v == 6"));
        AssertOk(await rows.UpsertAsync("1:a:1 2:b:1 3:c:1"));
        Assert.Equal("1:a:1 2:b:1 3:c:1", await rows.RowsAsync());

        // A repeat forgets nothing.
        var plain = new { filter = "owner == 'a'" };
        AssertOk(await rows.AskAsync("entities/delete", plain, key: "plain"));
        AssertOk(await DeleteAsync(rows, "a", 7));
        AssertOk(await rows.AskAsync("entities/delete", plain, key: "plain"));
        Assert.Equal((1, 0), CountsOf(await rows.UpsertAsync("1:a:7")));
    }

    [Fact]
    public async Task Partial_upsert_neither_lowers_a_version_nor_removes_siblings()
    {
        var rows = await CreateAsync(new(server, "partial"));
        AssertOk(await rows.UpsertAsync("1:a:3 2:a:3 3:b:3"));
        Assert.Equal((1, 0), CountsOf(await rows.UpdateAsync("1:a:2 3:b:4")));
        AssertRejected("removes its other rows", await rows.UpdateAsync("1:a:4"));
        AssertRejected("removes its other rows", await rows.UpdateAsync("3:a:4"));
        object[] data = [new { id = 1, vector = new[] { 3, 4 } }];
        AssertOk(await rows.AskAsync("entities/upsert", new { data, partialUpdate = true }));
        Assert.Equal("1:a:3 2:a:3 3:b:4", await rows.RowsAsync());
        AssertOk(await rows.UpdateAsync("1:a:5 2:a:5"));
        Assert.Equal("1:a:5 2:a:5 3:b:4", await rows.RowsAsync());
    }

    [Fact]
    public async Task Declaring_changes_no_row_and_the_next_write_of_a_document_leaves_one_version()
    {
        var rows = await new KeyedCollection(server, "declared").CreateAsync();
        Assert.Null(await rows.ImportAsync("", "1:a:1 2:a:2 3:b:1 4:b:2"));
        await DeclareAsync(rows);
        Assert.Equal("1:a:1 2:a:2 3:b:1 4:b:2", await rows.RowsAsync());
        AssertOk(await rows.InsertAsync("5:a:2"));
        Assert.Equal("2:a:2 3:b:1 4:b:2 5:a:2", await rows.RowsAsync());

        AssertRejected("`minimilvus import`", await rows.AskAsync("jobs/import/create", new { files = new[] { new[] { "a.json" } } }));
        AssertRejected("without a replace filter", await rows.ReplaceAsync("a", "1:a:9"));
    }

    [Fact]
    public async Task Times_are_versions_in_any_zone()
    {
        var rows = await new KeyedCollection(server, "times").CreateAsync();
        AssertOk(await rows.InsertAsync("1:a:1"));
        await rows.AddFieldAsync("at", "Timestamptz", defaultValue: "2000-01-01T00:00:00Z");
        await rows.SetAsync(DocumentVersions.VersionProperty, "at");
        AssertOk(await WriteAsync(2, "2027-01-01T12:00:00+02:00"));
        AssertOk(await WriteAsync(3, "2027-01-01T09:59:59Z"));
        AssertOk(await rows.AskAsync("entities/delete", new { id = 1, version = "2027-01-01T11:00:00+02:00" }));
        AssertRejected("Timestamptz field 'at'", await rows.AskAsync("entities/delete", new { id = 1, version = "soon" }));
        Assert.Equal("1:a:2", await rows.RowsAsync());

        Task<JsonElement> WriteAsync(int v, string at) =>
            rows.AskAsync("entities/upsert", new { data = new[] { new { id = 1, owner = "a", v, at, vector = new[] { 1, 2 } } } });
    }

    [Theory]
    [InlineData(DocumentVersions.VersionProperty, "missing", "has no field")]
    [InlineData(DocumentVersions.VersionProperty, "owner", "expected an Int64 or Timestamptz field")]
    [InlineData(DocumentVersions.VersionProperty, "id", "a field of its own")]
    [InlineData(DocumentVersions.VersionProperty, "empty", "may be null")]
    [InlineData(DocumentVersions.VersionProperty, "v", "auto id")]
    [InlineData(DocumentVersions.DocumentProperty, "owner", "set or remove both")]
    public async Task Field_that_cannot_serve_is_rejected(string property, string field, string reason)
    {
        var rows = await new KeyedCollection(server, $"{property[11..]}_{field}") { IsAutoId = field == "v" }.CreateAsync(loads: false);
        await rows.AddFieldAsync("empty", "Int64", defaultValue: null);
        var properties = new Dictionary<string, string> { [property] = field };
        AssertRejected(reason, await rows.AskAsync("collections/alter_properties", new { properties }));
        AssertRejected("a version needs the property", await DeleteAsync(rows, "a", 1));
    }

    private static (int Skipped, int Deleted) CountsOf(JsonElement answer)
    {
        AssertOk(answer);
        var data = answer.GetProperty("data");
        return (data.GetProperty("skipCount").GetInt32(), data.GetProperty("deleteCount").GetInt32());
    }

    private static Task<JsonElement> DeleteAsync(KeyedCollection rows, string documents, long version) =>
        rows.AskAsync("entities/delete", new { filter = $"owner in ['{documents}']", version });

    private static async Task<KeyedCollection> CreateAsync(KeyedCollection rows, bool loads = true)
    {
        await DeclareAsync(await rows.CreateAsync(loads));
        return rows;
    }

    private static async Task DeclareAsync(KeyedCollection rows)
    {
        await rows.SetAsync(DocumentVersions.VersionProperty, "v");
        await rows.SetAsync(DocumentVersions.DocumentProperty, "owner");
    }
}
