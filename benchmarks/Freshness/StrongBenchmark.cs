using System.Diagnostics;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Client;
using MiniMilvus.Conformance.S3;
using MiniMilvus.Launcher;

namespace MiniMilvus.Benchmarks.Freshness;

/// <summary>The latency of Strong and Eventually searches with the log in MinIO, while another client writes.</summary>
internal static class StrongBenchmark
{
    private const int Dimension = 384, Rows = 10_000, RowsPerInsert = 10, Shards = 4;
    private static readonly TimeSpan s_interval = TimeSpan.FromMilliseconds(20), s_phase = TimeSpan.FromSeconds(6);
    private static readonly Vectors s_vectors = new(Dimension, 1);

    public static async Task RunAsync(Report report)
    {
        _ = BackgroundProcess.Find("minio") ?? throw new FileNotFoundException("strong: minio is not in PATH");
        await using var minio = await MinioServer.StartAsync();
        await using var server = await ServerProcess.StartAsync(Bench.NewFolder("strong"),
            "--storageType", "Remote", "--minio.cloudProvider", "minio", "--minio.address", $"{minio.Options.Endpoint}",
            "--minio.rootPath", "strong", "--minio.accessKeyId", minio.Options.Credentials!.AccessKeyId,
            "--minio.secretAccessKey", minio.Options.Credentials.SecretKey);
        using MilvusClient writer = server.Connect(), reader = server.Connect();
        var written = await Bench.CollectionAsync(writer, "strong", Dimension, Shards);
        var read = reader.GetCollection(written.Name);
        await Bench.FillAsync(written, s_vectors.Make(Rows, 0), 1_000, 4, Dimension);
        await SearchAsync(read, pauseMsMax: 0); // Warms up the server while it indexes.
        await SearchAsync(read, pauseMsMax: 0);

        var searching = SearchAsync(read, pauseMsMax: 10);
        await WriteUntilAsync(written, searching);
        var (strong, eventually) = await searching;
        report.Add(Measurement.RatioAtMost("Strong search during writes, p50", strong, "ms", 2, eventually, "Eventually"));
    }

    /// <summary>An open loop, so that writes are pending nearly all the time.</summary>
    private static async Task WriteUntilAsync(MilvusCollection collection, Task done)
    {
        var inserts = new List<Task>();
        using var timer = new PeriodicTimer(s_interval);
        for (var id = Rows; !done.IsCompleted && await timer.WaitForNextTickAsync(); id += RowsPerInsert)
        {
            inserts.Add(collection.InsertAsync(Bench.Rows(id, RowsPerInsert, s_vectors.Make(RowsPerInsert, id), Dimension)));
        }

        await Task.WhenAll(inserts);
    }

    /// <summary>Alternates between the two levels, one search at a time, and returns their medians in milliseconds.</summary>
    private static async Task<(double Strong, double Eventually)> SearchAsync(MilvusCollection collection, int pauseMsMax)
    {
        var (random, clock) = (new Random(1), Stopwatch.StartNew());
        List<double>[] times = [[], []];
        for (var i = 0; i < 2 || clock.Elapsed < s_phase; i++)
        {
            var query = s_vectors.Make(1, (100 * Rows) + i);
            var parameters = new SearchParameters { ConsistencyLevel = i % 2 == 0 ? ConsistencyLevel.Strong : ConsistencyLevel.Eventually };
            await Task.Delay(random.Next(pauseMsMax + 1));
            var began = clock.Elapsed;
            await collection.SearchAsync("vector", [new ReadOnlyMemory<float>(query)], SimilarityMetricType.L2, 10, parameters);
            times[i % 2].Add((clock.Elapsed - began).TotalMilliseconds);
        }

        return (Bench.Median(times[0]), Bench.Median(times[1]));
    }
}
