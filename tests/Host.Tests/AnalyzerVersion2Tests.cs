using System.Text.Json;
using MiniMilvus.Host.Cli;

namespace MiniMilvus.Host.Tests;

/// <summary>
/// The archive has a data folder and a backup that commit 81b20938 wrote, and that server's answers to searches, filters and RunAnalyzer.
/// The collection "old" has a field for each tokenizer. Half of its rows are flushed, and their spellings are equal only in version 3.
/// </summary>
public sealed class AnalyzerVersion2Tests : IAsyncLifetime
{
    private readonly RestServer _server = new();
    private readonly TemporaryFolder _archive = new();

    public async ValueTask InitializeAsync() => await _server.StartFromAsync("analyzer-version-2.zip", _archive.Path);

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        _archive.Delete();
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Existing_and_restored_collections_answer_as_the_released_server_did()
    {
        await AssertAnswersAsync();
        await _server.PostAsync("collections/drop", "old");
        Assert.Equal(0, await CommandLine.RunAsync(
            ["restore", "--from", Path.Combine(_archive.Path, "backup"), "--to", $"{_server.Server.GrpcAddress}"]));
        await AssertAnswersAsync();
    }

    private async Task AssertAnswersAsync()
    {
        var calls = JsonElement.Parse(await File.ReadAllTextAsync(Path.Combine(_archive.Path, "answers.json")));
        Assert.NotEmpty(calls.EnumerateArray());
        foreach (var call in calls.EnumerateArray())
        {
            var answer = await _server.GetAsync(call.GetProperty("route").GetString()!, call.GetProperty("request").GetRawText());
            Assert.True(JsonElement.DeepEquals(call.GetProperty("answer"), answer), $"expected {call}, found {answer}");
        }
    }
}
