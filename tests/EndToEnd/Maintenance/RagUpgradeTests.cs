using System.Diagnostics;
using System.Net.Http.Json;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using MiniMilvus.Client;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Launcher;
using MiniMilvus.Rag.Tests;

namespace MiniMilvus.EndToEnd;

/// <summary>
/// The RAG sample of the previous release stores a folder, an upload and a typed sentence, and is killed. After the upgrade, the store must
/// equal one that this release builds from the same input, and no unchanged passage may be embedded again.
/// </summary>
[Collection(nameof(WholeCluster))]
public sealed class RagUpgradeTests(ReleaseBuilds releases) : IAsyncLifetime
{
    private const string Note = "The spare key hangs behind the barometer.", Upload = "The boat is moored at pier four.";
    private const string Edit = "The gate closes at nine.", Probe = "The quick brown fox jumps over 13 lazy dogs.";

    private static readonly TimeSpan s_limit = TimeSpan.FromMinutes(4);
    private static readonly string s_current =
        ServerProcess.Assembly.Replace("src/Host", "samples/Rag").Replace("minimilvus.dll", "MiniMilvus.Rag.dll");

    private readonly DataFolder _folder = new(isUnderTest: false);
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly MockEndpoint _endpoint = new()
    {
        Model = text => [.. SHA256.HashData(Encoding.UTF8.GetBytes(text)).Select(value => value - 127.5f)],
    };

    private int _pagePort, _serverPort;

    public Task InitializeAsync()
    {
        Directory.CreateDirectory(Document(""));
        foreach (var file in Directory.GetFiles(Path.Combine(Tools.Root, "samples/Rag/Evaluation/collections/old_laptop")))
        {
            File.Copy(file, Document(Path.GetFileName(file)));
        }

        // The previous release left out the tab, which is corrected only if unchanged files are read again.
        File.WriteAllText(Document("tabs.html"), "<style>.tab{display:none}</style><p>Prices</p><p class=tab>A day costs 4 euros.</p>");
        File.WriteAllText(Document("gate.md"), "The gate closes at six.");
        return _endpoint.StartAsync();
    }

    public async Task DisposeAsync()
    {
        await _endpoint.DisposeAsync();
        _http.Dispose();
        _folder.Dispose();
    }

    /// <summary>Both releases read 105, which is corrected only if unchanged files are read again.</summary>
    [Theory, InlineData("e5a4b98e"), InlineData("16a4a0ea")]
    public async Task Archived_store_keeps_its_uploads_sentences_and_vectors(string release)
    {
        await ReleaseArchives.ExtractAsync($"rag-{release}", _folder.Path);

        await using var sample = await StartAsync(s_current, "store");

        var passages = await ReadPassagesAsync();
        string[] expected = ["<p>The culture holds 10<sup>5</sup> cells.</p>", Upload, Note];
        Assert.Equal(expected, passages.Select(passage => passage.Text).Order(StringComparer.Ordinal));
        Assert.All(passages, passage => Assert.True(passage.HasVector));
        var embedded = TakeEmbeddedTexts();
        Assert.Contains(embedded, text => text.Contains("10⁵ cells", StringComparison.Ordinal));
        Assert.DoesNotContain(embedded, text => text.Contains(Upload, StringComparison.Ordinal));
        Assert.Equal(Note, await AskAsync("Where does the spare key hang?"));
        Assert.Equal(Upload, await AskAsync("Where is the boat moored?"));
        await sample.Process.StandardInput.WriteLineAsync();
        Assert.Equal(0, await sample.WaitForExitAsync(s_limit));
    }

    [ConditionalFact<ReleaseBuilds>]
    public async Task Store_of_69bf1e6b_keeps_its_passages_and_vectors_and_then_rejects_that_release()
    {
        var previous = await releases.RagSampleAsync(ReleaseBuilds.Previous);
        await FillAndKillAsync(previous, "upgraded");
        var embedded = TakeEmbeddedTexts();
        File.Delete(Document("band chat.txt"));
        await File.WriteAllTextAsync(Document("gate.md"), Edit);
        var expected = await FillAndKillAsync(s_current, "new");
        var changed = TakeEmbeddedTexts().Except(embedded).ToList();
        Assert.Contains(changed, text => text.Contains(Edit, StringComparison.Ordinal));
        Assert.Contains(changed, text => text.Contains("costs 4 euros", StringComparison.Ordinal));

        await using (var sample = await StartAsync(s_current, "upgraded"))
        {
            Assert.Equal(expected, await ReadPassagesAsync());
            Assert.Equal(changed, TakeEmbeddedTexts());
            Assert.Equal(Note, await AskAsync("Where does the spare key hang?"));
            Assert.Equal(Upload, await AskAsync("Where is the boat moored?"));
            Assert.Equal(Edit, await AskAsync("When does the gate close?"));
            await sample.Process.StandardInput.WriteLineAsync();
            Assert.Equal(0, await sample.WaitForExitAsync(s_limit));
        }

        var rejection = await Assert.ThrowsAsync<InvalidOperationException>(() => StartAsync(previous, "upgraded"));
        Assert.Contains($"found {ProtocolVersion.Current}", rejection.Message);
    }

    private string Document(string name) => Path.Combine(_folder.Path, "documents", name);

    private async Task<BackgroundProcess> StartAsync(string program, string store, params string[] options)
    {
        (_pagePort, _serverPort) = (ReservedPorts.Take(), ReservedPorts.Take());
        string[] arguments =
        [
            program, "--data", Path.Combine(_folder.Path, store), "--port", $"{_pagePort}", "--server-port", $"{_serverPort}",
            "--embeddings-url", $"{_endpoint.Address}", .. options,
        ];
        var start = new ProcessStartInfo("dotnet", arguments) { RedirectStandardInput = true, Environment = { ["RAG_API_KEY"] = "" } };
        var sample = new BackgroundProcess("the sample", start);
        await sample.WaitUntilReadyAsync(line => line.Contains("Ask a question", StringComparison.Ordinal), s_limit);
        return sample;
    }

    private async Task<List<Passage>> FillAndKillAsync(string program, string store)
    {
        await using var sample = await StartAsync(program, store, "--documents", Document(""));
        await PostAsync("notes", JsonContent.Create(new { text = Note }));
        var drop = await PostAsync("drops");
        await PostAsync($"drops/{drop}/files?name=boat.md", new StringContent(Upload));
        await PostAsync($"drops/{drop}/read");
        await BackgroundProcess.WaitAsync([sample], async () =>
            ((await ReadPassagesAsync()).Exists(p => p is { Text: Upload, HasVector: true }) ? 0 : 1, "the upload has no vector"));
        return await ReadPassagesAsync();
    }

    private async Task<List<Passage>> ReadPassagesAsync()
    {
        using var client = new MilvusClient("127.0.0.1", _serverPort);
        var fields = await client.GetCollection("rag_passages").QueryAsync(
            "kind in ['document', 'note']",
            new() { OutputFields = ["path", "text", "has_vector", "vector"], ConsistencyLevel = ConsistencyLevel.Strong });
        var passages = fields.OfType<FloatVectorFieldData>().Single().Data.Select((vector, row) => new Passage(Column<string>("path")[row],
            Column<string>("text")[row], Column<bool>("has_vector")[row], string.Join(' ', vector.ToArray())));
        return [.. passages.OrderBy(passage => $"{passage}", StringComparer.Ordinal)];

        IReadOnlyList<T> Column<T>(string name) => ((FieldData<T>)fields.Single(field => field.FieldName == name)).Data;
    }

    private List<string> TakeEmbeddedTexts()
    {
        var texts = _endpoint.Requests.SelectMany(request => request.Body.GetProperty("input").Deserialize<string[]>()!)
            .Except([Probe]).Order(StringComparer.Ordinal).ToList();
        _endpoint.Requests.Clear();
        return texts;
    }

    private async Task<string?> AskAsync(string text) => JsonElement.Parse(await PostAsync("ask", JsonContent.Create(new { text })))
        .GetProperty("quotes")[0].GetProperty("text").GetString();

    private async Task<string> PostAsync(string route, HttpContent? content = null)
    {
        using var response = await _http.PostAsync(new Uri($"http://127.0.0.1:{_pagePort}/api/{route}"), content);
        var body = await response.Content.ReadAsStringAsync();
        Assert.True(response.IsSuccessStatusCode, $"{route}: {body}");
        return body;
    }

    private sealed record Passage(string Path, string Text, bool HasVector, string Vector);
}
