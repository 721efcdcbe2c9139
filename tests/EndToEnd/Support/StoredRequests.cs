using System.Text.Json;
using System.Text.Json.Nodes;

namespace MiniMilvus.EndToEnd;

/// <summary>The REST requests that a release answered before it was killed, from <c>requests.json</c> in its archive.</summary>
/// <param name="Writes">Each has an idempotency key.</param>
/// <param name="Token">A subscription token of the collection "books", from before its last insert, upsert and delete.</param>
internal sealed record StoredRequests(StoredRequest[] Writes, StoredRequest[] Reads, string Token, DateTimeOffset KilledAt)
{
    public static StoredRequests In(string folder) =>
        JsonSerializer.Deserialize<StoredRequests>(File.ReadAllText(Path.Combine(folder, "requests.json")), JsonSerializerOptions.Web)!;
}

internal sealed record StoredRequest(string Route, string Body, string? Key, string Answer)
{
    public static async Task AssertSameAnswersAsync(StoredRequest[] requests, string address)
    {
        Assert.NotEmpty(requests);
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        foreach (var (route, body, key, answer) in requests)
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, $"http://{address}/v2/vectordb/{route}");
            request.Content = new StringContent(body);
            if (key is not null)
            {
                request.Headers.Add("Idempotency-Key", key);
            }

            using var response = await http.SendAsync(request);
            var found = await response.Content.ReadAsStringAsync();
            var isSame = JsonNode.DeepEquals(JsonNode.Parse(answer)!["data"], JsonNode.Parse(found)!["data"]);
            Assert.True(isSame, $"{route} {body}: expected {answer}, found {found}");
        }
    }
}
