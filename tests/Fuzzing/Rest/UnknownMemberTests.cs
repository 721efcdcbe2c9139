using System.Text.Json.Nodes;
using MiniMilvus.Fuzzing.Ports;
using MiniMilvus.Proxy.Rest;
using MiniMilvus.Proxy.Rest.Routes;

namespace MiniMilvus.Fuzzing.Rest;

/// <summary>An unknown member in every object of the sample of every REST route.</summary>
public sealed class UnknownMemberTests(PortServer server) : IClassFixture<PortServer>, IDisposable
{
    private const string Unknown = "onlyMine";

    /// <summary>The user chooses the keys of these objects, or the service validates them.</summary>
    private static readonly string[] s_free = ["data", "exprParams", "properties", "node_labels", "analyzer_params", "analyzerParams"];

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(60) };

    public void Dispose() => _http.Dispose();

    [Fact]
    public async Task Every_route_rejects_it_by_name_at_any_depth()
    {
        var failures = new List<string>();
        var stream = (RestApi.Path, SubscriptionRoutes.StreamRoute, """{"collectionName": "known", "from": "now"}"""u8.ToArray());
        foreach (var (root, route, sample) in RestBodyTests.Samples.Append(stream))
        {
            if (route == "quotacenter/describe" || UnimplementedRoutes.All.Any(r => r.Route == route))
            {
                continue;
            }

            var body = JsonNode.Parse(sample)!;
            foreach (var owner in Objects(body).ToList())
            {
                owner[Unknown] = 1;
                await RequireRejectedAsync(HttpMethod.Post, $"{root}/{route}", body);
                owner.Remove(Unknown);
            }

            await RequireRejectedAsync(HttpMethod.Post, $"{root}/{route}?{Unknown}=1", body);
            if (route != SubscriptionRoutes.StreamRoute)
            {
                await SendAsync(HttpMethod.Post, $"{root}/{route}", body); // Later samples need its effect.
            }
        }

        foreach (var (route, _) in V1Routes.All.Where(r => r.Value.Method == "GET"))
        {
            await RequireRejectedAsync(HttpMethod.Get, $"{RestApi.FirstVersionPath}/{route}?collectionName=known&{Unknown}=1", null);
        }

        Assert.True(failures.Count == 0, string.Join('\n', failures));

        async Task RequireRejectedAsync(HttpMethod method, string path, JsonNode? body)
        {
            var answer = await SendAsync(method, path, body);
            if (!answer.Contains(Unknown, StringComparison.Ordinal) || (int)JsonNode.Parse(answer)!["code"]! is 0 or 200)
            {
                failures.Add($"{path}: {answer} for {body?.ToJsonString()}");
            }
        }
    }

    private static IEnumerable<JsonObject> Objects(JsonNode? node) => node switch
    {
        JsonObject members => members.Where(m => !s_free.Contains(m.Key)).SelectMany(m => Objects(m.Value)).Prepend(members),
        JsonArray items => items.SelectMany(Objects),
        _ => [],
    };

    /// <summary>The first line of the answer, because a stream does not end.</summary>
    private async Task<string> SendAsync(HttpMethod method, string path, JsonNode? body)
    {
        using var request = new HttpRequestMessage(method, $"http://{server.Grpc.Host}:{server.Grpc.Port}{path}");
        request.Content = body is null ? null : new StringContent(body.ToJsonString());
        using var response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        using var reader = new StreamReader(await response.Content.ReadAsStreamAsync());
        return await reader.ReadLineAsync() ?? "";
    }
}
