using System.Diagnostics;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Benchmarks.VectorServers;
using MiniMilvus.Client;
using static MiniMilvus.Benchmarks.Bucket.BucketWorkload;

namespace MiniMilvus.Benchmarks.Bucket;

/// <summary>Searches of one collection with an empty cache and with a warm one.</summary>
internal sealed class CacheBenchmark(Report report, Deployment remote, BucketWorkload workload, long storedBytes)
{
    private const string Name = "full";
    private const int Restarts = 3;
    private const int ColdQueries = 50;
    private const int WarmRounds = 5;

    public static string[] KeepNothing =>
        ["--cache.diskBytesMax", "0", "--cache.memoryBytesMax", "0", "--queryNode.segmentIdleTimeout", "00:00:00"];

    public static async Task<CacheBenchmark> IngestAsync(Report report, Deployment remote, BucketWorkload workload)
    {
        report.Note(workload.Data.Name);
        await remote.StartForIngestAsync();
        await workload.IngestAsync(remote.Client, Name, workload.Data.Rows);
        return new CacheBenchmark(report, remote, workload, await remote.StoredBytesAsync(report));
    }

    public async Task ColdAsync()
    {
        var searches = new List<ColdSearch>();
        for (var query = 0; query < Restarts; query++)
        {
            // Counted from before the restart, so that fetching during the load cannot make the search look cheap.
            await remote.StopAsync();
            var since = Stopwatch.GetTimestamp();
            await remote.RestartAsync([]);
            searches.Add(await SearchAsync(await remote.LoadAsync(Name), query, since));
        }

        report.Add(Measurement.Info($"cold, restarted: recall@{K} of {Restarts} queries", searches.Average(s => s.Recall), ""));
        AddCosts("cold, restarted", searches);
        searches.Clear();
        await remote.RestartAsync(KeepNothing);
        var collection = await remote.LoadAsync(Name);
        for (var query = 0; query < ColdQueries; query++)
        {
            searches.Add(await SearchAsync(collection, query, Stopwatch.GetTimestamp()));
        }

        report.Add(Measurement.AtLeast($"cold, no cache: recall@{K}", searches.Average(s => s.Recall), "", RecallMin, null, ""));
        AddCosts("cold, no cache", searches);
    }

    public async Task FirstAsync()
    {
        var rows = workload.Data.Rows;
        await remote.StartForIngestAsync();
        await remote.Client.GetCollection(Name).ReleaseAsync();
        await workload.IngestAsync(remote.Client, "tenth", rows / 10);
        await workload.IngestAsync(remote.Client, "warmup", rows / 10);
        var (small, large) = (new List<double>(), new List<double>());
        for (var query = 0; query < Restarts; query++)
        {
            foreach (var (name, times) in new[] { ("tenth", small), (Name, large) })
            {
                await remote.RestartAsync([]);
                // JIT compilation would add the same time to both sizes and lower the ratio.
                await LoadAndSearchAsync("warmup", query);
                times.Add(await LoadAndSearchAsync(name, query));
            }
        }

        report.Add(Measurement.RatioAtMost(
            $"first answer after a load, {rows:N0} rows", Bench.Median(large), "ms", 2, Bench.Median(small), $"{rows / 10:N0} rows"));
    }

    public async Task WarmAsync()
    {
        await using var local = new Deployment("local", remote.Proxy, null);
        await local.StartForIngestAsync();
        await workload.IngestAsync(local.Client, Name, workload.Data.Rows);
        await local.RestartAsync([]);
        await remote.RestartAsync([]);
        MilvusCollection[] sides = [await remote.LoadAsync(Name), await local.LoadAsync(Name)];
        await remote.PrewarmAsync(Name);
        var since = Stopwatch.GetTimestamp();
        List<(double Milliseconds, double Recall)>[] samples = [[], []];
        for (var i = 0; i < 2 * WarmRounds * Dataset.Queries; i++)
        {
            foreach (var side in new[] { i % 2, 1 - (i % 2) })
            {
                var (query, began) = (i % Dataset.Queries, Stopwatch.GetTimestamp());
                var hits = await workload.SearchAsync(sides[side], query);
                samples[side].Add((Stopwatch.GetElapsedTime(began).TotalMilliseconds, workload.Data.Recall(query, K, hits)));
            }
        }

        var times = Array.ConvertAll(samples, side => Bench.Median(side.Skip(side.Count / 2).Select(s => s.Milliseconds)));
        var recalls = Array.ConvertAll(samples, side => side.Average(s => s.Recall));
        report.Add(Measurement.RatioAtMost("warm: search time", times[0], "ms", 1.2, times[1], "local folder"));
        report.Add(Measurement.Info($"warm: recall@{K}", recalls[0], "", recalls[1], "local folder"));
        report.Add(Measurement.Info("warm: requests of all searches", remote.Proxy.ReadsSince(since).Count, ""));
    }

    public async Task RestartAsync()
    {
        var (empty, warm) = (await FetchedAsync(keepsCache: false), await FetchedAsync(keepsCache: true));
        report.Add(Measurement.AtMost("restart, warm cache: stored bytes fetched again", warm, "%", 1, empty, "empty cache"));

        async Task<double> FetchedAsync(bool keepsCache)
        {
            await remote.StopAsync();
            var since = Stopwatch.GetTimestamp();
            await remote.RestartAsync([], keepsCache);
            await workload.SearchAsync(await remote.LoadAsync(Name), query: keepsCache ? 1 : 0);
            await remote.PrewarmAsync(Name);
            return Percent(remote.Proxy.ReadsSince(since));
        }
    }

    private async Task<double> LoadAndSearchAsync(string name, int query)
    {
        var began = Stopwatch.GetTimestamp();
        var collection = await remote.LoadAsync(name);
        await workload.SearchAsync(collection, query);
        var elapsed = Stopwatch.GetElapsedTime(began);
        await collection.ReleaseAsync();
        return elapsed.TotalMilliseconds;
    }

    private async Task<ColdSearch> SearchAsync(MilvusCollection collection, int query, long since)
    {
        var began = Stopwatch.GetTimestamp();
        var hits = await workload.SearchAsync(collection, query);
        return new ColdSearch(Stopwatch.GetElapsedTime(began), remote.Proxy.ReadsSince(since), workload.Data.Recall(query, K, hits));
    }

    private void AddCosts(string name, List<ColdSearch> searches)
    {
        var trips = searches.ConvertAll(s => (double)BucketRequest.RoundTrips(s.Reads));
        var shares = searches.ConvertAll(s => Percent(s.Reads));
        report.Add(Measurement.AtMost($"{name}: dependent round trips", Bench.Median(trips), "", 4, trips.Max(), "worst search"));
        report.Add(Measurement.AtMost($"{name}: stored bytes read", Bench.Median(shares), "%", 2, shares.Max(), "worst search"));
        report.Add(Measurement.Info($"{name}: requests", Bench.Median(searches.Select(s => (double)s.Reads.Count)), ""));
        report.Add(Measurement.Info($"{name}: search time", Bench.Median(searches.Select(s => s.Time.TotalMilliseconds)), "ms"));
    }

    private double Percent(List<BucketRequest> reads) => 100.0 * reads.Sum(read => read.Bytes) / storedBytes;

    private sealed record ColdSearch(TimeSpan Time, List<BucketRequest> Reads, double Recall);
}
