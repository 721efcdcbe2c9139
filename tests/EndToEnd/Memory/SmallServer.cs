using System.Globalization;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using MiniMilvus.Client;
using MiniMilvus.Launcher;

namespace MiniMilvus.EndToEnd;

/// <summary>A server process with a heap of 256 MiB and 12 MB of rows, all of which are still in the log.</summary>
public sealed class SmallServer : IAsyncLifetime
{
    public const string Collection = "docs";
    public const int Rows = 600;
    public const int RowBytes = 20_000;

    private const int BatchRows = 50;

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    /// <summary>The position before the first row.</summary>
    public string FirstToken { get; private set; } = "";

    internal DataFolder Folder { get; } = new();

    internal ServerProcess Process { get; private set; } = null!;

    /// <summary>Starts the server without rows.</summary>
    public async Task StartAsync()
    {
        var command = ServerProcess.Command(Folder.Data, "--coordinator.pChannels", "1");
        Process = await ServerProcess.StartAsync(["env", $"DOTNET_GCHeapHardLimit={256 << 20:x}", .. command]);
    }

    public async ValueTask InitializeAsync()
    {
        await StartAsync();
        await CreateAsync(Collection);
        using var client = Process.Connect();
        FirstToken = (await client.GetCollection(Collection).SubscribeAsync(subscription: "holds_the_log").FirstAsync()).Token;
        for (var first = 0; first < Rows; first += BatchRows)
        {
            await PostAsync("entities/insert", new { collectionName = Collection, data = RowsFrom(first, BatchRows) });
        }
    }

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await Process.DisposeAsync();
        Folder.Dispose();
    }

    public static object[] RowsFrom(int first, int count) =>
        [.. Enumerable.Range(first, count).Select(id => new { id, vector = new[] { id, 1 }, note = new string('x', RowBytes) })];

    public Task CreateAsync(string name) =>
        PostAsync("collections/create", new { collectionName = name, dimension = 2, @params = new { consistencyLevel = "Strong" } });

    /// <summary>Repeats the request while it gets the retriable error. Any other error fails the test.</summary>
    public async Task<JsonNode> PostAsync(string route, object body)
    {
        JsonNode answer = null!;
        await BackgroundProcess.WaitAsync([], async () =>
        {
            using var response = await _http.PostAsJsonAsync(new Uri($"http://{Process.GrpcAddress}/v2/vectordb/{route}"), body);
            answer = (await response.Content.ReadFromJsonAsync<JsonNode>())!;
            Assert.True((int)answer["code"]! is 0 or 8, $"{route}: {answer["message"]}");
            return ((int)answer["code"]!, $"{route}: {answer["message"]}");
        });
        return answer["data"]!;
    }

    public async Task<long> ClientBytesAsync()
    {
        var metrics = await _http.GetStringAsync(new Uri($"http://{Process.HttpAddress}/metrics"));
        var line = Regex.Match(metrics, @"\nminimilvus_memory_client_bytes\S* (\d+)");
        return long.Parse(line.Groups[1].Value, CultureInfo.InvariantCulture);
    }

    public async Task AssertReleasedAsync()
    {
        await BackgroundProcess.WaitAsync([], async () =>
        {
            var bytes = await ClientBytesAsync();
            return (bytes == 0 ? 0 : 1, $"expected no memory to be reserved for clients, found {bytes} bytes");
        });
        AssertMemorySufficed();
    }

    public void AssertMemorySufficed()
    {
        Assert.False(Process.HasExited, Process.Log());
        Assert.DoesNotMatch("(?i)out ?of ?memory", Process.Log());
    }
}
