using System.Buffers;
using System.Diagnostics;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Storage.S3;

namespace MiniMilvus.Benchmarks.Bucket;

/// <summary>A client that awaits each one-row insert, with and without the flush budget, against one PUT through the same proxy.</summary>
internal static class WriterBenchmark
{
    private const int Rounds = 10;
    private const int Clients = 32;
    private static readonly TimeSpan s_round = TimeSpan.FromSeconds(0.5);

    public static async Task RunAsync(Report report, LatencyProxy proxy, S3Options bucket, bool hasBudget)
    {
        await using var deployment = new Deployment($"writer-{hasBudget}", proxy, bucket)
        {
            LogSettings = hasBudget ? [] : ["--woodpecker.flushBudget", "0"],
        };
        await deployment.StartForIngestAsync();
        using var store = await S3ObjectStore.OpenAsync(bucket with { Endpoint = new(proxy.Address) }, TimeProvider.System, default);
        var collection = await Bench.CollectionAsync(deployment.Client, "rows");
        var (id, content) = (0L, new ReadOnlySequence<byte>(new byte[Bench.Dim * sizeof(float)]));
        await RepeatAsync(InsertAsync, TimeSpan.FromSeconds(hasBudget ? 40 : 2)); // JIT compilation matters only for fast inserts.
        await RepeatAsync(PutAsync, Rounds * s_round);
        foreach (var addsLatency in new[] { false, true })
        {
            proxy.AddsLatency = addsLatency;
            var setup = $"{(hasBudget ? "default" : "no")} budget, {(addsLatency ? LatencyProxy.Latency.TotalMilliseconds : 0)} ms added";
            List<double> inserts = [], puts = [];
            for (var round = 0; round < Rounds; round++)
            {
                inserts.AddRange(await RepeatAsync(InsertAsync, 2 * s_round));
                puts.AddRange(await RepeatAsync(PutAsync, s_round));
            }

            var name = $"{setup}: single client's insert";
            report.Add(hasBudget
                ? Measurement.RatioAtMost($"{name}, p50", Bench.Median(inserts), "ms", 2, Bench.Median(puts), "one PUT")
                : Measurement.Info($"{name}, p50", Bench.Median(inserts), "ms", Bench.Median(puts), "one PUT"));
            report.Add(Measurement.Info($"{name}, mean", inserts.Average(), "ms", puts.Average(), "one PUT"));
            var start = Stopwatch.GetTimestamp();
            var clients = await Task.WhenAll(Enumerable.Range(0, Clients).Select(_ => RepeatAsync(InsertAsync, Rounds * s_round)));
            report.Add(Measurement.Info($"{setup}: {Clients} clients", clients.Sum(c => c.Count), "rows", proxy.PutsSince(start), "PUTs"));
        }

        Task InsertAsync()
        {
            var row = Interlocked.Increment(ref id);
            var random = new Random((int)row);
            return collection.InsertAsync(Bench.Rows(row, 1, [.. Enumerable.Range(0, Bench.Dim).Select(_ => random.NextSingle())]));
        }

        Task PutAsync() => store.PutAsync($"reference-{hasBudget}/{++id}", content, PutCondition.Absent, default).AsTask();
    }

    /// <summary>Returns the duration of each call, in milliseconds.</summary>
    private static async Task<List<double>> RepeatAsync(Func<Task> call, TimeSpan duration)
    {
        var (times, clock) = (new List<double>(), Stopwatch.StartNew());
        while (clock.Elapsed is var start && start < duration)
        {
            await call();
            times.Add((clock.Elapsed - start).TotalMilliseconds);
        }

        return times;
    }
}
