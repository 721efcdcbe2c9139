using Grpc.Net.Client;
using MiniMilvus.Client;
using MiniMilvus.Contracts.Wire.Milvus;
using static MiniMilvus.EndToEnd.BucketData;

namespace MiniMilvus.EndToEnd;

/// <summary>Lazy loading from MinIO. Every fault of the cache or the bucket ends in the exact answer or a retriable error.</summary>
public sealed class BucketCacheTests(BucketData data) : IClassFixture<BucketData>, IAsyncDisposable
{
    private const string VectorColumn = "/101-", TitleColumn = "/102-", SecondChunk = "bytes=4194304-";
    private static readonly string[] s_alwaysCold = ["--queryNode.segmentIdleTimeout", "00:00:00"];
    private readonly DataFolder _cache = new(isUnderTest: false);
    private ServerProcess? _server;
    private MilvusClient _client = null!;

    private MilvusCollection Books => _client.GetCollection(Name);

    public async ValueTask DisposeAsync()
    {
        data.Proxy.Heal();
        using var cache = _cache;
        using var client = _client;
        await using var server = _server;
        if (server is { HasExited: false })
        {
            await Books.ReleaseAsync(); // Otherwise the next test's server would resume the prewarm request.
        }
    }

    [Fact]
    public async Task Load_fetches_nothing_and_prewarm_fetches_only_the_loaded_fields_and_partitions()
    {
        Tools.Require("minio");
        await StartAsync(_cache.Data);
        await AssertResidentAsync(0);
        Assert.Empty(data.Reads);

        using var channel = GrpcChannel.ForAddress($"http://{_server!.GrpcAddress}");
        var service = new MilvusService.MilvusServiceClient(channel);
        var partitions = await service.ShowPartitionsAsync(new() { CollectionName = Name });
        var archive = $"/{partitions.PartitionIDs[partitions.PartitionNames.IndexOf(Archive)]}/";
        Assert.Equal(0, (await service.ReleasePartitionsAsync(new() { CollectionName = Name, PartitionNames = { Archive } })).Code);
        await PrewarmAsync("id", "vector");
        await AssertResidentAsync(SegmentCount - 1);
        Assert.Equal((true, false, false), (WasRead(VectorColumn), WasRead(TitleColumn), WasRead(archive)));
        await data.AssertAnswersAsync(Books, hasArchive: false);
        Assert.Equal((true, false), (WasRead(TitleColumn), WasRead(archive)));

        await Books.LoadAsync();
        await AssertWarmsUpAsync();
        Assert.Empty(_server.Complaints());
    }

    [Fact]
    public async Task Answers_survive_a_kill_during_a_fetch_and_a_corrupt_or_deleted_cache()
    {
        Tools.Require("minio");
        await StartAsync(_cache.Data);
        await PrewarmAsync("vector", "title");
        var fetching = data.Proxy.FailDuringAsync(SecondChunk, stalls: true);
        var task = await Books.PrewarmAsync(loadFields: ["vector", "title", "body"]);
        await fetching.WaitAsync(Deadline);
        Assert.Equal(PrewarmState.Warming, (await _client.DescribePrewarmTaskAsync(task)).State);
        await KillAsync();
        var partial = CachedFiles("*-partial-*");
        Assert.NotEmpty(partial);
        data.Proxy.Heal();
        CorruptCache();

        await StartAsync(_cache.Data);
        await data.AssertAnswersAsync(Books);
        await _client.WaitForPrewarmAsync(task, Poll, Deadline);
        await AssertResidentAsync(SegmentCount);
        Assert.DoesNotContain(partial, File.Exists);
        Assert.True(WasRead(VectorColumn));
        await AssertWarmsUpAsync();

        Directory.Delete(_cache.Data, recursive: true);
        await data.AssertAnswersAsync(Books);
        await PrewarmAsync("id"); // Evicts the segments, whose mappings have outlived their files.
        await data.AssertAnswersAsync(Books);
        await Books.LoadAsync();
        await AssertWarmsUpAsync();
    }

    [Fact]
    public async Task Full_cache_disk_is_bypassed_and_used_again_when_it_has_space()
    {
        Tools.Require("minio");
        await using var disk = await SmallDisk.MountAsync(SegmentCount * (16 << 20));
        await StartAsync(disk.Data);
        disk.Squeeze();
        await data.AssertAnswersAsync(Books);
        await AssertWarmsUpAsync();

        // After a failed write, the cache leaves the disk alone for 30 s.
        disk.Empty();
        using var deadline = new CancellationTokenSource(Deadline);
        while (Directory.GetFiles(disk.Data, "*.idx", SearchOption.AllDirectories).Length < SegmentCount)
        {
            await Books.ReleaseAsync();
            await Task.Delay(TimeSpan.FromSeconds(2), deadline.Token);
            await AssertWarmsUpAsync();
        }
    }

    [Fact]
    public async Task Search_without_a_usable_cache_folder_fails_retriably_in_a_bucket_outage_and_recovers()
    {
        Tools.Require("minio");
        Directory.CreateDirectory(_cache.Path);
        await File.WriteAllTextAsync(_cache.Data, "a file in place of the folder");
        string[] timeout = Tools.IsLong ? [] : ["--proxy.readTimeout", "00:00:01"];
        await StartAsync(_cache.Data, [.. s_alwaysCold, .. timeout, "--cache.memoryBytesMax", "0"]);
        await RetryAsync(() => data.AssertAnswersAsync(Books));
        Assert.Contains(_cache.Data, _server!.Log(), StringComparison.Ordinal);
        Assert.True(WasRead(".idx."), "expected a search through the cold index");
        Assert.Contains("cannot be held", (await Assert.ThrowsAsync<MilvusException>(() => PrewarmAsync())).Message);

        foreach (var stalls in new[] { true, false })
        {
            var outage = data.Proxy.FailDuringAsync(VectorColumn, stalls);
            using var deadline = new CancellationTokenSource(Deadline);
            while (!outage.IsCompleted)
            {
                var error = await Assert.ThrowsAsync<MilvusException>(() => data.AssertSearchAsync(Books, 30).WaitAsync(deadline.Token));
                Assert.True(error.IsRetriable, error.Message);
            }

            data.Proxy.Heal();
            await RetryAsync(() => data.AssertSearchAsync(Books, 30));
        }

        await RetryAsync(() => data.AssertAnswersAsync(Books));
        await AssertResidentAsync(0);
    }

    [Fact]
    public async Task Restart_reuses_intact_cached_files_and_cold_reads_detect_corrupt_ones()
    {
        Tools.Require("minio");
        await StartAsync(_cache.Data);
        await PrewarmAsync();
        await KillAsync();
        await StartAsync(_cache.Data);
        await PrewarmAsync();
        Assert.False(WasRead(".col") || WasRead(".idx"), string.Join('\n', data.Reads));

        await KillAsync();
        CorruptCache();
        await StartAsync(_cache.Data, s_alwaysCold);
        await data.AssertAnswersAsync(Books);
    }

    [Fact]
    public async Task Cache_smaller_than_the_collection_stays_within_its_limit()
    {
        Tools.Require("minio");
        const int Limit = 6 << 20;
        await StartAsync(_cache.Data, "--cache.diskBytesMax", $"{Limit}");
        await data.AssertAnswersAsync(Books);
        await Books.ReleaseAsync();
        await KillAsync();
        Assert.InRange(CachedFiles().Sum(file => new FileInfo(file).Length), 1, Limit);
    }

    private static async Task RetryAsync(Func<Task> read)
    {
        using var deadline = new CancellationTokenSource(Deadline);
        while (await Record.ExceptionAsync(read) is { } error)
        {
            Assert.True(error is MilvusException { IsRetriable: true } && !deadline.IsCancellationRequested, error.ToString());
            await Task.Delay(Poll);
        }
    }

    private async Task StartAsync(string cache, params string[] settings)
    {
        data.Reads.Clear();
        _server = await data.StartServerAsync(["--cache.folder", cache, .. settings]);
        _client?.Dispose();
        _client = _server.Connect();
        await Books.LoadAsync();
        await Books.WaitForCollectionLoadAsync(Poll, Deadline);
    }

    private async Task KillAsync()
    {
        await using var server = _server!;
        _server = null;
        await server.KillAsync();
    }

    private async Task PrewarmAsync(params string[] fields) =>
        await _client.WaitForPrewarmAsync(await Books.PrewarmAsync(loadFields: fields), Poll, Deadline);

    private async Task AssertWarmsUpAsync()
    {
        await PrewarmAsync();
        await AssertResidentAsync(SegmentCount);
        data.Reads.Clear();
        await data.AssertAnswersAsync(Books);
        Assert.Empty(data.Reads);
    }

    private async Task AssertResidentAsync(int expected)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        var lines = (await http.GetStringAsync(new Uri($"http://{_server!.HttpAddress}/metrics"))).Split('\n');
        Assert.Equal((expected, SegmentCount - expected), (Gauge("resident"), Gauge("cold")));

        int Gauge(string state) => int.Parse(
            lines.Single(line => line.StartsWith($"minimilvus_querynode_{state}_segments", StringComparison.Ordinal)).Split(' ')[1]);
    }

    private bool WasRead(string pathPart) => data.Reads.Any(path => path.Contains(pathPart, StringComparison.Ordinal));

    private string[] CachedFiles(string pattern = "mmcache*") => Directory.GetFiles(_cache.Data, pattern, SearchOption.AllDirectories);

    private void CorruptCache()
    {
        Assert.Equal(SegmentCount, CachedFiles("*.idx").Length);
        foreach (var file in CachedFiles())
        {
            // The header and the length stay intact, so only a checksum reveals the damage.
            var bytes = File.ReadAllBytes(file);
            for (var at = bytes.Length / 8; at < bytes.Length * 7 / 8; at += 101)
            {
                bytes[at] ^= 0x80;
            }

            File.WriteAllBytes(file, bytes);
        }
    }
}
