using System.Text.Json;

namespace MiniMilvus.Host.Tests;

/// <summary>S14: every kind of write returns its first result, whatever has happened since.</summary>
public sealed class KeyedRetryTests(RestServer server) : IClassFixture<RestServer>
{
    private const string Row = """
        "vector": [1, 2], "page": "seven", "score": 0.123456789012, "size": "12", "doc": {"a": 1, "b": [{"c": 2, "d": "é"}]}
        """;

    private const string Reordered = """
        "doc": {"b":[{"d":"\u00e9","c":2}],"a":1.0}, "size": "12", "score": 0.123456789012, "page": "seven", "vector": [1.0, 2]
        """;

    /// <summary>Each has the text "12", which becomes "13" in a different request.</summary>
    private static readonly (string Route, string Members)[] s_writes =
    [
        ("entities/insert", $$""" "data": [{ {{Row}} }, { {{Row}} }, { {{Row}} }] """),
        ("entities/delete", """ "filter": "size == '12' and page == {p}", "exprParams": {"p": "seven"} """),
        ("entities/upsert", $$""" "data": [{"id": -1, {{Row}} }, {"id": -2, {{Row}} }] """),
        ("entities/upsert", $$""" "partialUpdate": true, "data": [{"id": -3, {{Row}} }] """),
        ("entities/delete", """ "id": [-12, -5] """),
        ("jobs/import/create", """ "files": [["missing12.json"]] """),
    ];

    private string _database = "";

    [Theory]
    [InlineData("nothing")]
    [InlineData("fields_added")]
    [InlineData("renamed")]
    [InlineData("name_reused")]
    [InlineData("alias_moved")]
    [InlineData("alias_dropped")]
    [InlineData("partition_dropped")]
    [InlineData("writing_denied")]
    [Trait("Speed", "Slow")]
    public async Task Retry_returns_the_first_result_and_a_key_serves_one_request_per_collection(string change)
    {
        await server.GetAsync("databases/create", $$"""{"dbName": "{{_database = change}}"}""");
        await CreateAsync("c");
        await DoAsync("aliases/create", new { collectionName = "c", aliasName = "a" });
        var name = change.StartsWith("alias", StringComparison.Ordinal) ? "a" : "c";
        var first = await WriteAllAsync(name, members => members);
        Assert.All(first, answer => Assert.StartsWith("""{"code":0""", answer, StringComparison.Ordinal));
        Assert.Contains("\"deleteCount\":3", first[1], StringComparison.Ordinal);

        await ChangeAsync(change);
        Assert.Equal(first, await WriteAllAsync(name, members => members));
        Assert.Equal(first, await WriteAllAsync(
            name, members => members.Replace(Row, Reordered, StringComparison.Ordinal).Replace(" == ", "==", StringComparison.Ordinal)));
        var hasNewOwner = change is "name_reused" or "alias_moved"; // The keys are unused there.
        Assert.All(await WriteAllAsync(name, members => members.Replace("12", "13", StringComparison.Ordinal)),
            answer => Assert.Equal(hasNewOwner, answer.StartsWith("""{"code":0""", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("inserted")]
    [InlineData("imported")]
    [InlineData("released")]
    public async Task Partial_upsert_does_not_hide_a_row_of_another_partition(string state)
    {
        const string collectionName = "c";
        await server.GetAsync("databases/create", $$"""{"dbName": "{{_database = state}}"}""");
        await CreateAsync(collectionName, autoID: false);
        await DoAsync("partitions/create", new { collectionName, partitionName = "other" });
        var data = JsonElement.Parse("""[{"id": 1, "vector": [1, 0], "year": 1999}]""");
        if (state == "imported")
        {
            await File.WriteAllTextAsync(Path.Combine(server.Folder, "import", "row.json"), data.GetRawText());
            var job = await DoAsync(
                "jobs/import/create", new { collectionName, partitionName = "p", files = new List<string> { "row.json" } });
            await Subscriptions.SubscriptionServer.UntilAsync(
                async () => (await DoAsync("jobs/import/describe", job)).GetProperty("state").GetString() == "Completed");
        }
        else
        {
            await DoAsync("entities/insert", new { collectionName, partitionName = "p", data });
        }

        var home = new { collectionName, partitionNames = new List<string> { "p" } };
        if (state == "released")
        {
            await DoAsync("collections/flush", new { collectionName });
            await DoAsync("partitions/release", home);
        }

        Assert.Contains("key 1 has a row in another partition", await UpdateAsync("", 1), StringComparison.Ordinal);
        Assert.Contains("key 1 has a row in another partition", await UpdateAsync("other", 1), StringComparison.Ordinal);
        Assert.Null(await UpdateAsync("p", 1));
        Assert.Null(await UpdateAsync("", 2));
        await DoAsync("partitions/load", home);
        var rows = await DoAsync("entities/query", new { collectionName, filter = "year == 1999 and seen == true" });
        Assert.Equal(1, Assert.Single(rows.EnumerateArray()).GetProperty("id").GetInt32());

        // The key is now in two partitions, so a request must choose.
        await DoAsync("entities/insert", new { collectionName, partitionName = "_default", data });
        Assert.NotNull(await UpdateAsync("", 1));
        Assert.Null(await UpdateAsync("_default", 1));

        async Task<string?> UpdateAsync(string partition, int id) => (await server.AskAsync("entities/upsert", $$"""
            {"collectionName": "c", "partitionName": "{{partition}}", "partialUpdate": true,
             "data": [{"id": {{id}}, "vector": [0, 1], "seen": true}]}
            """, ("DB-Name", _database))).TryGetProperty("message", out var message) ? message.GetString() : null;
    }

    [Fact]
    public async Task Partial_upsert_that_changes_the_partition_key_keeps_one_row()
    {
        await server.GetAsync("collections/create", """
            {"collectionName": "tenants", "indexParams": [{"fieldName": "v", "metricType": "L2"}], "schema": {"fields": [
                {"fieldName": "id", "dataType": "Int64", "isPrimary": true}, {"fieldName": "year", "dataType": "Int64", "nullable": true},
                {"fieldName": "tenant", "dataType": "Int64", "isPartitionKey": true},
                {"fieldName": "v", "dataType": "FloatVector", "elementTypeParams": {"dim": 2}}]},
             "properties": {"minimilvus.partitionkey.mutable": true}}
            """);
        await server.GetAsync(
            "entities/insert", """{"collectionName": "tenants", "data": [{"id": 1, "tenant": 1, "year": 1999, "v": [1, 0]}]}""");
        await server.GetAsync(
            "entities/upsert", """{"collectionName": "tenants", "partialUpdate": true, "data": [{"id": 1, "tenant": 2, "v": [0, 1]}]}""");
        var rows = await DoAsync("entities/query", new { collectionName = "tenants", filter = "year > 0", consistencyLevel = "Strong" });
        Assert.Equal(2, Assert.Single(rows.EnumerateArray()).GetProperty("tenant").GetInt32());
    }

    private async Task ChangeAsync(string change)
    {
        const string collectionName = "c";
        switch (change)
        {
            case "fields_added":
                foreach (var (fieldName, dataType) in new[] { ("score", "Float"), ("size", "Int64"), ("doc", "JSON"), ("page", "Bool") })
                {
                    var before = await WriteAllAsync(collectionName, members => members);
                    await DoAsync("collections/fields/add", new { collectionName, schema = new { fieldName, dataType, nullable = true } });
                    Assert.Equal(before, await WriteAllAsync(collectionName, members => members));
                }

                break;
            case "renamed" or "name_reused":
                await DoAsync("collections/rename", new { collectionName, newCollectionName = "d" });
                await DoAsync("collections/rename", new { collectionName = "d", newCollectionName = "e" });
                await (change == "name_reused" ? CreateAsync(collectionName) : Task.CompletedTask);
                break;
            case "alias_moved":
                await CreateAsync("d");
                await DoAsync("aliases/alter", new { collectionName = "d", aliasName = "a" });
                break;
            case "alias_dropped":
                await DoAsync("aliases/drop", new { aliasName = "a" });
                break;
            case "partition_dropped":
                await DoAsync("collections/release", new { collectionName });
                await DoAsync("partitions/drop", new { collectionName, partitionName = "p" });
                break;
            case "writing_denied":
                var properties = new Dictionary<string, string> { ["database.force.deny.writing"] = "true" };
                await DoAsync("databases/alter", new { dbName = _database, properties });
                break;
        }
    }

    private async Task<List<string>> WriteAllAsync(string name, Func<string, string> spell)
    {
        List<string> answers = [];
        foreach (var (route, members) in s_writes)
        {
            var answer = await server.AskAsync(route, $$"""{"collectionName": "{{name}}", "partitionName": "p", {{spell(members)}} }""",
                ("DB-Name", _database), ("Idempotency-Key", $"k{answers.Count}"), ("Request-Timeout", "120"));
            answers.Add(answer.GetRawText());
        }

        return answers;
    }

    private async Task CreateAsync(string collectionName, bool autoID = true)
    {
        var @params = new { shardsNum = 2, consistencyLevel = "Strong" };
        await DoAsync("collections/create", new { collectionName, dimension = 2, autoID, @params });
        await DoAsync("partitions/create", new { collectionName, partitionName = "p" });
    }

    private Task<JsonElement> DoAsync(string route, object body) =>
        server.GetAsync(route, JsonSerializer.Serialize(body), ("DB-Name", _database), ("Request-Timeout", "120"));
}
