using System.Collections.Concurrent;
using MiniMilvus.Client;
using MiniMilvus.Conformance.S3;

namespace MiniMilvus.EndToEnd;

/// <summary>A released collection in MinIO, with indexed segments and deletes, and the exact answers to reads of it.</summary>
public sealed class BucketData : IAsyncLifetime
{
    internal const string Name = "books";

    /// <summary>The partition of the last segment.</summary>
    internal const string Archive = "archive";

    // Large enough to be searched through the cold index.
    private const int SegmentRows = 2100, Dimension = 128, TopK = 5;

    private readonly DataFolder _folder = new(isUnderTest: false);
    private readonly float[][] _vectors = [.. Enumerable.Range(0, SegmentCount * SegmentRows).Select(VectorOf)];
    private MinioServer? _minio;

    internal static int SegmentCount => Tools.IsLong ? 8 : 3;

    internal static TimeSpan Poll => TimeSpan.FromMilliseconds(20);

    internal static TimeSpan Deadline => TimeSpan.FromSeconds(90);

    internal Relay Proxy { get; private set; } = null!;

    /// <summary>The path of each GET of a segment file.</summary>
    internal ConcurrentQueue<string> Reads { get; } = new();

    public async ValueTask InitializeAsync()
    {
        if (Tools.IsOnPath("minio"))
        {
            _minio = await MinioServer.StartAsync();
            Proxy = new Relay(_minio.Options.Endpoint!.Port) { OnGet = RecordRead };
            await FillAsync();
        }
    }

    public async ValueTask DisposeAsync()
    {
        Proxy?.Dispose();
        await (_minio?.DisposeAsync() ?? default);
        _folder.Dispose();
    }

    internal Task<ServerProcess> StartServerAsync(params string[] settings) => ServerProcess.StartAsync(_folder.Data,
    [
        "--storageType", "remote", "--minio.cloudProvider", "minio", "--minio.address", Proxy.Url,
        "--minio.accessKeyId", MinioServer.User, "--minio.secretAccessKey", MinioServer.Secret,
        "--dataCoord.enableCompaction", "false", .. settings,
    ]);

    /// <summary>Searches with and without a filter, queries and counts.</summary>
    internal async Task AssertAnswersAsync(MilvusCollection books, bool hasArchive = true)
    {
        var live = LiveKeys(hasArchive).ToList();
        for (var query = 0; query < (Tools.IsLong ? 20 : 2); query++)
        {
            await AssertSearchAsync(books, query, "", live);
            await AssertSearchAsync(books, query, "not title like '%0'", live.Where(key => key % 10 != 0));
        }

        var rows = await books.QueryAsync("title like '%77'", new QueryParameters { OutputFields = { "id" } });
        Assert.Equal(live.Where(key => key % 100 == 77), rows.Column<long>("id").Data.Order());
        Assert.Equal(live.Count, await books.CountAsync());
    }

    internal Task AssertSearchAsync(MilvusCollection books, int query) => AssertSearchAsync(books, query, "", LiveKeys(hasArchive: true));

    private static IEnumerable<long> LiveKeys(bool hasArchive) =>
        Enumerable.Range(0, (hasArchive ? SegmentCount : SegmentCount - 1) * SegmentRows)
            .Where(key => key % 11 != 0).Select(key => (long)key);

    private static string TitleOf(long key) => $"book {key}";

    /// <summary>Small, tight clusters that span all segments, so that an approximate search finds the exact neighbors.</summary>
    private static float[] VectorOf(int key)
    {
        var (center, noise) = (Ledger.VectorOf(key % 499), new Random(key));
        return [.. Enumerable.Range(0, Dimension).Select(i => center[i % center.Length] + (noise.NextSingle() / 5))];
    }

    private async Task AssertSearchAsync(MilvusCollection books, int query, string filter, IEnumerable<long> matching)
    {
        var vector = _vectors[query * 11]; // The nearest row is a deleted one.
        var found = await books.SearchAsync<float>("vector", [vector], SimilarityMetricType.L2, TopK,
            new SearchParameters { Expression = filter, OutputFields = { "title" }, ExtraParameters = { ["ef"] = "256" } });
        var expected = matching.OrderBy(SquaredDistance).Take(TopK).ToList();
        Assert.Equal(expected, found.Ids.LongIds);
        Assert.Equal(expected.Select(SquaredDistance), found.Scores, (a, b) => Math.Abs(a - b) < 1e-3);
        Assert.Equal(expected.Select(TitleOf), found.FieldsData.Column<string>("title").Data);

        float SquaredDistance(long key)
        {
            var (row, sum) = (_vectors[key], 0f);
            for (var i = 0; i < Dimension; i++)
            {
                sum += (row[i] - vector[i]) * (row[i] - vector[i]);
            }

            return sum;
        }
    }

    private void RecordRead(string get)
    {
        if (get.Split(' ', '?') is [_, var path, ..] && path.Contains("/segments/", StringComparison.Ordinal))
        {
            Reads.Enqueue(path);
        }
    }

    private async Task FillAsync()
    {
        await using var server = await StartServerAsync();
        using var client = server.Connect();
        var books = await client.CreateCollectionAsync(Name,
        [
            FieldSchema.Create<long>("id", isPrimaryKey: true), FieldSchema.CreateFloatVector("vector", Dimension),
            FieldSchema.CreateVarchar("title", 20), FieldSchema.CreateVarchar("body", 2048),
        ], ConsistencyLevel.Strong);
        await books.CreatePartitionAsync(Archive);
        await books.CreateIndexAsync("vector", IndexType.Hnsw, SimilarityMetricType.L2);
        var all = Enumerable.Range(0, _vectors.Length).Select(key => (long)key).ToList();
        foreach (var keys in all.Chunk(SegmentRows))
        {
            var body = new string('x', keys[0] == 0 ? 2048 : 1); // One file is larger than a download chunk of 4 MiB.
            await books.InsertAsync(
            [
                FieldData.Create<long>("id", keys), FieldData.CreateVarChar("title", keys.Select(TitleOf).ToList()),
                FieldData.CreateVarChar("body", keys.Select(_ => body).ToList()),
                FieldData.CreateFloatVector("vector", keys.SelectMany(key => _vectors[key]).ToArray(), Dimension),
            ], keys[^1] == all[^1] ? Archive : null);
            await books.FlushAsync(Poll, Deadline);
        }

        await books.DeleteAsync($"id in [{string.Join(',', all.Except(LiveKeys(hasArchive: true)))}]");
        await books.FlushAsync(Poll, Deadline);
        var error = await Record.ExceptionAsync(() => books.WaitForIndexBuildAsync("vector", waitingInterval: Poll, timeout: Deadline));
        Assert.True(error is null, $"{error?.Message}\n-- server --\n{server.Log()}");
        Assert.Equal(0, await server.StopAsync());
    }
}
