using System.Diagnostics;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Benchmarks.VectorServers;
using MiniMilvus.Client;
using static MiniMilvus.Benchmarks.Bucket.BucketWorkload;

namespace MiniMilvus.Benchmarks.Bucket;

/// <summary>Cold searches of the same rows in two segments and in a hundred.</summary>
internal sealed class ManySegmentsBenchmark(Report report, Deployment remote, BucketWorkload workload)
{
    private const int Segments = 100;
    private const int WarmUpQueries = 15;
    private const int TimedQueries = 15;
    private const string Baseline = "two segments";
    private static readonly string[] s_names = ["two", "ordered", "shuffled"];

    /// <summary>A cold search never reads the graph, so it may as well be quick to build.</summary>
    private static readonly Dictionary<string, string> s_smallGraph = new() { ["M"] = "4", ["efConstruction"] = "8" };

    public async Task RunAsync()
    {
        report.Note(workload.Data.Name);
        int[] ordered = [.. Enumerable.Range(0, workload.Data.Rows)], shuffled = [.. ordered];
        new Random(1).Shuffle(shuffled);
        await remote.StartForIngestAsync();
        await Task.WhenAll(
            IngestAsync(s_names[0], ordered, 2), IngestAsync(s_names[1], ordered, Segments), IngestAsync(s_names[2], shuffled, Segments));
        await remote.StoredBytesAsync(report);
        await remote.RestartAsync(CacheBenchmark.KeepNothing);
        var collections = await Task.WhenAll(s_names.Select(remote.LoadAsync));
        for (var query = 0; query < WarmUpQueries; query++)
        {
            await Task.WhenAll(collections.Select(collection => workload.SearchAsync(collection, query)));
        }

        await CompareAsync(collections, "no deletes");
        foreach (var collection in collections)
        {
            await collection.DeleteAsync($"id in [{string.Join(',', ordered.Where(row => row % 100 == 0))}]");
            await collection.CountAsync("id >= 0", ConsistencyLevel.Strong); // Waits for the deletes.
        }

        await CompareAsync(collections, "1% deleted");
    }

    private Task IngestAsync(string name, int[] rows, int segments) =>
        workload.IngestAsync(remote.Client, name, rows.Chunk((rows.Length + segments - 1) / segments), s_smallGraph);

    private async Task CompareAsync(MilvusCollection[] collections, string state)
    {
        var samples = Array.ConvertAll(collections, _ => new List<Sample>());
        foreach (var query in Enumerable.Range(0, TimedQueries).Select(i => i * Dataset.Queries / TimedQueries))
        {
            foreach (var (collection, side) in collections.Zip(samples))
            {
                var began = Stopwatch.GetTimestamp();
                var recall = workload.Data.Recall(query, K, await workload.SearchAsync(collection, query));
                side.Add(new Sample(Stopwatch.GetElapsedTime(began).TotalMilliseconds, remote.Proxy.ReadsSince(began), recall));
            }
        }

        foreach (var (order, many) in s_names.Zip(samples).Skip(1))
        {
            var (name, two) = ($"{Segments} segments, {order}, {state}", samples[0]);
            report.Add(Measurement.RatioAtMost(
                $"{name}: search time", Median(many, s => s.Milliseconds), "ms", 2, Median(two, s => s.Milliseconds), Baseline));
            report.Add(Measurement.Info($"{name}: recall@{K}", many.Average(s => s.Recall), "", two.Average(s => s.Recall), Baseline));
            Add("requests", "", s => s.Reads.Count);
            Add("round trips", "", s => BucketRequest.RoundTrips(s.Reads));
            Add("read", "MB", s => s.Reads.Sum(read => read.Bytes) / 1e6);

            void Add(string what, string unit, Func<Sample, double> value) =>
                report.Add(Measurement.Info($"{name}: {what}", Median(many, value), unit, Median(two, value), Baseline));
        }
    }

    private static double Median(List<Sample> samples, Func<Sample, double> value) => Bench.Median(samples.Select(value));

    private sealed record Sample(double Milliseconds, List<BucketRequest> Reads, double Recall);
}
