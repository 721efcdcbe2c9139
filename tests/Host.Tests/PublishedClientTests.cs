using System.Text.Json;

namespace MiniMilvus.Host.Tests;

/// <summary>Replays the requests of published REST clients. The fixtures have each client's members, with values of our own.</summary>
public sealed class PublishedClientTests(RestServer server) : IClassFixture<RestServer>
{
    [Theory]
    [InlineData("ruby-milvus"), InlineData("claude-context"), InlineData("symfony-ai")]
    public async Task Every_request_succeeds(string client)
    {
        var path = Path.Combine(AppContext.BaseDirectory, "Golden", "RestClients", $"{client}.json");
        var fixture = JsonElement.Parse(await File.ReadAllTextAsync(path));
        foreach (var request in fixture.GetProperty("requests").EnumerateArray())
        {
            var route = request.GetProperty("route").GetString()!;
            var answer = await server.AskAsync(route, request.GetProperty("body").GetRawText());
            Assert.True(answer.GetProperty("code").GetInt32() == 0, $"{route}: {answer}");
            if (request.TryGetProperty("answerHas", out var expected))
            {
                Assert.Contains(expected.GetString()!, answer.GetRawText(), StringComparison.Ordinal);
            }
        }
    }
}
