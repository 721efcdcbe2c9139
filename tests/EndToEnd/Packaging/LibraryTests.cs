using System.Net.Http.Json;
using System.Text.Json.Nodes;
using MiniMilvus.Launcher;

namespace MiniMilvus.EndToEnd;

/// <summary>Uses the libraries that rely on reflection, resources or native code, which trimming can break without a warning.</summary>
public sealed class LibraryTests : IAsyncLifetime
{
    private readonly DataFolder _folder = new();
    private ServerProcess _server = null!;

    public async ValueTask InitializeAsync() => _server = await ServerProcess.StartAsync(_folder.Data);

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        _folder.Dispose();
    }

    [Fact]
    public async Task Language_analyzers_find_their_data()
    {
        Assert.Equal("ภาษา ไทย 数据", await TermsAsync("icu", "removepunct", "ภาษาไทย 数据"));
        Assert.Equal("向量 搜索", await TermsAsync("jieba", "lowercase", "向量搜索"));
        Assert.Equal("Hauser", await TermsAsync("standard", "asciifolding", "Häuser"));
        Assert.Equal("haus", await TermsAsync("standard", new { type = "stop", stop_words = new[] { "_german_" } }, "das haus"));
        Assert.Equal("kalo huone", await TermsAsync("standard", new { type = "stemmer", language = "finnish" }, "kaloiden huoneeseen"));
        Assert.Equal("ανθρωπ", await TermsAsync("standard", new { type = "stemmer", language = "greek" }, "άνθρωποι"));
    }

    [Theory]
    [InlineData("pandas.parquet")]
    [InlineData("pandas.csv")]
    public async Task Imported_times_and_geometries_can_be_queried(string file)
    {
        File.Copy(Path.Combine(Tools.Root, "tests/Proxy.Tests/Import/Files", file), Path.Combine(_folder.Data, "import", file));
        await PostAsync("collections/create", JsonNode.Parse("""
            {"collectionName": "c", "indexParams": [{"fieldName": "vector", "metricType": "L2"}],
             "schema": {"enableDynamicField": true, "fields": [
                {"fieldName": "id", "dataType": "Int64", "isPrimary": true},
                {"fieldName": "vector", "dataType": "FloatVector", "elementTypeParams": {"dim": 2}},
                {"fieldName": "at", "dataType": "Timestamptz", "nullable": true},
                {"fieldName": "place", "dataType": "Geometry", "nullable": true}]}}
            """)!);
        var properties = new { timezone = "Asia/Tokyo" };
        await PostAsync("collections/alter_properties", new { collectionName = "c", properties });
        var job = await PostAsync("jobs/import/create", new { collectionName = "c", files = new[] { new[] { file } } });
        await BackgroundProcess.WaitAsync([], async () =>
        {
            var found = await PostAsync("jobs/import/describe", job);
            Assert.True((string?)found["state"] != "Failed", $"{found}");
            return ((string?)found["state"] == "Completed" ? 0 : 1, $"expected a completed import, found {found}");
        });
        var filter = "st_within(place, 'POLYGON ((0 0, 3 0, 3 3, 0 3, 0 0))')";
        var rows = await PostAsync(
            "entities/query", new { collectionName = "c", filter, outputFields = new[] { "at" }, consistencyLevel = "Strong" });
        Assert.Equal("2024-01-02T12:04:05.006+09:00", (string?)Assert.Single(rows.AsArray())!["at"]);
    }

    private async Task<string> TermsAsync(string tokenizer, object filter, string text)
    {
        var found = await PostAsync(
            "common/run_analyzer", new { analyzerParams = new { tokenizer, filter = new[] { filter } }, text = new[] { text } });
        return string.Join(' ', found["results"]![0]!["tokens"]!.AsArray().Select(token => token!["token"]));
    }

    private async Task<JsonNode> PostAsync(string route, object request)
    {
        using var http = new HttpClient();
        using var response = await http.PostAsJsonAsync($"http://{_server.GrpcAddress}/v2/vectordb/{route}", request);
        var reply = (await response.Content.ReadFromJsonAsync<JsonNode>())!;
        Assert.True((int)reply["code"]! == 0, $"{route}: {reply}");
        return reply["data"]!;
    }
}
