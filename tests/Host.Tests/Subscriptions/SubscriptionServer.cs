using System.Net.Http.Json;
using System.Text.Json;
using Grpc.Core;
using Grpc.Net.Client;
using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Host.Tests.Keys;

namespace MiniMilvus.Host.Tests.Subscriptions;

/// <summary>An in-process server with frequent watermarks and tiny subscriber buffers.</summary>
public sealed class SubscriptionServer : IAsyncLifetime
{
    public const string Root = "root:Milvus";

    private readonly TemporaryFolder _folder = new();
    private readonly PausedImports _imports = new();
    private GrpcChannel _channel = null!;

    internal Func<HostOptions, HostOptions> Configure { get; set; } = options => options;

    internal ServerHooks Hooks { get; set; } = ServerHooks.None;

    internal MiniMilvusServer Server { get; private set; } = null!;

    internal SubscriptionService.SubscriptionServiceClient Client => new(_channel);

    internal MilvusService.MilvusServiceClient Milvus => new(_channel);

    public string Folder => _folder.Path;

    private HttpClient Http { get; } = new(new SocketsHttpHandler { UseProxy = false });

    public static Metadata Login(string login = Root) => new() { { "authorization", $"Bearer {login}" } };

    public static async Task UntilAsync(Func<Task<bool>> condition)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        while (!await condition())
        {
            await Task.Delay(20, limit.Token);
        }
    }

    public async ValueTask InitializeAsync()
    {
        var options = TestHost.In(Folder) with
        {
            Common = new() { RetentionDuration = TimeSpan.FromDays(1) },
            Proxy = new()
            {
                WatermarkInterval = TimeSpan.FromMilliseconds(30),
                SubscriberReportInterval = TimeSpan.FromMilliseconds(200),
                SubscriberBufferBytes = 1024,
                ReadTimeout = TimeSpan.FromMinutes(2),
                AppendTimeout = TimeSpan.FromMinutes(2),
                DdlTimeout = TimeSpan.FromMinutes(2),
            },
        };
        Server = await MiniMilvusServer.StartAsync(Configure(options), Hooks with { Imports = _imports.Wrap }, default);
        _channel = GrpcChannel.ForAddress(
            $"http://{Server.GrpcAddress}", new() { HttpHandler = new SocketsHttpHandler { UseProxy = false } });
    }

    /// <param name="copy">Replaces the data folder. A copy that was just taken simulates a crash.</param>
    public async Task RestartAsync(Dictionary<string, byte[]>? copy = null)
    {
        await Server.DisposeAsync();
        _channel.Dispose();
        if (copy is not null)
        {
            Directory.Delete(Folder, recursive: true);
            foreach (var (path, bytes) in copy)
            {
                Directory.CreateDirectory(Path.GetDirectoryName(path)!);
                await File.WriteAllBytesAsync(path, bytes);
            }
        }

        await InitializeAsync();
    }

    /// <summary>The files at one instant, even of a running server: they are read until two passes agree.</summary>
    public async Task<Dictionary<string, byte[]>> CopyAsync()
    {
        Dictionary<string, byte[]> copy = [];
        await UntilAsync(async () =>
        {
            (var earlier, copy) = (copy, []);
            try
            {
                foreach (var path in Directory.GetFiles(Folder, "*", SearchOption.AllDirectories).Where(p => Path.GetFileName(p) != "LOCK"))
                {
                    await using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
                    await file.ReadExactlyAsync(copy[path] = new byte[file.Length]);
                }
            }
            catch (IOException e) when (e is FileNotFoundException or DirectoryNotFoundException or EndOfStreamException)
            {
                return false; // The server changed a file during this pass.
            }

            return copy.Count == earlier.Count && copy.All(f => earlier.TryGetValue(f.Key, out var old) && old.SequenceEqual(f.Value));
        });
        return copy;
    }

    public async ValueTask DisposeAsync()
    {
        _channel.Dispose();
        Http.Dispose();
        await Server.DisposeAsync();
        _folder.Delete();
    }

    public async Task<HttpResponseMessage> SendAsync(string route, object body, string login = Root, string? key = null)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"http://{Server.GrpcAddress}/v2/vectordb/{route}");
        request.Content = JsonContent.Create(body);
        request.Headers.Add("Authorization", $"Bearer {login}");
        request.Headers.Add("Request-Timeout", "120");
        if (key is not null)
        {
            request.Headers.Add("Idempotency-Key", key);
        }

        return await Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
    }

    public async Task<JsonElement> PostAsync(string route, object body, string? key = null)
    {
        using var response = await SendAsync(route, body, key: key);
        var answer = JsonElement.Parse(await response.Content.ReadAsStringAsync());
        Assert.True(answer.GetProperty("code").GetInt32() == 0, $"{route}: {answer}");
        return answer.GetProperty("data");
    }

    public async Task<JsonElement> ClusterAsync() =>
        JsonElement.Parse(await Http.GetStringAsync(new Uri($"http://{Server.HttpAddress}/webui/cluster.json")));

    public Task<Stream> LiveEventsAsync() => Http.GetStreamAsync(new Uri($"http://{Server.HttpAddress}/webui/events"));

    /// <summary>A loaded collection with the key "id", a vector and dynamic fields.</summary>
    public async Task CreateAsync(string name, int shards = 2)
    {
        await PostAsync("collections/create", new { collectionName = name, dimension = 2, @params = new { shardsNum = shards } });
        await LoadedAsync(name);
    }

    public Task LoadedAsync(string name) => UntilAsync(async () =>
        (await PostAsync("collections/get_load_state", new { collectionName = name })).GetProperty("loadState").GetString()
            == "LoadStateLoaded");

    /// <summary>Inserts or upserts rows whose dynamic field "v" has the value.</summary>
    public Task WriteAsync(string verb, string name, int v, IEnumerable<int> ids, string partition = "", string? key = null) =>
        PostAsync($"entities/{verb}", new { collectionName = name, partitionName = partition, data = Rows(v, ids) }, key);

    /// <inheritdoc cref="Duplicates.AddDuplicatesAsync"/>
    public Task AddDuplicatesAsync(string name, int v, IEnumerable<int> ids) => Milvus.AddDuplicatesAsync(name, Rows(v, ids));

    /// <param name="meanwhile">Runs when the rows are in the log, but not yet visible.</param>
    public async Task ImportAsync(
        string name, int v, IEnumerable<int> ids, string partition = "", Func<Task>? meanwhile = null, bool fails = false)
    {
        await File.WriteAllTextAsync(Path.Combine(Folder, "import", "rows.json"), JsonSerializer.Serialize(Rows(v, ids)));
        await File.WriteAllTextAsync(Path.Combine(Folder, "import", PausedImports.LastFile), fails ? "[{" : "[]");
        string[][] files = [["rows.json"], [PausedImports.LastFile]];
        var paused = _imports.Pause();
        var job = await PostAsync("jobs/import/create", new { collectionName = name, partitionName = partition, files });
        await paused.WaitAsync(TimeSpan.FromMinutes(2));
        await (meanwhile?.Invoke() ?? Task.CompletedTask);
        _imports.Continue();
        var state = "";
        await UntilAsync(async () =>
            (state = (await PostAsync("jobs/import/describe", job)).GetProperty("state").GetString()) is "Completed" or "Failed");
        Assert.Equal(fails ? "Failed" : "Completed", state);
    }

    public async Task CompactAsync(string name)
    {
        await PostAsync("collections/flush", new { collectionName = name });
        var job = await Milvus.ManualCompactionAsync(new() { CollectionName = name });
        await UntilAsync(async () =>
            (await Milvus.GetCompactionStateAsync(new() { CompactionID = job.CompactionID })).State == CompactionState.Completed);
    }

    public async Task ForkAsync(string name, string target)
    {
        var fork = new RestoreSnapshotRequest
        {
            CollectionName = name, TargetCollectionName = target, Base = new() { Properties = { ["minimilvus.at"] = "now" } },
        };
        Assert.Equal("", (await Milvus.RestoreSnapshotAsync(fork)).Status.Reason);
        await PostAsync("collections/load", new { collectionName = target });
        await LoadedAsync(target);
    }

    public Task DeleteAsync(string name, string filter) => PostAsync("entities/delete", new { collectionName = name, filter });

    public async Task<ulong> NowAsync() => (await Milvus.AllocTimestampAsync(new AllocTimestampRequest(), Login())).Timestamp;

    internal EventReader Subscribe(SubscribeRequest request, string login = Root) => new(Client.Subscribe(request, Login(login)));

    /// <summary>Starts now, and returns after the first watermark.</summary>
    internal async Task<EventReader> FollowAsync(string name, string subscription = "", string login = Root)
    {
        var reader = Subscribe(new() { CollectionName = name, Subscription = subscription }, login);
        Assert.Equal(Event.Types.Op.Watermark, (await reader.NextAsync()).Op);
        return reader;
    }

    /// <summary>The changes from a starting point to the present.</summary>
    internal async Task<List<Event>> ReadAsync(SubscribeRequest request)
    {
        using var reader = Subscribe(request);
        return await reader.UntilAsync(await NowAsync());
    }

    internal async Task<SubscribeResponse> FailureAsync(SubscribeRequest request, string login = Root)
    {
        using var reader = Subscribe(request, login);
        return await reader.FailureAsync();
    }

    /// <summary>Whether the stream fails as too old before any event.</summary>
    internal async Task<bool> IsTooOldAsync(SubscribeRequest request)
    {
        using var call = Client.Subscribe(request, deadline: DateTime.UtcNow.AddMinutes(2));
        return await call.ResponseStream.MoveNext() && call.ResponseStream.Current is { TooOld: true, Status.Retriable: false };
    }

    private static IEnumerable<object> Rows(int v, IEnumerable<int> ids) => ids.Select(id => new { id, vector = new[] { id, 1 }, v });
}
