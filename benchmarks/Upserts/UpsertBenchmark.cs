using System.Diagnostics;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Client;

namespace MiniMilvus.Benchmarks.Upserts;

/// <summary>
/// The same few keys upserted over and over, beside inserts of as many distinct keys: rows a second, peak memory, and Strong searches
/// beside a steady rate of writes. Two fresh servers, one after the other; client and server share the machine.
/// </summary>
internal static class UpsertBenchmark
{
    private const int Keys = 1_000;
    private const int Batch = 1_000;
    private const int InFlight = 4;
    private const int SteadyBatch = 100;
    private const double SteadyRate = 1_000;
    private static readonly TimeSpan s_steadyTime = TimeSpan.FromSeconds(30);

    public static async Task RunAsync(Report report, int rows)
    {
        var inserts = await RunAsync(report, "inserts of distinct keys", rows, isUpsert: false);
        foreach (var (name, count) in new[] { ("upserts of 1,000 keys", rows), ("ten times the upserts", 10 * rows) })
        {
            var upserts = await RunAsync(report, name, count, isUpsert: true);
            report.Add(
                Measurement.RatioAtLeast($"{name}: rows written", upserts.Rate, "rows/s", 0.7, inserts.Rate, "inserts of distinct keys"));
            report.Add(Measurement.RatioAtMost(
                $"{name}: peak memory", upserts.PeakBytes / 1e6, "MB", 1, inserts.PeakBytes / 1e6, "inserts of distinct keys"));
            report.Add(
                Measurement.RatioAtMost($"{name}: Strong search p99 beside {SteadyRate:N0} rows/s", upserts.P99, "ms", 1.5, inserts.P99,
                    "inserts of distinct keys"));
        }
    }

    private static async Task<Outcome> RunAsync(Report report, string name, int rows, bool isUpsert)
    {
        await using var server = await ServerProcess.StartAsync(Bench.NewFolder("upserts"));
        using var writer = server.Connect();
        using var reader = server.Connect();
        var collection = await Bench.CollectionAsync(writer, "rows");
        var source = new Vectors(Bench.Dim, 1);
        var values = Enumerable.Range(0, 32).Select(i => source.Make(Batch, i)).ToArray();
        var next = -1L;
        var began = Stopwatch.GetTimestamp();
        await Task.WhenAll(Enumerable.Range(0, InFlight).Select(async _ =>
        {
            for (var i = Interlocked.Increment(ref next); i * Batch < rows; i = Interlocked.Increment(ref next))
            {
                await WriteAsync(collection, isUpsert, i * Batch, values[i % values.Length]);
            }
        }));
        var rate = rows / Stopwatch.GetElapsedTime(began).TotalSeconds;
        var count = await collection.CountAsync(consistencyLevel: ConsistencyLevel.Strong);
        var expected = isUpsert ? Keys : rows;
        report.Check($"{name}: every row is there once", count == expected, $"{count:N0} of {expected:N0} rows");
        var p99 = await SearchBesideWritesAsync(collection, reader.GetCollection("rows"), source, isUpsert, rows);
        report.Note(
            $"{name}: {rate:N0} rows/s, peak {server.PeakWorkingSet / 1e6:N0} MB, then {server.WorkingSet / 1e6:N0} MB; "
            + $"Strong p99 {p99:0.00} ms");
        return new Outcome(rate, server.PeakWorkingSet, p99);
    }

    private static Task WriteAsync(MilvusCollection collection, bool isUpsert, long firstId, float[] vectors)
    {
        var count = vectors.Length / Bench.Dim;
        return isUpsert
            ? collection.UpsertAsync(Bench.Rows(firstId % Keys, count, vectors))
            : collection.InsertAsync(Bench.Rows(firstId, count, vectors));
    }

    private static async Task<double> SearchBesideWritesAsync(
        MilvusCollection write, MilvusCollection read, Vectors source, bool isUpsert, long firstId)
    {
        using var stop = new CancellationTokenSource(s_steadyTime);
        var vectors = source.Make(SteadyBatch, 1_000);
        var writing = Task.Run(async () =>
        {
            var began = Stopwatch.GetTimestamp();
            for (var written = 0; !stop.IsCancellationRequested; written += SteadyBatch)
            {
                await WriteAsync(write, isUpsert, firstId + written, vectors);
                await Bench.WaitUntilAsync(began, written / SteadyRate);
            }
        });
        var latencies = new List<double>();
        var queries = source.Make(100, 2_000);
        var parameters = new SearchParameters { ConsistencyLevel = ConsistencyLevel.Strong };
        for (var q = 0; !stop.IsCancellationRequested; q = (q + 1) % 100)
        {
            var start = Stopwatch.GetTimestamp();
            await read.SearchAsync(
                "vector", [new ReadOnlyMemory<float>(queries, q * Bench.Dim, Bench.Dim)], SimilarityMetricType.L2, 10, parameters);
            latencies.Add(Stopwatch.GetElapsedTime(start).TotalMilliseconds);
        }

        await writing;
        return Bench.Percentile(latencies, 0.99);
    }

    private sealed record Outcome(double Rate, double PeakBytes, double P99);
}
