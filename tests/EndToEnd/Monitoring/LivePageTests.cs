using System.Net;
using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace MiniMilvus.EndToEnd;

/// <summary>The page at /webui/ in a browser, compared with the API of the same server.</summary>
public sealed class LivePageTests : IAsyncLifetime
{
    private const string NoAnswer = "The server does not answer";
    private const string Chips = "#segments li";
    private const int TimeoutMs = 120_000;

    private readonly DataFolder _folder = new();
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly List<string> _scriptErrors = [];
    private IPlaywright? _playwright;
    private IBrowser? _browser;
    private IPage _page = null!;

    private ILocator Status => _page.Locator("#status");

    private ILocator Inserts => _page.Locator("#logs .cell.insert");

    public async ValueTask InitializeAsync()
    {
        SetDefaultExpectTimeout(TimeoutMs);
        _playwright = await Playwright.CreateAsync();
        _browser = await _playwright.Chromium.LaunchAsync(new() { ExecutablePath = Chromium.Program });
        _page = await _browser.NewPageAsync();
        _page.SetDefaultTimeout(TimeoutMs);
        _page.PageError += (_, error) => _scriptErrors.Add(error);
    }

    public async ValueTask DisposeAsync()
    {
        await (_browser?.CloseAsync() ?? Task.CompletedTask);
        _playwright?.Dispose();
        _http.Dispose();
        _folder.Dispose();
        Assert.Empty(_scriptErrors);
    }

    [Fact]
    public async Task Page_agrees_with_the_API_through_the_tutorial_a_kill_and_a_reload()
    {
        await using var shell = new ManualShell();

        // A compaction could change the figures between the API's answer and the page's.
        var blocks = ManualShell.Blocks("docs/tutorial.md")
            .ConvertAll(block => block.Replace("minimilvus run", "minimilvus run --dataCoord.enableCompaction false"));
        var kill = blocks.FindIndex(block => block.StartsWith("kill -9", StringComparison.Ordinal));
        await shell.RunAsync(blocks[0]);
        shell.HttpPort = IPEndPoint.Parse(shell.Server.HttpAddress).Port;
        await OpenAsync(shell.Server);

        var answers = await RunAsync(shell, blocks[1..kill]);
        await ExpectSearchesAsync(answers);
        await ExpectRowsAsync(shell.Server, answers);

        await _page.ReloadAsync();
        await ExpectRowsAsync(shell.Server, answers);
        await Inserts.First.ClickAsync();
        await Expect(_page.Locator(".detail .stations")).ToContainTextAsync("durable");

        await shell.RunAsync(blocks[kill]);
        await Expect(Status).ToHaveTextAsync(NoAnswer);
        await shell.RunAsync(blocks[kill + 1]);
        await Expect(Status).ToHaveTextAsync("Live");
        await ExpectSearchesAsync(await RunAsync(shell, [blocks[kill + 2]]));
        await ExpectRowsAsync(shell.Server, answers);
        await Expect(_page.Locator(".detail .way")).ToContainTextAsync("timings are unknown");

        await PostAsync(shell.Server, "collections/flush", new { collectionName = "tutorial" });
        await Expect(_page.Locator(".detail .stations")).ToContainTextAsync("in files");
        await Expect(_page.Locator(".detail .way")).ToContainTextAsync("timings are unknown");
        await _page.ReloadAsync();
        await ExpectRowsAsync(shell.Server, answers);
        var stored = (await PostAsync(shell.Server, "segments/describe", new { collectionName = "tutorial" })).GetProperty("segmentInfos");
        var segment = Assert.Single(stored.EnumerateArray());
        await Expect(_page.Locator($":is(.sealed, .indexed) li[title^='segment {segment.GetProperty("segmentID")}'] small"))
            .ToHaveTextAsync(new Regex($"^{segment.GetProperty("numRows")} rows"));
        await Expect(_page.Locator("#segments b", new() { HasTextRegex = new("^[^0]") })).ToHaveTextAsync(["1"]);
    }

    [Fact]
    public async Task Status_tells_a_frozen_server_from_a_full_one_and_from_a_rejected_login()
    {
        await using var server = await ServerProcess.StartAsync(
            _folder.Data, "--common.security.authorizationEnabled", "true", "--common.security.defaultRootPassword", "Password1");
        _http.DefaultRequestHeaders.Authorization = new("Bearer", "root:Password1");
        var viewers = new List<Stream>();
        for (var i = 0; i < 16; i++)
        {
            viewers.Add(await _http.GetStreamAsync($"http://{server.HttpAddress}/webui/events"));
        }

        await _page.GotoAsync($"http://root:Password1@{server.HttpAddress}/webui/");
        await Expect(Status).ToHaveTextAsync(new Regex("status 503: .* 16 viewers"));
        viewers.ForEach(viewer => viewer.Dispose());
        await Expect(Status).ToHaveTextAsync("Live");

        server.Pause();
        await Expect(Status).ToHaveTextAsync(NoAnswer);
        server.Resume();
        await Expect(Status).ToHaveTextAsync("Live");

        await _page.GetByRole(AriaRole.Link, new() { Name = "Cluster" }).ClickAsync();
        await Expect(Status).ToContainTextAsync("Leader");
        await _page.GoBackAsync();
        await Expect(Status).ToHaveTextAsync("Live");

        await PostAsync(server, "users/update_password", new { userName = "root", password = "Password1", newPassword = "Password2" });
        await Expect(Status).ToContainTextAsync("requires the login of an administrator");
    }

    [Fact]
    public async Task Proxy_of_a_cluster_tells_equal_names_apart_and_shows_what_other_nodes_know_as_unknown()
    {
        await using var cluster = await Deployment.HostAsync(Topology.FiveProcesses, _folder.Data);
        var collectionName = new string('n', 255);
        float[] vector = [1, 2];
        await _page.SetViewportSizeAsync(400, 800);
        await OpenAsync(cluster.Proxy);
        await PostAsync(cluster.Proxy, "databases/create", new { dbName = "shop" });
        foreach (var dbName in new[] { "default", "shop" })
        {
            await PostAsync(cluster.Proxy, "collections/create", new { dbName, collectionName, dimension = 2 });
            await PostAsync(cluster.Proxy, "entities/insert", new { dbName, collectionName, data = new[] { new { id = 1, vector } } });
        }

        const string Unknown = "an unknown number of rows";
        await Expect(_page.Locator(Chips)).ToHaveTextAsync([$"shop.{collectionName}{Unknown}", $"{collectionName}{Unknown}"]);
        await PostAsync(cluster.Proxy, "entities/search", new { dbName = "shop", collectionName, data = new[] { vector } });
        await Expect(_page.Locator("#searches summary")).ToHaveTextAsync(new Regex(@"^shop\.n+: 1 result .* is unknown"));
        Assert.Equal(0, await _page.EvaluateAsync<int>("document.documentElement.scrollWidth - document.documentElement.clientWidth"));
    }

    [Fact]
    public async Task Collection_is_found_in_a_cluster_and_narrows_the_pipeline_across_a_reload()
    {
        await using var cluster = await Deployment.HostAsync(Topology.FiveProcesses, _folder.Data);
        float[] vector = [1, 2];
        for (var i = 1; i <= 12; i++)
        {
            var (collectionName, data) = ($"tenant_{i}", Enumerable.Range(0, i).Select(id => new { id, vector }));
            await PostAsync(cluster.Proxy, "collections/create", new { collectionName, dimension = 2 });
            await PostAsync(cluster.Proxy, "entities/insert", new { collectionName, data });
        }

        await OpenAsync(cluster.Proxy);
        var rows = _page.Locator("#collections tbody tr");
        await Expect(_page.Locator("#collections .tools")).ToContainTextAsync("1–10 of 12 collections");
        await _page.GetByRole(AriaRole.Searchbox).FillAsync("ant_9");
        await Expect(rows.Locator("td")).ToHaveTextAsync(
            new[] { "^default$", "^loaded$", "^9$", "^9$", "^0$", @"^20\d\d-", "^–$" }.Select(pattern => new Regex(pattern)));

        await rows.GetByRole(AriaRole.Button).ClickAsync();
        await _page.ReloadAsync();
        await Expect(_page.Locator(Chips)).ToHaveTextAsync([new Regex("^tenant_9")]);
        await _page.GetByText("Show all collections").ClickAsync();
        await Expect(_page.Locator("#segments .growing")).ToContainTextAsync("4 more");
    }

    /// <summary>Returns the <c>data</c> of each response.</summary>
    private static async Task<List<JsonElement>> RunAsync(ManualShell shell, List<string> blocks)
    {
        var answers = new List<JsonElement>();
        foreach (var block in blocks)
        {
            if (!block.Contains("\n# ", StringComparison.Ordinal))
            {
                await shell.RunAsync(block);
                continue;
            }

            var (_, output) = await shell.TryAsync(block);
            answers.AddRange(output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(DataOf));
        }

        return answers;
    }

    private static JsonElement DataOf(string response)
    {
        var json = JsonElement.Parse(response);
        Assert.True(json.GetProperty("code").GetInt32() == 0, response);
        return json.GetProperty("data");
    }

    private async Task OpenAsync(ServerProcess server)
    {
        await _page.GotoAsync($"http://{server.HttpAddress}/webui/");
        await Expect(Status).ToHaveTextAsync("Live");
    }

    private async Task ExpectSearchesAsync(List<JsonElement> answers)
    {
        var searches = answers.Where(data => data.ValueKind == JsonValueKind.Array).Reverse().ToList();
        Assert.NotEmpty(searches);
        await Expect(_page.Locator("#searches summary"))
            .ToHaveTextAsync(searches.Select(hits => new Regex($"^tutorial: {hits.GetArrayLength()} results? in ")));
    }

    /// <summary>The log has an entry for each write, and the segment has the written rows, of which the API counts the live ones.</summary>
    private async Task ExpectRowsAsync(ServerProcess server, List<JsonElement> answers)
    {
        var writes = answers.Where(data => data.ValueKind == JsonValueKind.Object).SelectMany(data => data.EnumerateObject())
            .Where(property => property.Name is "insertCount" or "upsertCount").Select(property => property.Value.GetInt32()).ToList();
        await Expect(Inserts).ToHaveCountAsync(writes.Count);
        for (var i = 0; i < writes.Count; i++)
        {
            await Expect(Inserts.Nth(i)).ToHaveAttributeAsync("title", $"Insert, {writes[i]} rows");
        }

        var counted = await PostAsync(server, "entities/query", new { collectionName = "tutorial", outputFields = new[] { "count(*)" } });
        var deleted = writes.Sum() - counted[0].GetProperty("count(*)").GetInt32();
        await Expect(_page.Locator(Chips)).ToHaveTextAsync([$"tutorial{writes.Sum()} rows, {deleted} of them deleted"]);
    }

    private async Task<JsonElement> PostAsync(ServerProcess server, string route, object body)
    {
        using var content = new StringContent(JsonSerializer.Serialize(body));
        using var response = await _http.PostAsync($"http://{server.GrpcAddress}/v2/vectordb/{route}", content);
        return DataOf(await response.Content.ReadAsStringAsync());
    }
}
