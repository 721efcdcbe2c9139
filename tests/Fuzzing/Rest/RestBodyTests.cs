using System.Net;
using System.Text;
using System.Text.Json;
using MiniMilvus.Fuzzing.Harness;
using MiniMilvus.Fuzzing.Ports;
using MiniMilvus.Proxy.Rest;
using MiniMilvus.Proxy.Rest.Routes;

namespace MiniMilvus.Fuzzing.Rest;

/// <summary>Mutated bodies on every REST route of a real server. Each ends in a result or in an error with a message.</summary>
public sealed class RestBodyTests(PortServer server) : IClassFixture<PortServer>, IDisposable
{
    private const long MemoryGrowthMax = 1L << 30;
    private const int CasesPerValue = 3;

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(60) };

    internal static IEnumerable<(string Root, string Route, byte[] Body)> Samples =>
        from version in new[] { (Root: RestApi.Path, Samples: RestSamples.V2), (Root: RestApi.FirstVersionPath, Samples: RestSamples.V1) }
        from sample in version.Samples
        from route in sample.Routes.Split(' ')
        select (version.Root, route, Encoding.UTF8.GetBytes($"{{{sample.Members}}}"));

    public void Dispose() => _http.Dispose();

    [Fact]
    public void Every_route_with_a_body_has_a_sample() => Assert.Equal(
        RestRoutes.All.Keys.Select(route => $"{RestApi.Path}/{route}")
            .Concat(V1Routes.All.Where(r => r.Value.Method == "POST").Select(r => $"{RestApi.FirstVersionPath}/{r.Key}")).Order(),
        Samples.Select(sample => $"{sample.Root}/{sample.Route}").Distinct().Order());

    [Fact]
    public async Task Mutated_bodies_end_in_a_result_or_a_clear_error()
    {
        var memoryBefore = server.PeakMemoryBytes;
        var failures = new List<string>();
        var (seed, accepted, rejected) = (0, 0, 0);
        foreach (var (root, route, sample) in Samples)
        {
            // The sample itself must work, or its mutations would stop at the first check.
            var (path, success) = ($"{root}/{route}", root == RestApi.Path ? 0 : 200);
            var first = await PostAsync(path, sample);
            if (first.Code != success && !RestSamples.MayFail.Contains(route))
            {
                failures.Add($"{path}: the sample got {first}");
            }

            foreach (var body in Mutations(sample, new Random(seed++)))
            {
                var answer = await PostAsync(path, body);
                _ = answer.Code == success ? accepted++ : rejected++;
                if (answer.Status != HttpStatusCode.OK || (answer.Code != success && IsInternal(answer.Message)))
                {
                    failures.Add($"{path}: {answer} for {Encoding.UTF8.GetString(body.AsSpan(0, Math.Min(body.Length, 3000)))}");
                }
            }
        }

        Assert.True(failures.Count == 0, string.Join('\n', failures));
        Assert.True(accepted > rejected / 20 && rejected > accepted, $"{accepted} mutations were accepted and {rejected} rejected");
        Assert.InRange(server.PeakMemoryBytes - memoryBefore, 0, MemoryGrowthMax);
        await server.RequireRightAsync("the REST bodies");
    }

    private static IEnumerable<byte[]> Mutations(byte[] sample, Random random) =>
        JsonMutator.Values(sample).SelectMany(value => Enumerable.Repeat(value, CasesPerValue * Fuzz.Times))
            .Select(value => JsonMutator.Replace(sample, value, random))
            .Concat(Enum.GetValues<Mutation>().SelectMany(mutation => Enumerable.Repeat(mutation, Fuzz.Times))
                .Select(mutation => Mutator.Apply(mutation, sample, sample, random)));

    private static bool IsInternal(string message) => message.Length == 0 || message.Contains("Exception", StringComparison.Ordinal);

    private async Task<(HttpStatusCode Status, int Code, string Message)> PostAsync(string path, byte[] body)
    {
        using var content = new ByteArrayContent(body);
        using var response = await _http.PostAsync(new Uri($"http://{server.Grpc.Host}:{server.Grpc.Port}{path}"), content);
        var answer = JsonElement.Parse(await response.Content.ReadAsByteArrayAsync(), new JsonDocumentOptions { MaxDepth = 2000 });
        var message = answer.TryGetProperty("message", out var text) ? text.GetString()! : "";
        return (response.StatusCode, answer.GetProperty("code").GetInt32(), message);
    }
}
