using System.Text.Json.Nodes;

namespace MiniMilvus.EndToEnd;

/// <summary>Runs the recipes as printed, on a server that requires a login, with more rows than any query returns.</summary>
public sealed class RecipeTests : IAsyncLifetime
{
    private const int Rows = 17_000;
    private const string Export = "minimilvus export --address 127.0.0.1:19530";

    /// <summary>Above 2^53, where a tool that reads numbers as doubles merges neighboring keys.</summary>
    private const long FirstKey = 1L << 60;

    private readonly ManualShell _shell = new() { Variables = { ["MILVUS_TOKEN"] = "root:A long password" } };
    private readonly List<string> _undo = ManualShell.Blocks("docs/snapshots.md"), _recipes = ManualShell.Blocks("docs/recipes.md");

    private static IEnumerable<string> Original =>
        Enumerable.Range(0, Rows).Select(i => $"{FirstKey + i} {(i % 2 == 0 ? "_default" : "old")}");

    public async ValueTask InitializeAsync()
    {
        await _shell.RunAsync(ManualShell.Functions, "minimilvus run --data data --common.security.authorizationEnabled true "
            + "--common.security.defaultRootPassword 'A long password'");
        foreach (var (partition, remainder) in new[] { ("_default", 0), ("old", 1) })
        {
            var rows = Enumerable.Range(0, Rows).Where(i => i % 2 == remainder).Select(i =>
                $$"""{"id": {{FirstKey + i}}, "vector": [{{i}}, 1], "text": "a\\b {{i}}", "author": "{{AuthorOf(i)}}", "year": {{i}}}""");
            await File.WriteAllTextAsync(Path.Combine(_shell.Folder, partition),
                $$"""{"collectionName": "books", "partitionName": "{{partition}}", "data": [{{string.Join(',', rows)}}]}""");
        }
    }

    public ValueTask DisposeAsync() => _shell.DisposeAsync();

    [Fact]
    public async Task Undo_leads_from_each_kind_of_mistake_to_the_repaired_collection()
    {
        Tools.Require("sh", "curl", "jq");
        (string Route, string Members)[] mistakes =
        [
            ("entities/delete", """ "filter": "id > 0" """), ("entities/upsert", """ "data": [{"id": 9, "vector": [9, 0]}] """),
            ("jobs/import/create", """ "files": [["wrong.json"]] """), ("partitions/drop", """ "partitionName": "old" """),
            ("collections/alter_properties", """ "properties": {"collection.ttl.seconds": 1} """),
            ("collections/truncate", """ "dbName": "default" """),
        ];
        await File.WriteAllTextAsync(Path.Combine(_shell.Folder, "data/import/wrong.json"), """[{"id": 9, "vector": [9, 0]}]""");
        await PostAsync("roles/create", """{"roleName": "reader"}""");
        foreach (var (route, members) in Tools.IsLong ? mistakes : mistakes[3..5]) // These two change the catalog as well as the rows.
        {
            await CreateBooksAsync();
            await PostAsync("roles/grant_privilege_v2",
                """{"roleName": "reader", "privilege": "Query", "dbName": "default", "collectionName": "books"}""");
            await _shell.RunAsync(_undo[^4]); // The subscriber that must restart.
            await MakeMistakeAsync(route, members);
            await PostAsync("entities/insert", """{"collectionName": "books", "data": [{"id": 3, "vector": [3, 0]}]}""");
            await RunAsync("rm -rf backup; minimilvus backup books --at $BEFORE --to backup --data data");

            await _shell.RunAsync(_undo[1..^2]);

            Assert.Equal(Original.Append("3 _default"), await KeysAsync("library"));
            var grant = Assert.Single((await PostAsync("roles/describe", """{"roleName": "reader"}""")).AsArray());
            Assert.Equal("books", $"{grant!["objectName"]}");

            // A backup reaches the same history as a fork.
            await RunAsync("minimilvus restore --from backup --address 127.0.0.1:19530 --collection b");
            Assert.Equal(Original, await KeysAsync("b"));
            var restored = await PostAsync("collections/describe", """{"collectionName": "b"}""");
            Assert.DoesNotContain("ttl", $"{restored}", StringComparison.Ordinal);
            await PostAsync("aliases/drop", """{"aliasName": "library"}""");
            await PostAsync("collections/drop", """{"collectionName": "books"}""");
            await PostAsync("collections/drop", """{"collectionName": "b"}""");
        }
    }

    [Fact]
    public async Task Undo_copies_the_lost_rows_back_and_leaves_all_others_as_they_are()
    {
        Tools.Require("sh", "curl", "jq");
        await CreateBooksAsync();
        var expected = await ExportAsync("books");
        await MakeMistakeAsync("entities/delete", """ "filter": "author == \"Austen\" and year > 1900" """);

        // These writes follow the mistake and must stay. Each row fails one half of the filter; as strings, "200" exceeds "1900".
        await PostAsync("entities/delete", """{"collectionName": "books", "filter": "year in [200, 5000]"}""");
        await PostAsync("entities/upsert", $$"""{"collectionName": "books", "data": [{"id": {{FirstKey + 1900}}, "vector": [7, 7]}]}""");
        expected.RemoveAt(IndexOf(200));
        expected.RemoveAt(IndexOf(5000));
        expected[IndexOf(1900)] = $$"""{"id":{{FirstKey + 1900}},"vector":[7.0,7.0],"$partition":"_default"}""";

        await _shell.RunAsync(_undo[2], _undo[^2]);
        await AssertStopsAsync(_undo[^1].Replace("import books", "import missing"), "missing");
        await _shell.RunAsync(_undo[^1]);
        Assert.Equal(expected, await ExportAsync("books"));

        int IndexOf(int row) => expected.FindIndex(line => line.Contains($"{FirstKey + row}", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Recipes_create_a_user_and_reset_its_password()
    {
        Tools.Require("sh", "curl", "jq");
        await _shell.RunAsync(ManualShell.Blocks("docs/operating/access-control.md")[..2]);

        await AssertStopsAsync($"MILVUS_TOKEN='shop-app:a long password'; {Export} books", "auth check");
        await AssertStopsAsync($"MILVUS_TOKEN='shop-app:another long password'; {Export} books", "permission deny");
    }

    [Fact]
    public async Task Recipes_copy_all_rows_and_change_the_index()
    {
        Tools.Require("sh", "curl", "jq");
        await _shell.RunAsync(ManualShell.Blocks("docs/operating/access-control.md")[0]);
        await CreateBooksAsync();
        await AssertStopsAsync($"{Export} missing", "missing");
        await AssertStopsAsync($"MILVUS_TOKEN=; {Export} books", "MILVUS_TOKEN");
        await _shell.RunAsync(ManualShell.Blocks("docs/export.md"));
        await PostAsync("collections/load", """{"collectionName": "copy"}""");
        Assert.Equal(
            Enumerable.Range(0, Rows).Select(i => $"{FirstKey + i} a\\b {i} {i}.0"),
            (await ExportAsync("copy")).Select(line => JsonNode.Parse(line)!)
                .Select(row => $"{row["id"]} {row["text"]} {row["vector"]![0]}").Order(StringComparer.Ordinal));
        Assert.Equal(Original, await KeysAsync("copy"));

        await _shell.RunAsync(_recipes);
        Assert.Equal(Original, await KeysAsync("library"));
        var index = (await PostAsync("indexes/describe", """{"collectionName": "library", "indexName": "vector"}"""))[0]!;
        Assert.Equal($"HNSW {Rows}", $"{index["indexType"]} {index["indexedRows"]}");

        // Only an error shows that the server reads this member.
        Assert.Contains("'ef'", await RunAsync(_recipes[^1].Replace("200", "\"wide\"")), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Alias_stays_if_a_row_has_changed_since_the_fork()
    {
        Tools.Require("sh", "curl", "jq");
        await CreateBooksAsync();
        await _shell.RunAsync(_recipes[0]);
        await PostAsync("entities/upsert", $$"""{"collectionName": "books", "data": [{"id": {{FirstKey}}, "vector": [7, 7]}]}""");

        var (code, output) = await _shell.TryAsync(_recipes[1]);

        Assert.NotEqual(0, code);
        Assert.Contains("differ", output, StringComparison.Ordinal);
        Assert.Equal("books", $"{(await PostAsync("aliases/describe", """{"aliasName": "library"}"""))["collectionName"]}");
    }

    private async Task CreateBooksAsync()
    {
        await PostAsync("collections/create", """{"collectionName": "books", "dimension": 2}""");
        await PostAsync("partitions/create", """{"collectionName": "books", "partitionName": "old"}""");
        await PostAsync("aliases/create", """{"collectionName": "books", "aliasName": "library"}""");
        await PostAsync("entities/insert", "@_default");
        await PostAsync("entities/insert", "@old");
    }

    private async Task MakeMistakeAsync(string route, string members)
    {
        await _shell.RunAsync(_undo[0]);
        var first = await RunAsync("""post subscriptions/subscribe '{"collectionName": "books"}' | head -n 1""");
        _shell.Variables["BEFORE"] = $"{JsonNode.Parse(first)!["timestamp"]}";
        await PostAsync(route, $$"""{"collectionName": "books", {{members}} }""");
        const string Count = """{"collectionName": "books", "outputFields": ["count(*)"], "consistencyLevel": "Strong"}""";
        await Launcher.BackgroundProcess.WaitAsync([], async () =>
            ((int)(await PostAsync("entities/query", Count))[0]!["count(*)"]! == Rows ? 1 : 0, $"{route} has changed no row"));
    }

    /// <summary>A failed check must end the recipe before its last request, which is the first to print a response.</summary>
    private async Task AssertStopsAsync(string block, string error)
    {
        var (code, output) = await _shell.TryAsync(block);
        Assert.NotEqual(0, code);
        Assert.Contains(error, output, StringComparison.Ordinal);
        Assert.DoesNotContain("\"code\":0", output, StringComparison.Ordinal);
    }

    private static string AuthorOf(int row) => row % 1000 < 100 ? "Poe" : "Austen";

    private async Task<List<string>> ExportAsync(string collection) =>
        [.. (await RunAsync($"{Export} {collection}")).Split('\n', StringSplitOptions.RemoveEmptyEntries)];

    private async Task<IEnumerable<string>> KeysAsync(string collection) =>
        (await ExportAsync(collection)).Select(line => JsonNode.Parse(line)!).Select(row => $"{row["id"]} {row["$partition"]}")
            .Order(StringComparer.Ordinal);

    private async Task<JsonNode> PostAsync(string route, string body)
    {
        var answer = JsonNode.Parse(await RunAsync($"post {route} '{body}'"))!;
        Assert.True((int)answer["code"]! == 0, $"{route}: {answer}");
        return answer["data"]!;
    }

    private async Task<string> RunAsync(string script)
    {
        var (code, output) = await _shell.TryAsync(script);
        Assert.True(code == 0, $"{script}: {output}");
        return output;
    }
}
