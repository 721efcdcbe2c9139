using System.Diagnostics;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Benchmarks.VectorServers;
using MiniMilvus.Conformance.S3;
using MiniMilvus.Launcher;

namespace MiniMilvus.Benchmarks.Bucket;

/// <summary>Serving collections from MinIO with 50 ms added to each request. README.md describes the parts.</summary>
internal static class BucketBenchmark
{
    /// <summary>The vectors alone then take just over ten times the memory limit.</summary>
    private const int LimitRowsPerMiB = 3_500;
    private static readonly string[] s_parts = ["cold", "first", "warm", "restart", "segments", "limit", "idle", "writer"];

    /// <param name="parts">All if empty.</param>
    /// <param name="option">The value of a numeric option, if given.</param>
    /// <param name="files">The .fbin files of the rows and of the queries, or none for synthetic vectors.</param>
    public static async Task RunAsync(Report report, List<string> parts, Func<string, int?> option, List<string> files)
    {
        if (parts.Except(s_parts).FirstOrDefault() is { } unknown)
        {
            throw new ArgumentException($"bucket: expected one of {string.Join(", ", s_parts)}; found '{unknown}'");
        }

        _ = BackgroundProcess.Find("minio") ?? throw new FileNotFoundException("bucket: minio is not in PATH");
        await using var minio = await MinioServer.StartAsync();
        await using var proxy = new LatencyProxy(minio.Options.Endpoint!);
        await proxy.StartAsync();
        var began = Stopwatch.GetTimestamp();
        if (s_parts[..4].Any(IsWanted))
        {
            await using var remote = new Deployment("search", proxy, minio.Options);
            var searches = await CacheBenchmark.IngestAsync(report, remote, await WorkloadAsync(option("--rows") ?? 100_000));
            // The parts that prewarm come last, because a prewarm request outlives a restart.
            await RunPartAsync("cold", searches.ColdAsync);
            await RunPartAsync("first", searches.FirstAsync);
            await RunPartAsync("warm", searches.WarmAsync);
            await RunPartAsync("restart", searches.RestartAsync);
        }

        await RunPartAsync("segments", async () =>
        {
            await using var remote = new Deployment("segments", proxy, minio.Options);
            await new ManySegmentsBenchmark(report, remote, await WorkloadAsync(option("--rows") ?? 100_000)).RunAsync();
        });
        await RunPartAsync("limit", async () =>
        {
            await using var remote = new Deployment("limit", proxy, minio.Options);
            var mebibytes = option("--memory") ?? 128;
            var workload = await WorkloadAsync(option("--limit-rows") ?? (mebibytes * LimitRowsPerMiB));
            await new LimitBenchmark(report, remote, workload, (long)mebibytes << 20).RunAsync();
        });
        await RunPartAsync("idle", async () =>
        {
            await using var remote = new Deployment("idle", proxy, minio.Options);
            await new IdleBenchmark(report, remote, await WorkloadAsync(1_000)).RunAsync(option("--collections") ?? 1_000);
        });
        await RunPartAsync("writer", async () =>
        {
            await WriterBenchmark.RunAsync(report, proxy, minio.Options, hasBudget: true);
            await WriterBenchmark.RunAsync(report, proxy, minio.Options, hasBudget: false);
        });

        bool IsWanted(string part) => parts.Count == 0 || parts.Contains(part);

        async Task<BucketWorkload> WorkloadAsync(int rows) => new(files switch
        {
            [] => await Dataset.OpenAsync(report, [], rows),
            [var vectors, var queries] => await Dataset.ReadAsync(vectors, queries, rows),
            _ => throw new ArgumentException("bucket: expected both --vectors and --queries, or neither"),
        }, option("--ef"));

        async Task RunPartAsync(string part, Func<Task> run)
        {
            if (IsWanted(part))
            {
                await CheckAsync(report, part, run);
                report.Note($"{part}: finished at {Stopwatch.GetElapsedTime(began).TotalSeconds:N0} s");
            }
        }
    }

    /// <summary>Reports an error as a failed check, so that the remaining parts still run.</summary>
    public static async Task CheckAsync(Report report, string name, Func<Task> run)
    {
        try
        {
            await run();
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            report.Check($"{name} completes", false, e.Message);
        }
    }
}
