using System.Net;
using System.Net.Http.Json;
using System.Text.Json;
using System.Text.Json.Nodes;
using MiniMilvus.Client;
using MiniMilvus.Host;
using MiniMilvus.Launcher;

namespace MiniMilvus.Rag.Tests;

/// <summary>Runs the WebRag sample against a mock model. PackageTests publishes a copy and tests its page.</summary>
public sealed class WebRagTests : IAsyncLifetime
{
    private static readonly TimeSpan s_limit = TimeSpan.FromMinutes(2);

    private readonly MockEndpoint _mock = new();
    private readonly Dictionary<string, string> _environment = [];
    private readonly DataFolder _folder = new();
    private HttpClient _http = new();

    public async ValueTask InitializeAsync() => await _mock.StartAsync();

    public async ValueTask DisposeAsync()
    {
        await _mock.DisposeAsync();
        _http.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task Default_port_is_not_the_one_of_AirPlay()
    {
        await using var app = Launch([]);

        // If the port is in use on this machine, the error names it too.
        Assert.Contains(":5080", await app.WaitUntilReadyAsync(line => line.Contains("http://", StringComparison.Ordinal), s_limit));
    }

    [Theory]
    [InlineData("", null)]
    [InlineData("0.2", 0.2)]
    public async Task Settings_reach_the_model(string setting, double? temperature)
    {
        await using var app = await StartAsync("--CHAT_API_KEY", "secret\n", "--CHAT_TEMPERATURE", setting);
        Assert.Equal(("Ten.", ""), await AskAsync(Chunk("Ten.", "stop")));
        var (target, authorization, body) = _mock.Requests.Single();
        Assert.Equal(("/v1/chat/completions", "Bearer secret", "tiny"), (target, authorization, body.GetProperty("model").GetString()));
        Assert.Equal(temperature, body.TryGetProperty("temperature", out var sent) ? sent.GetDouble() : null);
    }

    [Fact]
    public async Task Local_model_gets_no_OpenAI_key_and_is_not_reached_through_a_proxy()
    {
        await using var other = new MockEndpoint();
        await other.StartAsync();
        _environment["OPENAI_API_KEY"] = "for-openai";
        _environment["OPENAI_BASE_URL"] = _environment["http_proxy"] = $"{other.Address}";
        _environment["no_proxy"] = _environment["NO_PROXY"] = _environment["CHAT_API_KEY"] = "";
        await using var app = await StartAsync();

        await AskAsync(Chunk("Ten.", "stop"));

        Assert.Empty(other.Requests);
        Assert.Equal("Bearer none", _mock.Requests.Single().Authorization);
    }

    [Fact]
    public async Task Removal_is_undone_whole_but_never_over_a_newer_version()
    {
        await using var app = await StartAsync();
        await PutAsync("depot.txt", string.Concat(Enumerable.Range(0, 90).Select(i => $"The depot stores {i} crates of rope. ")));
        var before = await SearchAsync();
        await RemoveAsync();
        await RemoveAsync();
        Assert.DoesNotContain("depot", await SearchAsync());

        Assert.Equal(HttpStatusCode.OK, await RestoreAsync());
        Assert.Equal(before, await SearchAsync());

        await RemoveAsync();
        await PutAsync("depot.txt", "The depot is closed.");
        Assert.Equal(HttpStatusCode.NotFound, await RestoreAsync());
        Assert.Contains("closed", await SearchAsync());

        async Task RemoveAsync() => (await _http.DeleteAsync("documents?name=depot.txt")).EnsureSuccessStatusCode();

        async Task<HttpStatusCode> RestoreAsync() => (await _http.PostAsync("documents/restore?name=depot.txt", null)).StatusCode;

        // No passage has this word, so only the embeddings rank them.
        async Task<string> SearchAsync() =>
            await (await _http.PostAsJsonAsync("search", new { text = "cord" })).Content.ReadAsStringAsync();
    }

    [Fact]
    public async Task Reasoning_is_omitted_wherever_its_tags_are_split()
    {
        await using var app = await StartAsync();
        foreach (var size in new[] { 1, 5, 100 })
        {
            Assert.Equal(("Ten [1].", ""), await AskAsync(Pieces("\n<think>Nine?\nNo.</think>\n\nTen [1].", size)));
            Assert.Equal(("Ten [1].", ""), await AskAsync(Pieces("Nine?\nNo.</think>\n\nTen [1].", size)));
            Assert.Equal(("<th> is not <think>.", ""), await AskAsync(Pieces("<th> is not <think>.", size)));
        }

        var unfinished = await AskAsync(Chunk("<think>Nine?", "length"));
        Assert.Equal(("", "The answer is incomplete: the model reached its token limit."), unfinished);

        static string Pieces(string text, int size) => string.Concat(text.Chunk(size).Select(c => Chunk(new(c), null))) + Chunk("", "stop");
    }

    [Fact]
    public async Task Nonstandard_replies_are_read_and_errors_are_shown_in_the_words_of_the_server()
    {
        const string Quoted = """It logs {"error":"full","finish_reason":""}""";
        await using var app = await StartAsync();
        Assert.Equal((Quoted + ".", ""), await AskAsync(Chunk(Quoted, "") + Chunk(".", "stop")));
        Assert.Contains("out of memory", (await AskAsync(Chunk("Ten", "") + "data: {\"error\":\"out of memory\"}\n\n")).Notice);
        Assert.Equal(("Ten.", ""), await AskAsync(Chunk("Ten.", "eos")));
        Assert.Equal(("Ten.", ""), await AskAsync("""{"choices":[{"message":{"content":"Ten."},"finish_reason":"stop"}]}"""));
        Assert.Equal(("", "The model wrote nothing."), await AskAsync(Chunk("", "stop")));
        Assert.Equal(("", "The model declined to answer."), await AskAsync(Chunk("", "content_filter")));
        Assert.EndsWith("HTTP 404: no such model", (await AskAsync("""{"message":"no such model"}""", status: 404)).Notice);
        Assert.Contains("set CHAT_API_KEY", (await AskAsync("Unauthorized", status: 401)).Notice);
    }

    [Fact]
    public async Task Large_upload_blocks_no_other_request_and_stops_when_its_client_disconnects()
    {
        await using var app = await StartAsync("--Logging:LogLevel:Microsoft.AspNetCore.Hosting.Diagnostics", "Information");
        using var disconnect = new CancellationTokenSource();
        var paragraph = string.Concat(Enumerable.Repeat("The depot stores 107 crates of rope, and 12 of nails. ", 8)) + "\n\n";
        var embedding = app.Process.TotalProcessorTime + TimeSpan.FromSeconds(8); // Far more than reading the file takes.
        var large = PutAsync("large.txt", string.Concat(Enumerable.Repeat(paragraph, 5_000)), disconnect.Token);
        while (app.Process.TotalProcessorTime < embedding && !large.IsCompleted)
        {
            await Task.Delay(100);
        }

        await PutAsync("small.txt", "Foxes hunt at dusk.");
        (await _http.DeleteAsync("documents?name=heater.txt")).EnsureSuccessStatusCode();
        Assert.Equal("""["small.txt"]""", await _http.GetStringAsync("documents"));

        await disconnect.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => large);
        await app.WaitUntilReadyAsync(line => line.Contains("large.txt - 499", StringComparison.Ordinal), s_limit);
        Assert.Equal("""["small.txt"]""", await _http.GetStringAsync("documents"));
    }

    [Fact]
    public async Task Shorter_version_leaves_no_old_passage_and_the_store_records_its_model()
    {
        await using (await StartAsync())
        {
            await PutAsync("a\"b.txt", string.Concat(Enumerable.Repeat("The depot stores 107 crates of rope. ", 60)));
            await PutAsync("a\"b.txt", "The depot is closed.");
            using var response = await _http.PostAsJsonAsync("search", new { text = "depot" });
            var hits = (await response.Content.ReadFromJsonAsync<JsonArray>())!.Select(hit => $"{hit!["text"]}");
            Assert.Equal(["The depot is closed.", "Hold the knob for ten seconds."], hits);
        }

        await using var server = await MiniMilvusServer.StartAsync(TestHost.In(_folder.Path), default);
        using var client = new MilvusClient(new Uri($"http://{server.GrpcAddress}"));
        var description = await client.GetCollection("passages").DescribeAsync();
        Assert.Equal("all-MiniLM-L6-v2", description.Properties["minimilvus.embedding_model.Embedding"]);
    }

    [Fact]
    public async Task Store_without_versions_is_upgraded_and_its_versions_continue_after_a_restart()
    {
        await using (var server = await MiniMilvusServer.StartAsync(TestHost.In(_folder.Path), default))
        {
            using var client = new MilvusClient(new Uri($"http://{server.GrpcAddress}"));
            var old = await client.CreateCollectionAsync("passages", SchemaWithoutVersions());
            await old.InsertAsync(
            [
                FieldData.CreateVarChar("Id", ["a#0", "a#1", "b#0"]),
                FieldData.CreateVarChar("File", ["a.txt", "a.txt", "b.txt"]),
                FieldData.Create<int>("Position", [0, 1, 0]),
                FieldData.CreateVarChar("Heading", ["", "", ""]),
                FieldData.CreateVarChar("Pages", ["", "", ""]),
                FieldData.CreateVarChar("Text", ["Old.", "Old.", "Old."]),
                FieldData.CreateFloatVector("Embedding", Enumerable.Repeat(1f, 3 * MiniLm.Dimensions).ToArray(), MiniLm.Dimensions),
            ]);
        }

        await using (await StartAsync())
        {
            await PutAsync("a.txt", "First.");
            await PutAsync("a.txt", "Second.");
        }

        await using (await StartAsync())
        {
            await PutAsync("a.txt", "Third.");
            using var response = await _http.PostAsJsonAsync("search", new { text = "depot" });
            var hits = (await response.Content.ReadFromJsonAsync<JsonArray>())!.Select(hit => $"{hit!["file"]} {hit["text"]}");
            Assert.Equal(["a.txt Third.", "b.txt Old.", "heater.txt Hold the knob for ten seconds."], hits.Order());
        }
    }

    [Fact]
    public async Task Canceled_batch_embeds_no_further_text()
    {
        using var model = new MiniLm();
        using var cancel = new CancellationTokenSource();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => model.GenerateAsync(Texts(), null, cancel.Token));

        IEnumerable<string> Texts()
        {
            yield return "first";
            cancel.Cancel();
            yield return "second";
            Assert.Fail("The batch continued.");
        }
    }

    /// <summary>The collection that release 0.9.0 created.</summary>
    private static CollectionSchema SchemaWithoutVersions() => new()
    {
        Fields =
        [
            FieldSchema.CreateVarchar("Id", 65535, isPrimaryKey: true),
            FieldSchema.CreateVarchar("File", 65535),
            FieldSchema.Create<int>("Position"),
            FieldSchema.CreateVarchar("Heading", 65535),
            FieldSchema.CreateVarchar("Pages", 65535),
            FieldSchema.CreateVarchar("Text", 65535, nullable: true, enableAnalyzer: true),
            FieldSchema.CreateFloatVector("Embedding", MiniLm.Dimensions, nullable: true),
            FieldSchema.CreateSparseFloatVector("Text_bm25"),
        ],
        Functions = [FunctionSchema.CreateBm25("Text_bm25", "Text", "Text_bm25")],
    };

    private static string Chunk(string content, string? finish) =>
        $"data: {JsonSerializer.Serialize(new { choices = new[] { new { delta = new { content }, finish_reason = finish } } })}\n\n";

    private BackgroundProcess Launch(string[] settings)
    {
        var output = Path.GetRelativePath(Path.Combine(Tools.Root, "tests/Rag.Tests"), AppContext.BaseDirectory);
        var program = Path.Combine(Tools.Root, "samples/WebRag", output, "MiniMilvus.WebRag.dll");
        var start = Tools.StartInfo("dotnet", [program, "--DATA_FOLDER", _folder.Path, .. settings]);
        start.Environment.Remove("ASPNETCORE_URLS");
        start.Environment.Remove("ASPNETCORE_HTTP_PORTS"); // Set in the .NET container images.
        foreach (var (name, value) in _environment)
        {
            start.Environment[name] = value;
        }

        return new("WebRag", start);
    }

    private async Task<BackgroundProcess> StartAsync(params string[] settings)
    {
        var app = Launch(["--urls", "http://127.0.0.1:0", "--CHAT_URL", $"{_mock.Address}", "--CHAT_MODEL", "tiny", .. settings]);
        var ready = await app.WaitUntilReadyAsync(line => line.Contains("listening on", StringComparison.Ordinal), s_limit);
        _http.Dispose();
        _http = new() { Timeout = s_limit, BaseAddress = new(ready.Split(' ')[^1]) };
        await PutAsync("heater.txt", "Hold the knob for ten seconds.");
        return app;
    }

    private async Task PutAsync(string name, string text, CancellationToken ct = default)
    {
        using var content = new StringContent(text);
        (await _http.PutAsync($"documents?name={name}", content, ct)).EnsureSuccessStatusCode();
    }

    private async Task<(string Text, string Notice)> AskAsync(string reply, int status = 200)
    {
        _mock.Reply(status, reply);
        using var response = await _http.PostAsJsonAsync("ask", new { text = "How long?" });
        var lines = (await response.Content.ReadAsStringAsync()).TrimEnd().Split('\n').Select(line => JsonNode.Parse(line)!).ToList();
        var text = lines.Aggregate("", (shown, line) => (line["reset"] is null ? shown : "") + line["text"]);
        return (text, string.Concat(lines.Select(line => line["notice"])));
    }
}
