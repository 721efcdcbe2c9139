using System.Diagnostics;
using System.Net.Http.Json;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using MiniMilvus.Client;
using MiniMilvus.Launcher;
using MiniMilvus.Rag.Tests;

namespace MiniMilvus.EndToEnd;

/// <summary>
/// Each archive has the store of a release's RAG application, which was killed after some uploads and a typed sentence. See
/// <c>node/record-rag-store.mjs</c>.
/// </summary>
public sealed class RagUpgradeTests : IAsyncLifetime
{
    private const string Note = "The spare key hangs behind the barometer.", Upload = "The boat is moored at pier four.";
    private const string Culture = "<p>The culture holds 10<sup>5</sup> cells.</p>";
    private const string Tabs = "<style>.tab{display:none}</style><p>Prices</p><p class=tab>A day costs 4 euros.</p>";
    private const string Probe = "The quick brown fox jumps over 13 lazy dogs.";

    private static readonly TimeSpan s_limit = TimeSpan.FromMinutes(4);
    private static readonly string s_program =
        ServerProcess.Assembly.Replace("src/Host", "samples/Rag").Replace("minimilvus.dll", "MiniMilvus.Rag.dll");

    private readonly DataFolder _folder = new(isUnderTest: false);
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly MockEndpoint _endpoint = new()
    {
        Model = text => [.. SHA256.HashData(Encoding.UTF8.GetBytes(text)).Select(value => value - 127.5f)],
    };

    private int _pagePort, _serverPort;

    public async ValueTask InitializeAsync() => await _endpoint.StartAsync();

    public async ValueTask DisposeAsync()
    {
        await _endpoint.DisposeAsync();
        _http.Dispose();
        _folder.Dispose();
    }

    /// <param name="misread">A text that the release did not store. It is embedded now, because unchanged files are read again.</param>
    [Theory]
    [InlineData("e5a4b98e", "10⁵ cells", Culture)]
    [InlineData("16a4a0ea", "10⁵ cells", Culture, Explicit = true)]
    [InlineData("69bf1e6b", "costs 4 euros", Culture, Tabs, Explicit = true)]
    [InlineData("0.9.0", null, Culture, Tabs)]
    public async Task Archived_store_keeps_its_uploads_sentences_and_vectors(string release, string? misread, params string[] pages)
    {
        await ReleaseArchives.ExtractAsync($"rag-{release}", _folder.Path);

        await using var sample = await StartAsync();

        var passages = await ReadPassagesAsync();
        Assert.Equal([.. pages, Upload, Note], passages.Select(passage => passage.Text).Order(StringComparer.Ordinal));
        Assert.All(passages, passage => Assert.True(passage.HasVector));
        if (misread is null)
        {
            Assert.Empty(EmbeddedTexts());
        }
        else
        {
            Assert.Contains(EmbeddedTexts(), text => text.Contains(misread, StringComparison.Ordinal));
            Assert.DoesNotContain(Upload, EmbeddedTexts());
        }

        Assert.Equal(Note, await AskAsync("Where does the spare key hang?"));
        Assert.Equal(Upload, await AskAsync("Where is the boat moored?"));
        await sample.Process.StandardInput.WriteLineAsync();
        Assert.Equal(0, await sample.WaitForExitAsync(s_limit));
    }

    private async Task<BackgroundProcess> StartAsync()
    {
        (_pagePort, _serverPort) = (ReservedPorts.Take(), ReservedPorts.Take());
        string[] arguments =
        [
            s_program, "--data", Path.Combine(_folder.Path, "store"), "--port", $"{_pagePort}", "--server-port", $"{_serverPort}",
            "--embeddings-url", $"{_endpoint.Address}",
        ];
        var start = new ProcessStartInfo("dotnet", arguments) { RedirectStandardInput = true, Environment = { ["RAG_API_KEY"] = "" } };
        var sample = new BackgroundProcess("the sample", start);
        await sample.WaitUntilReadyAsync(line => line.Contains("Ask a question", StringComparison.Ordinal), s_limit);
        return sample;
    }

    private async Task<List<(string Text, bool HasVector)>> ReadPassagesAsync()
    {
        using var client = new MilvusClient("127.0.0.1", _serverPort);
        var fields = await client.GetCollection("rag_passages").QueryAsync(
            "kind in ['document', 'note']", new() { OutputFields = ["text", "has_vector"], ConsistencyLevel = ConsistencyLevel.Strong });
        return [.. Column<string>("text").Zip(Column<bool>("has_vector"))];

        IReadOnlyList<T> Column<T>(string name) => ((FieldData<T>)fields.Single(field => field.FieldName == name)).Data;
    }

    private IEnumerable<string> EmbeddedTexts() =>
        _endpoint.Requests.SelectMany(request => request.Body.GetProperty("input").Deserialize<string[]>()!).Except([Probe]);

    private async Task<string?> AskAsync(string text) => JsonElement.Parse(await PostAsync("ask", JsonContent.Create(new { text })))
        .GetProperty("quotes")[0].GetProperty("text").GetString();

    private async Task<string> PostAsync(string route, HttpContent content)
    {
        using var response = await _http.PostAsync(new Uri($"http://127.0.0.1:{_pagePort}/api/{route}"), content);
        var body = await response.Content.ReadAsStringAsync();
        Assert.True(response.IsSuccessStatusCode, $"{route}: {body}");
        return body;
    }
}
