using System.Net.Http.Json;
using System.Text.Json;

namespace MiniMilvus.EndToEnd.Damage;

/// <summary>A deployment whose server a test stops, damages and starts again. Logs are truncated and files erased within seconds.</summary>
internal sealed class Site(FakeS3? bucket = null) : IAsyncDisposable
{
    private static readonly string[] s_waits =
    [
        "common.retentionDuration", "dataCoord.gc.dropTolerance", "woodpecker.segmentAgeMax", "woodpecker.logstore.retentionPolicy.ttl",
        "streamingNode.truncationInterval", "queryNode.reportInterval", "dataNode.idleCheckpointInterval", "dataNode.retryDelayMax",
    ];

    private readonly DataFolder _folder = new();
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private ServerProcess? _server;

    public string Data => _folder.Data;

    /// <summary>False keeps the default waits, so that nothing is deleted during a test.</summary>
    public bool IsHurried { get; init; } = true;

    /// <summary>Required for reading metrics. Servers in one process share them, and one that stops removes them for all.</summary>
    public bool HasOwnProcess { get; init; }

    public ServerProcess Server => _server ?? throw new InvalidOperationException("the server is stopped");

    private string[] Settings =>
    [
        "--coordinator.pChannels", "1", "--dataCoord.compaction.enableAutoCompaction", "false",
        .. s_waits.Where(_ => IsHurried).SelectMany(name => new[] { $"--{name}", "1s" }),
        .. bucket is null ? [] : (string[])
        [
            "--storageType", "remote", "--minio.address", $"{bucket.Endpoint}", "--minio.bucketName", FakeS3.Bucket,
            "--minio.accessKeyId", FakeS3.AccessKey, "--minio.secretAccessKey", FakeS3.SecretKey, "--minio.rootPath", "files",
        ],
    ];

    public string PathOf(string name) => Path.Combine(_folder.Path, name);

    public async Task StartAsync() =>
        _server = await (HasOwnProcess ? ServerProcess.StartAsync(Data, Settings) : ServerProcess.HostAsync(Data, Settings));

    public async Task StopAsync()
    {
        await using var server = Interlocked.Exchange(ref _server, null);
        await (server?.StopAsync() ?? Task.CompletedTask);
    }

    /// <summary>Runs a command, and checks its exit code and a part of its output.</summary>
    public async Task ExpectAsync(int code, string text, params string[] command)
    {
        var run = await RunAsync(command);
        Assert.True(run.Code == code && run.Output.Contains(text, StringComparison.Ordinal), $"exit code {run.Code}: {run.Output}");
    }

    public Task<(int Code, string Output)> RunAsync(params string[] command)
    {
        var port = _server?.HttpAddress.Split(':')[^1] ?? "0";
        return Verbs.RunAsync([.. command, "--data", Data, "--grpc-port", "0", "--http-port", port, .. Settings]);
    }

    public async Task<string> PageAsync(string path)
    {
        using var response = await _http.GetAsync(new Uri($"http://{Server.HttpAddress}{path}"));
        return await response.Content.ReadAsStringAsync();
    }

    /// <summary>Returns the data of a REST request as JSON, or "error: " and the message.</summary>
    public async Task<string> AskAsync(string route, object request)
    {
        using var response = await _http.PostAsJsonAsync($"http://{Server.GrpcAddress}/v2/vectordb/{route}", request);
        var reply = await response.Content.ReadFromJsonAsync<JsonElement>();
        return reply.GetProperty("code").GetInt32() == 0 ? $"{reply.GetProperty("data")}" : $"error: {reply.GetProperty("message")}";
    }

    public async Task PostAsync(string route, object request) => AssertOk(await AskAsync(route, request));

    public Task CreateAsync(string collectionName) => PostAsync("collections/create", new { collectionName, dimension = 2 });

    public Task FlushAsync(string collectionName) => PostAsync("collections/flush", new { collectionName });

    public async Task ForkAsync(string source, string collectionName)
    {
        await PostAsync("snapshots/create", new { collectionName = source, snapshotName = "s" });
        await PostAsync(
            "snapshots/restore", new { snapshotName = "s", sourceCollectionName = source, targetCollectionName = collectionName });
        await PostAsync("collections/load", new { collectionName });
    }

    public async Task InsertAsync(string collection, params int[] keys) => AssertOk(await TryInsertAsync(collection, keys));

    /// <summary>Each row contains the text "COLLECTION-row-KEY".</summary>
    public Task<string> TryInsertAsync(string collectionName, params int[] keys) => AskAsync("entities/insert", new
    {
        collectionName,
        data = keys.Select(id => new { id, vector = new[] { id, 1 }, text = $"{collectionName}-row-{id}" }),
    });

    /// <summary>The keys in order, separated by spaces, or the error.</summary>
    public async Task<string> KeysAsync(string collectionName, string consistencyLevel = "Strong")
    {
        var rows = await AskAsync("entities/query", new { collectionName, filter = "id > 0", consistencyLevel });
        return rows[0] != '[' ? rows
            : string.Join(' ', JsonElement.Parse(rows).EnumerateArray().Select(row => row.GetProperty("id").GetInt32()).Order());
    }

    public string[] FilesWith(string text, string folder = "")
    {
        try
        {
            return Array.FindAll(Directory.GetFiles(Path.Combine(Data, folder), "*", SearchOption.AllDirectories), file =>
                !file.Contains("LOCK", StringComparison.Ordinal) && File.ReadAllText(file).Contains(text, StringComparison.Ordinal));
        }
        catch (IOException e) when (e is FileNotFoundException or DirectoryNotFoundException && Directory.Exists(Data))
        {
            return FilesWith(text, folder); // The server deleted it during the scan.
        }
    }

    public Task UntilErasedAsync(string text, string folder = "") =>
        UntilAsync("[]", () => Task.FromResult($"[{string.Join(' ', FilesWith(text, folder))}]"));

    public async Task UntilAsync(string text, Func<Task<string>> read)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        while (await read() is var found && !found.Contains(text, StringComparison.Ordinal))
        {
            Assert.False(limit.IsCancellationRequested, $"expected '{text}', found '{found}'\n{_server?.Log()}");
            await Task.Delay(200);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _http.Dispose();
        _folder.Dispose();
    }

    private static void AssertOk(string reply) => Assert.False(reply.StartsWith("error", StringComparison.Ordinal), reply);
}
