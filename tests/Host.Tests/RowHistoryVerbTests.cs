using System.Text.Json;
using System.Text.RegularExpressions;
using MiniMilvus.Core.Errors;
using MiniMilvus.Host.Cli;
using MiniMilvus.Maintenance.Commands;

namespace MiniMilvus.Host.Tests;

public sealed class RowHistoryVerbTests(RestServer server) : IClassFixture<RestServer>
{
    private const string Default = "partition \"_default\"";

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Each_key_is_found_in_its_shard_under_a_new_name_and_an_alias()
    {
        await server.PostAsync("collections/create", "sharded", "'dimension': 2, 'params': {'shardsNum': 4}");
        long[] keys = [long.MinValue, -5, 0, 1, 2, 3, 4, 5, 6, long.MaxValue];
        await WriteAsync("insert", "sharded", keys);
        await WriteAsync("upsert", "sharded", keys);
        await server.PostAsync("collections/rename", "sharded", "'newCollectionName': 'renamed'");
        await server.PostAsync("aliases/create", "renamed", "'aliasName': 'nickname'");

        foreach (var key in keys)
        {
            Assert.Equal(
                [
                    $"inserted into {Default}; stored in growing segment N",
                    $"replaced in {Default}; stored in growing segment N",
                    $"now: in growing segment N of {Default}",
                ],
                await ChangesAsync("nickname", $"{key}"));
        }

        Assert.Equal(["no retained change has this key", "now: no row"], await ChangesAsync("renamed", "77"));
        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => RunAsync("renamed", "seven"));
        Assert.Equal("--key: expected a 64-bit integer for field 'id', found 'seven'", error.Message);
    }

    [Fact]
    public async Task String_key_in_another_database_is_matched_exactly_and_printed_escaped()
    {
        const string Key = "@a \"b\"\n\u001b[0m\u202e😀";
        await server.GetAsync("databases/create", """{"dbName": "other"}""");
        await server.PostAsync("collections/create", "texts",
            "'dbName': 'other', 'dimension': 2, 'idType': 'VarChar', 'params': {'max_length': 99, 'shardsNum': 3}");
        string[] keys = [Key, $"{Key} "];
        var data = keys.Select(id => new { id, vector = new[] { id.Length, 1 } });
        await server.GetAsync("entities/insert", JsonSerializer.Serialize(new { dbName = "other", collectionName = "texts", data }));

        var lines = await RunAsync("texts", Key, "other");
        Assert.StartsWith("""key "@a \"b\"\u000a\u001b[0m\u202e😀" of collection "texts" in database "other",""", lines[0]);
        Assert.Equal(5, lines.Length);
        Assert.StartsWith("now: in growing segment", lines[^1]);
    }

    [Fact]
    public async Task Deletes_drops_and_truncations_are_told_apart()
    {
        await server.PostAsync("collections/create", "parts", "'dimension': 2");
        await server.PostAsync("partitions/create", "parts", "'partitionName': 'p'");
        await WriteAsync("insert", "parts", 1);
        await WriteAsync("insert", "parts", 1);
        await server.PostAsync("entities/delete", "parts", "'filter': 'id < 5', 'consistencyLevel': 'Strong'");
        await server.PostAsync("entities/delete", "parts", "'filter': 'id in [1]'");
        await server.PostAsync("entities/insert", "parts", "'partitionName': 'p', 'data': [{'id': 1, 'vector': [1, 1]}]");
        await server.PostAsync("partitions/release", "parts", "'partitionNames': ['p']");
        await server.PostAsync("partitions/drop", "parts", "'partitionName': 'p'");
        await WriteAsync("insert", "parts", 1);
        await server.PostAsync("collections/truncate", "parts");

        Assert.Equal(
            [
                $"inserted into {Default}",
                $"replaced in {Default}",
                "deleted by filter from the collection",
                "delete found no row in the collection",
                "inserted into partition \"p\"",
                "dropped with partition \"p\"",
                $"inserted into {Default}",
                $"removed from {Default} by a truncation of the collection",
                "now: no row",
            ],
            (await ChangesAsync("parts", "1")).Select(line => line.Split(';')[0]));
    }

    [Fact]
    public async Task Fork_has_the_changes_up_to_its_time_and_its_own()
    {
        await server.PostAsync("collections/create", "source", "'dimension': 2, 'properties': {'minimilvus.retention.seconds': 3600}");
        await WriteAsync("insert", "source", 1);
        var deleted = await server.Grpc.DeleteAsync(new() { CollectionName = "source", Expr = "id in [1]" });
        await WriteAsync("insert", "source", 1);
        Assert.Equal(0, await CommandLine.RunAsync(
            ["fork", "source", "--at", $"{deleted.Timestamp - 1}", "--to", "fork", "--address", server.Server.GrpcAddress]));
        await WriteAsync("upsert", "fork", 1);

        Assert.Contains("the collection is a fork", (await RunAsync("fork", "1"))[2]);
        Assert.Equal(
            [
                $"inserted or replaced in {Default}; stored in sealed segment N",
                $"replaced in {Default}; stored in growing segment N",
                $"now: in growing segment N of {Default}",
            ],
            await ChangesAsync("fork", "1"));
    }

    [Fact]
    public async Task Imported_row_is_listed_once_with_its_sealed_segment()
    {
        await server.PostAsync("collections/create", "imported", "'dimension': 2");
        Directory.CreateDirectory(Path.Combine(server.Folder, "import"));
        await File.WriteAllTextAsync(Path.Combine(server.Folder, "import", "rows.jsonl"), """{"id": 1, "vector": [1, 1]}""");
        var job = await server.PostAsync("jobs/import/create", "imported", "'files': [['rows.jsonl']]");
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        while ((await server.GetAsync("jobs/import/describe", job.GetRawText())).GetProperty("state").GetString() != "Completed")
        {
            await Task.Delay(20, limit.Token);
        }

        Assert.Equal(
            [$"imported into {Default}, visible from T; stored in sealed segment N", $"now: in sealed segment N of {Default}"],
            await ChangesAsync("imported", "1"));
    }

    [Theory]
    [InlineData("@home", "--key", "@home")]
    [InlineData("-5", "--key", "-5")]
    [InlineData("--help", "--key=--help")]
    [InlineData("a=b:c", "--key=a=b:c")]
    [InlineData("\"log\"", "--key", "\"log\"")]
    [InlineData("log", "--key", "log")]
    [InlineData("", "--key", "")]
    public void Key_is_taken_literally(string expected, params string[] arguments)
    {
        var parsed = CommandLine.ParseForHelp(["inspect", "log", "--collection", "c", .. arguments]);
        Assert.Empty(parsed.Errors);
        Assert.Equal(expected, parsed.GetValue<string>("--key"));
    }

    [Fact]
    public async Task Incomplete_or_conflicting_arguments_exit_with_2()
    {
        await server.PostAsync("collections/create", "plain", "'dimension': 2");
        string[] invalid = ["--key 1", "--collection plain", "--collection plain --key 1 --entries", "--collection missing --key 1"];
        foreach (var arguments in invalid)
        {
            var code = await CommandLine.RunAsync(["inspect", "log", "--data", server.Folder, .. arguments.Split(' ')]);
            Assert.Equal((arguments, 2), (arguments, code));
        }
    }

    private async Task WriteAsync(string verb, string collection, params long[] keys) => await server.PostAsync(
        $"entities/{verb}", collection, $"'data': [{string.Join(',', keys.Select(key => $"{{'id': {key}, 'vector': [1, 1]}}"))}]");

    /// <summary>The lines below the heading, without times, positions and segment ids.</summary>
    private async Task<IEnumerable<string>> ChangesAsync(string collection, string key) => (await RunAsync(collection, key))[3..]
        .Select(line => Regex.Replace(line, @"^  (\S+  tick \d+  \S+ +)?|, written at \S+$", ""))
        .Select(line => Regex.Replace(Regex.Replace(line, @"segment \d+", "segment N"), @"\d{4}-[^;]+Z", "T"));

    private async Task<string[]> RunAsync(string collection, string key, string database = "default")
    {
        using var output = new StringWriter();
        var request = new RowHistoryRequest(database, collection, key);
        Assert.Equal(0, await RowHistoryVerb.RunAsync(new(TestHost.In(server.Folder), output), request, default));
        return output.ToString().Split(Environment.NewLine, StringSplitOptions.RemoveEmptyEntries);
    }
}
