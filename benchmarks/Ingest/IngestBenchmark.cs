using System.Diagnostics;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Client;

namespace MiniMilvus.Benchmarks.Ingest;

/// <summary>
/// Durable inserts of 128-dimensional vectors in batches of 1,000 through the gRPC port. Inserts do not wait for indexing, so the rate of
/// a burst is followed by the sustained rate, which includes the time until the rows are in a graph.
/// </summary>
internal static class IngestBenchmark
{
    private const int Batch = 1_000;
    private const int Batches = 200;
    private const int InFlight = 4;
    private const int Runs = 3;
    private const int WarmUpBatches = 20;

    /// <summary>The last rows of a growing segment are not indexed until more arrive.</summary>
    private const int BacklogAtRest = 2_048;
    private const string Backlog = "minimilvus_querynode_rows_waiting_for_graph";

    public static async Task RunAsync(Report report)
    {
        var folder = Bench.NewFolder("ingest");
        var file = Path.Combine(Directory.CreateDirectory(folder).FullName, "raw");
        var raw = Bench.Median(Enumerable.Range(0, 3).Select(_ => Wal.RawLog.Preallocated(file, Batch * Bench.Dim * 4, 200)))
            * 1e6 / (Bench.Dim * 4);
        await using var server = await ServerProcess.StartAsync(folder);
        using var client = server.Connect();
        var collection = await Bench.CollectionAsync(client, "ingest");
        var source = new Vectors(Bench.Dim, 1);
        // No vector is repeated, because a graph indexes a duplicate at almost no cost.
        var batches = Enumerable.Range(0, WarmUpBatches + (Runs * Batches)).Select(i => source.Make(Batch, i)).ToArray();
        var sinceFirstInsert = Stopwatch.StartNew();
        await InsertAsync(collection, batches, 0, WarmUpBatches);
        var rates = new List<double>();
        var first = WarmUpBatches * Batch;
        for (var run = 0; run < Runs; run++)
        {
            var cpu = server.CpuTime;
            var began = Stopwatch.GetTimestamp();
            await InsertAsync(collection, batches[(first / Batch)..], first, Batches);
            var seconds = Stopwatch.GetElapsedTime(began).TotalSeconds;
            rates.Add(Batches * Batch / seconds);
            first += Batches * Batch;
            report.Note($"  run {run + 1}: {rates[^1]:N0} rows/s; server CPU {(server.CpuTime - cpu).TotalSeconds / seconds:0.00} cores");
        }

        report.Add(
            Measurement.AtLeast("ingest, 128 floats, batches of 1,000, durable", Bench.Median(rates), "rows/s", 50_000, raw,
                "raw write + flush of the same bytes"));
        report.Add(Measurement.Info("unindexed after the last ack", await server.MetricAsync(Backlog), "rows"));
        report.Add(Measurement.Info("server memory", server.WorkingSet / 1e6, "MB", first * Bench.Dim * 4 / 1e6, "raw vector bytes"));
        var count = await collection.CountAsync(consistencyLevel: ConsistencyLevel.Strong);
        report.Check("every acked row is counted", count == first, $"{count} of {first} rows");

        // The Strong count has waited for the query node, so the backlog includes every row.
        while (await server.MetricAsync(Backlog) > BacklogAtRest)
        {
            await Task.Delay(250);
        }

        report.Add(Measurement.Info(
            "sustained ingest, until indexed", first / sinceFirstInsert.Elapsed.TotalSeconds, "rows/s", Bench.Median(rates), "burst"));
    }

    /// <summary>Interleaved runs against another build. Each has a server to itself, so that no background indexing overlaps.</summary>
    /// <param name="other">The minimilvus.dll of the other build.</param>
    public static async Task CompareAsync(Report report, string other)
    {
        var source = new Vectors(Bench.Dim, 1);
        var batches = Enumerable.Range(0, Batches).Select(i => source.Make(Batch, i)).ToArray();
        List<double> ours = [], theirs = [];
        for (var run = 0; run < Runs; run++)
        {
            theirs.Add(await RateAsync(other, batches));
            ours.Add(await RateAsync(ServerProcess.OwnProgram, batches));
            report.Note($"  run {run + 1}: {ours[^1]:N0} rows/s; the other build {theirs[^1]:N0}");
        }

        report.Add(Measurement.RatioAtLeast(
            "ingest, 128 floats, batches of 1,000, durable", Bench.Median(ours), "rows/s", 1.5, Bench.Median(theirs), "other build"));
    }

    private static async Task<double> RateAsync(string program, float[][] batches)
    {
        await using var server = await ServerProcess.StartProgramAsync(program, Bench.NewFolder("ingest"));
        using var client = server.Connect();
        var collection = await Bench.CollectionAsync(client, "ingest");
        await InsertAsync(collection, batches, 0, Batches / 2);
        var began = Stopwatch.GetTimestamp();
        await InsertAsync(collection, batches, Batches * Batch, Batches);
        return Batches * Batch / Stopwatch.GetElapsedTime(began).TotalSeconds;
    }

    /// <summary>Inserts the first batches under ascending ids, four at a time.</summary>
    public static async Task InsertAsync(MilvusCollection collection, float[][] batches, long firstId, int count)
    {
        var next = -1;
        async Task WorkAsync()
        {
            for (var i = Interlocked.Increment(ref next); i < count; i = Interlocked.Increment(ref next))
            {
                await collection.InsertAsync(Bench.Rows(firstId + (i * (long)Batch), Batch, batches[i]));
            }
        }

        await Task.WhenAll(Enumerable.Range(0, InFlight).Select(_ => WorkAsync()));
    }
}
