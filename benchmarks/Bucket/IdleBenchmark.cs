using System.Diagnostics;
using MiniMilvus.Benchmarks.Measuring;

namespace MiniMilvus.Benchmarks.Bucket;

/// <summary>The memory of a restarted server with many loaded collections, of which few are searched.</summary>
internal sealed class IdleBenchmark(Report report, Deployment remote, BucketWorkload workload)
{
    private const int Active = 10;
    private const int Rows = 200;

    public async Task RunAsync(int collections)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(collections, Active);
        await remote.StartForIngestAsync();
        await ForEachAsync(collections, name => workload.IngestAsync(remote.Client, name, Rows));
        await WaitForBackgroundReadsAsync(); // Small segments are reported as indexed before they are.
        await remote.StoredBytesAsync(report);
        var few = await MeasureAsync(Active, Active, null);
        var many = await MeasureAsync(collections, Active, few);
        await MeasureAsync(collections, collections, few);
        report.Add(Measurement.Info(
            "idle: anonymous memory per idle collection", 1e3 * (many.Anonymous - few.Anonymous) / (collections - Active), "KB"));
        report.Check("idle: only searched segments are resident", many.Segments > 0 && many.Segments <= few.Segments, $"{many.Segments}");
    }

    private async Task<Usage> MeasureAsync(int loaded, int searched, Usage? reference)
    {
        remote.Proxy.AddsLatency = false;
        await ForEachAsync(loaded, name => remote.Client.GetCollection(name).LoadAsync());
        await remote.StopAsync();
        var since = Stopwatch.GetTimestamp();
        await remote.RestartAsync([]);
        await ForEachAsync(loaded, name => remote.Client.GetCollection(name).WaitForCollectionLoadAsync(timeout: Deployment.Timeout));
        var restart = Stopwatch.GetElapsedTime(since);
        await ForEachAsync(searched, name => workload.SearchAsync(remote.Client.GetCollection(name), 0));
        await WaitForBackgroundReadsAsync(); // Searched segments become resident.
        var (server, label) = (remote.Server, $"idle, {searched:N0} of {loaded:N0} searched");
        using var memory = new AnonymousMemory(server.Id);
        var usage = new Usage(
            memory.Peak / 1e6, server.WorkingSet / 1e6, await server.MetricAsync("minimilvus_querynode_resident_segments"));
        var referenceName = reference is null ? "" : $"{Active} loaded";
        report.Add(Measurement.Info($"{label}: anonymous memory", usage.Anonymous, "MB", reference?.Anonymous, referenceName));
        report.Add(Measurement.Info($"{label}: with mapped files", usage.Resident, "MB", reference?.Resident, referenceName));
        report.Note($"{label}: loaded {restart.TotalSeconds:0.0} s after the restart; {usage.Segments} resident and "
            + $"{await server.MetricAsync("minimilvus_querynode_cold_segments")} cold segments");
        return usage;
    }

    private async Task WaitForBackgroundReadsAsync()
    {
        long since;
        using var timeout = new CancellationTokenSource(Deployment.Timeout);
        do
        {
            since = Stopwatch.GetTimestamp();
            await Task.Delay(TimeSpan.FromSeconds(3), timeout.Token);
        }
        while (remote.Proxy.ReadsSince(since).Count > 0);
    }

    private static Task ForEachAsync(int count, Func<string, Task> action) =>
        Parallel.ForAsync(0, count, new ParallelOptions { MaxDegreeOfParallelism = 32 }, async (i, _) => await action($"tenant{i}"));

    private sealed record Usage(double Anonymous, double Resident, double Segments);
}
