using System.Collections.Concurrent;
using System.Diagnostics;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Client;
using static MiniMilvus.Benchmarks.Bucket.BucketWorkload;

namespace MiniMilvus.Benchmarks.Bucket;

/// <summary>Concurrent reads of a collection that fits neither in memory nor in the disk cache.</summary>
internal sealed class LimitBenchmark(Report report, Deployment remote, BucketWorkload workload, long memoryBytes)
{
    private const string Name = "large";
    private const int Clients = 4;
    private const int IndexedQueries = 3;

    public async Task RunAsync()
    {
        // Ingested without the limit, but into segments of the size that the server derives from it.
        await remote.StartForIngestAsync("--streamingNode.segmentBytesMax", $"{memoryBytes / 12}");
        await workload.IngestAsync(remote.Client, Name, workload.Data.Rows);
        var stored = await remote.StoredBytesAsync(report);
        report.Add(Measurement.RatioAtLeast("limit: stored data", stored / 1e6, "MB", 10, memoryBytes / 1e6, "MemoryBytesMax"));
        report.Add(Measurement.Info("limit: raw vectors", 4e-6 * workload.Data.Values.Length, "MB", memoryBytes / 1e6, "MemoryBytesMax"));
        foreach (var (name, diskBytes) in new[] { ("limit, disk cache", stored / 4), ("limit, diskless", 0) })
        {
            await BucketBenchmark.CheckAsync(report, name, () => MeasureAsync(name, diskBytes));
        }
    }

    private async Task MeasureAsync(string name, long diskBytes)
    {
        // By default, MemoryBytesMax is 80% of the hard limit.
        var heapBytes = memoryBytes * 5 / 4;
        await remote.RestartAsync(
            ["--memoryBytesMax", $"{memoryBytes}", "--cache.diskBytesMax", $"{diskBytes}", "--proxy.readTimeout", $"{Deployment.Timeout}"],
            heapBytesMax: heapBytes);
        using var memory = new AnonymousMemory(remote.Server.Id);
        var (since, cachePeak, samples) = (Stopwatch.GetTimestamp(), 0L, new ConcurrentQueue<Sample>());
        await remote.LoadAsync(Name);
        var clients = Task.WhenAll(Enumerable.Range(0, Clients).Select(client => ReadAsync(client, samples)));
        while (!clients.IsCompleted)
        {
            await Task.Delay(50);
            cachePeak = Math.Max(cachePeak, CacheBytes());
        }

        foreach (var kind in samples.GroupBy(sample => sample.Kind))
        {
            report.Add(Measurement.AtLeast($"{name}: {kind.Key} recall", kind.Average(s => s.Recall), "", RecallMin, null, ""));
            report.Add(Measurement.Info($"{name}: {kind.Key} search time", Bench.Median(kind.Select(s => s.Time.TotalSeconds)), "s"));
        }

        report.Add(Measurement.Info($"{name}: peak anonymous memory", memory.Peak / 1e6, "MB", heapBytes / 1e6, "hard heap limit"));
        report.Add(Measurement.AtMost($"{name}: peak cache folder size", cachePeak / 1e6, "MB", diskBytes / 1e6, null, ""));
        report.Add(Measurement.Info($"{name}: fetched", remote.Proxy.ReadsSince(since).Sum(read => read.Bytes) / 1e6, "MB"));
        report.Check($"{name}: counts are exact", (await clients).All(isExact => isExact), "");
    }

    /// <returns>Whether the count was exact.</returns>
    private async Task<bool> ReadAsync(int number, ConcurrentQueue<Sample> samples)
    {
        using var client = remote.Server.Connect();
        var collection = client.GetCollection(Name);
        var rows = Enumerable.Range(0, workload.Data.Rows);
        var tagged = rows.Where(row => row % Tags == number);
        foreach (var query in Enumerable.Range(Clients + (number * IndexedQueries), IndexedQueries))
        {
            await SearchAsync("indexed", query, Nearest(query, rows));
        }

        await SearchAsync("filtered", number, Nearest(number, tagged), tag: number);
        var nearest = Nearest(number, rows);
        await SearchAsync("range", number, nearest, radius: nearest[^2..].Average(row => workload.Score(number, row)));
        return await collection.CountAsync($"tag == {number}", ConsistencyLevel.Strong) == tagged.Count();

        async Task SearchAsync(string kind, int query, int[] exact, int? tag = null, float? radius = null)
        {
            var began = Stopwatch.GetTimestamp();
            var hits = await workload.SearchAsync(collection, query, tag, radius);
            samples.Enqueue(new Sample(kind, Stopwatch.GetElapsedTime(began), exact.Take(K).Intersect(hits).Count() / (double)K));
        }
    }

    /// <summary>One more than K, so that a radius between the last two selects exactly K rows.</summary>
    private int[] Nearest(int query, IEnumerable<int> rows) => [.. rows.OrderByDescending(row => workload.Score(query, row)).Take(K + 1)];

    /// <summary>Counts only files that still exist after the scan, or an evicted file and its replacement could both count.</summary>
    private long CacheBytes() => Directory.Exists(remote.CacheFolder)
        ? Directory.GetFiles(remote.CacheFolder, "*", SearchOption.AllDirectories).Select(path => new FileInfo(path))
            .Where(file => file.Exists).ToList().Sum(file => File.Exists(file.FullName) ? file.Length : 0)
        : 0;

    private sealed record Sample(string Kind, TimeSpan Time, double Recall);
}
