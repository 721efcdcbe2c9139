using System.Globalization;
using System.Text.Json;

namespace MiniMilvus.Host.Tests;

/// <summary>The snapshot routes, with the paths and member names of Milvus.</summary>
public sealed class RestSnapshotTests(RestServer server) : IClassFixture<RestServer>
{
    private const string Monday = """{"collectionName": "books", "snapshotName": "monday", "description": "first"}""";
    private const string Books = """{"collectionName": "books"}""";

    [Fact]
    public async Task Snapshot_is_described_restored_into_another_database_pinned_and_dropped()
    {
        await server.GetAsync("databases/create", """{"dbName": "forks"}""");
        await server.GetAsync("collections/create", """{"collectionName": "books", "dimension": 2}""");
        await server.GetAsync("entities/insert", """{"collectionName": "books", "data": [{"id": 1, "vector": [1, 0]}]}""");
        await server.GetAsync("snapshots/create", Monday);
        await server.GetAsync("entities/insert", """{"collectionName": "books", "data": [{"id": 2, "vector": [0, 1]}]}""");

        Assert.Equal("""["monday"]""", await server.TextAsync("snapshots/list", Books));
        var snapshot = await server.GetAsync("snapshots/describe", Monday);
        Assert.Equal(["monday", "first", "books"], Texts(snapshot, "snapshotName", "description", "collectionName"));
        Assert.Equal("""["_default"]""", snapshot.GetProperty("partitionNames").GetRawText());
        Assert.True(long.Parse(Texts(snapshot, "createTs")[0], CultureInfo.InvariantCulture) > 0);

        var started = await server.TextAsync("snapshots/restore", """
            {"snapshotName": "monday", "sourceCollectionName": "books", "targetDbName": "forks", "targetCollectionName": "fork"}
            """);
        var job = await server.GetAsync("jobs/snapshot/describe", started);
        Assert.Equal(
            ["monday", "forks", "fork", "RestoreSnapshotCompleted"], Texts(job, "snapshotName", "dbName", "collectionName", "state"));
        Assert.Equal($$"""{"records":[{{job.GetRawText()}}]}""", await server.TextAsync("jobs/snapshot/list", """{"dbName": "forks"}"""));
        Assert.Equal(
            """{"rowCount":1}""", await server.TextAsync("collections/get_stats", """{"dbName": "forks", "collectionName": "fork"}"""));

        var pin = await server.TextAsync("snapshots/pin", """{"collectionName": "books", "snapshotName": "monday", "ttlSeconds": 3600}""");
        Assert.Equal(2601, (await server.AskAsync("snapshots/drop", Monday)).GetProperty("code").GetInt32());
        await server.GetAsync("snapshots/unpin", pin);
        await server.GetAsync("snapshots/drop", Monday);
        Assert.Equal("[]", await server.TextAsync("snapshots/list", Books));
    }

    [Theory]
    [InlineData("snapshots/create", """{"collectionName": "books"}""", "expected snapshotName")]
    [InlineData("snapshots/restore", """{"snapshotName": "s", "sourceCollectionName": "books"}""", "expected targetCollectionName")]
    [InlineData("snapshots/unpin", """{"pinId": "first"}""", "pinId: expected an integer")]
    [InlineData("jobs/snapshot/describe", "{}", "expected jobId")]
    public async Task Invalid_request_names_the_member(string route, string body, string expected) =>
        Assert.Contains(expected, Texts(await server.AskAsync(route, body), "message")[0], StringComparison.Ordinal);

    private static string[] Texts(JsonElement json, params string[] names) => [.. names.Select(n => json.GetProperty(n).GetString()!)];
}
