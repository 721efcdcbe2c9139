using Grpc.Net.Client;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Client;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Storage.S3;

namespace MiniMilvus.Benchmarks.Bucket;

/// <summary>A standalone server whose data outlives its restarts. Metadata is always in a local folder.</summary>
/// <param name="bucket">Null stores the data in that folder too.</param>
internal sealed class Deployment(string name, LatencyProxy proxy, S3Options? bucket) : IAsyncDisposable
{
    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(10);
    private readonly string _folder = Directory.CreateDirectory(Bench.NewFolder($"bucket-{name}")).FullName;
    private (ServerProcess Server, MilvusClient Client)? _running;

    public LatencyProxy Proxy => proxy;

    public string[] LogSettings { get; init; } =
    [
        "--woodpecker.logstore.segmentSyncPolicy.maxInterval", "00:00:00", "--woodpecker.logstore.segmentCompactionPolicy.enabled", "false",
    ];

    public ServerProcess Server => _running!.Value.Server;

    public MilvusClient Client => _running!.Value.Client;

    public string CacheFolder => Path.Combine(_folder, "cache");

    /// <summary>Starts the server without added latency.</summary>
    public Task StartForIngestAsync(params string[] settings) => RestartAsync(settings, addsLatency: false);

    public async Task RestartAsync(string[] settings, bool keepsCache = false, long heapBytesMax = 0, bool addsLatency = true)
    {
        await StopAsync();
        if (!keepsCache && Directory.Exists(CacheFolder))
        {
            Directory.Delete(CacheFolder, recursive: true);
        }

        string[] storage = bucket is null ? [] :
        [
            "--storageType", "Remote", "--minio.cloudProvider", "minio", "--minio.address", proxy.Address, "--minio.rootPath", name,
            "--minio.accessKeyId", bucket.Credentials!.AccessKeyId, "--minio.secretAccessKey", bucket.Credentials.SecretKey,
            .. LogSettings,
            "--cache.folder", CacheFolder,
        ];
        proxy.AddsLatency = addsLatency;
        // A compaction would change the files under measurement, and its reads would count as those of a search.
        var server = await ServerProcess.StartProgramAsync(
            ServerProcess.OwnProgram, Path.Combine(_folder, "data"),
            heapBytesMax > 0 ? [("DOTNET_GCHeapHardLimit", $"{heapBytesMax:x}")] : [],
            [.. storage, "--dataCoord.enableCompaction", "false", .. settings]);
        _running = (server, server.Connect());
    }

    /// <summary>Loads a collection unless it is loaded already, and waits until it can be searched.</summary>
    public async Task<MilvusCollection> LoadAsync(string collectionName)
    {
        var collection = Client.GetCollection(collectionName);
        await collection.LoadAsync();
        await collection.WaitForCollectionLoadAsync(TimeSpan.FromMilliseconds(10), Timeout);
        return collection;
    }

    public async Task PrewarmAsync(string collectionName)
    {
        using var channel = GrpcChannel.ForAddress($"http://{Server.Grpc}");
        using var timeout = new CancellationTokenSource(Timeout);
        var service = new MilvusService.MilvusServiceClient(channel);
        var task = await service.PrewarmAsync(new PrewarmRequest { CollectionName = collectionName });
        DescribePrewarmTaskResponse found;
        do
        {
            await Task.Delay(100, timeout.Token);
            found = await service.DescribePrewarmTaskAsync(new DescribePrewarmTaskRequest { TaskID = task.TaskID });
        }
        while (found.State is PrewarmTaskState.Pending or PrewarmTaskState.Warming);

        if (found.State != PrewarmTaskState.Completed)
        {
            throw new InvalidOperationException($"prewarm {task}: expected it to complete, found {found}");
        }
    }

    /// <summary>The size of all segment files in the bucket, including indexes.</summary>
    public async Task<long> StoredBytesAsync(Report report)
    {
        using var store = await S3ObjectStore.OpenAsync(bucket! with { RootPath = name }, TimeProvider.System, default);
        var files = store.ListAsync("segments/", default).ToBlockingEnumerable().ToList();
        var bytes = files.Sum(file => file.Bytes);
        report.Note($"{name}: {bytes / 1e6:N0} MB in {files.Count(file => Path.GetExtension(file.Key) == ".json"):N0} segments");
        return bytes;
    }

    public async Task StopAsync()
    {
        if (_running is var (server, client))
        {
            (_running, proxy.AddsLatency) = (null, false);
            client.Dispose();
            await server.StopAsync();
            await server.DisposeAsync();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        Directory.Delete(_folder, recursive: true);
    }
}
