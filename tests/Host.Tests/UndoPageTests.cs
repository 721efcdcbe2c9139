using System.Text;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Host.Cli;

namespace MiniMilvus.Host.Tests;

/// <summary>Runs the commands of docs/operating/undo.md, with a mistake between the preparation and the repair.</summary>
public sealed class UndoPageTests : IAsyncLifetime
{
    private readonly RestServer _server = new();

    public Task InitializeAsync() => _server.InitializeAsync();

    public Task DisposeAsync() => _server.DisposeAsync();

    [Theory]
    [InlineData("entities/delete", """ "filter": "id > 0" """)]
    [InlineData("entities/upsert", """ "data": [{"id": 9, "vector": [9, 0]}] """)]
    [InlineData("jobs/import/create", """ "files": [["wrong.json"]] """)]
    [InlineData("collections/alter_properties", """ "properties": {"collection.ttl.seconds": 1} """)]
    [InlineData("partitions/drop", """ "partitionName": "old" """)]
    [InlineData("collections/truncate", """ "dbName": "default" """)]
    [Trait("Speed", "Slow")]
    public async Task Page_leads_from_a_mistake_to_the_repaired_collection(string route, string members)
    {
        const string Original = """[{"id":1},{"id":2}]""";
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        var ct = limit.Token;
        var blocks = (await File.ReadAllTextAsync(Repository.PathOf("docs/operating/undo.md"), ct)).Split("```sh").Skip(1)
            .Select(text => text.Split("```")[0]).ToList();
        await File.WriteAllTextAsync(Path.Combine(_server.Folder, "import", "wrong.json"), """[{"id": 9, "vector": [9, 0]}]""", ct);
        await RunAsync($$"""
            post collections/create '{"collectionName": "books", "dimension": 2}'
            post partitions/create '{"collectionName": "books", "partitionName": "old"}'
            post aliases/create '{"collectionName": "books", "aliasName": "library"}'
            post roles/create '{"roleName": "reader"}'
            post roles/grant_privilege_v2 '{"roleName": "reader", "privilege": "Query", "dbName": "default", "collectionName": "books"}'
            post subscriptions/subscribe '{"collectionName": "library", "subscriptionName": "cache"}'
            post entities/insert '{"collectionName": "books", "data": [{"id": 1, "vector": [1, 0]}]}'
            post entities/insert '{"collectionName": "books", "partitionName": "old", "data": [{"id": 2, "vector": [2, 0]}]}'
            {{blocks[0]}}
            """, ct);
        Assert.Equal(Original, await IdsAsync("books"));
        var before = $"{(await _server.Grpc.AllocTimestampAsync(new AllocTimestampRequest(), cancellationToken: ct)).Timestamp}";

        await _server.GetAsync(route, $$"""{"collectionName": "books", {{members}} }""");
        while (await IdsAsync("books") == Original)
        {
            await Task.Delay(20, ct);
        }

        await _server.GetAsync("entities/insert", """{"collectionName": "books", "data": [{"id": 3, "vector": [3, 0]}]}""");
        var backup = Path.Combine(_server.Folder, "backup");
        Assert.Equal(0, await CommandLine.RunAsync(["backup", "books", "--at", before, "--to", backup, "--data", _server.Folder]));
        await RunAsync(new StringBuilder().AppendJoin('\n', blocks.Skip(1)).Replace("'$BEFORE'", before).Replace("$BEFORE", before)
            .Replace("127.0.0.1:19530", _server.Server.GrpcAddress).ToString(), ct);

        Assert.Equal("""[{"id":1},{"id":2},{"id":3}]""", await IdsAsync("books"));
        Assert.Equal(await IdsAsync("books"), await IdsAsync("library"));
        var grant = Assert.Single((await _server.GetAsync("roles/describe", """{"roleName": "reader"}""")).EnumerateArray());
        Assert.Equal("books", grant.GetProperty("objectName").GetString());

        // A backup reaches the same history as a fork.
        Assert.Equal(0, await CommandLine.RunAsync(["restore", "--from", backup, "--to", _server.Server.GrpcAddress, "--collection", "b"]));
        Assert.Equal(Original, await IdsAsync("b"));
        Assert.DoesNotContain(
            "ttl", await _server.TextAsync("collections/describe", """{"collectionName": "b"}"""), StringComparison.Ordinal);
    }

    private async Task RunAsync(string script, CancellationToken ct)
    {
        var lines = script.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        foreach (var (line, next) in lines.Zip([.. lines.Skip(1), ""]).Where(pair => !pair.First.StartsWith('#')))
        {
            var expected = next.StartsWith('#') ? next[2..] : "";
            switch (line.Split(' ', 3))
            {
                case ["post", "subscriptions/subscribe", var body]:
                    await SubscribeAsync(body.Trim('\''), expected, ct);
                    break;
                case ["post", var route, var body]:
                    Assert.Contains(expected, await _server.TextAsync(route, body.Trim('\'')), StringComparison.Ordinal);
                    break;
                default:
                    Assert.StartsWith("minimilvus ", line, StringComparison.Ordinal);
                    Assert.Equal(0, await CommandLine.RunAsync(line.Split(' ')[1..], ct));
                    break;
            }
        }
    }

    private async Task SubscribeAsync(string body, string expected, CancellationToken ct)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, "/v2/vectordb/subscriptions/subscribe");
        request.Content = new StringContent(body);
        using var response = await _server.Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, ct);
        using var events = new StreamReader(await response.Content.ReadAsStreamAsync(ct));
        string line;
        do
        {
            line = await events.ReadLineAsync(ct) ?? "the stream ended";
            Assert.True(line.Contains("\"token\":", StringComparison.Ordinal), line);
        }
        while (!line.Contains(expected, StringComparison.Ordinal));
    }

    private Task<string> IdsAsync(string name) => _server.TextAsync(
        "entities/query", $$"""{"collectionName": "{{name}}", "filter": "id > 0", "outputFields": ["id"], "consistencyLevel": "Strong"}""");
}
