using System.Diagnostics.Metrics;
using MiniMilvus.Storage.Cache;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Engine.Telemetry;

/// <summary>Publishes the statistics of a query node's cache.</summary>
internal static class CacheMetrics
{
    /// <summary>Serves them as JSON for <c>doctor</c>, because a standalone server may have no role port.</summary>
    public const string JsonPath = "/metrics/cache";

    private const string Prefix = "minimilvus_cache_";

    public static Meter Observe(CachingObjectStore cache, ObjectStoreTariff tariff)
    {
        var meter = new Meter("MiniMilvus.Cache");
        Counter("hits", "Reads served from memory or disk", s => s.Hits);
        Counter("misses", "Reads that waited for the bucket", s => s.Misses);
        Counter("requests", "Bucket requests caused by misses, without retries", s => s.Requests);
        Counter("request_price", "Cost of those requests, in the tariff's currency", s => (double)s.Price(tariff));
        Counter("fetched_bytes", "Bytes fetched from the bucket", s => s.FetchedBytes);
        Counter("evictions", "Files deleted to free space", s => s.Evictions);
        Counter("damaged_files", "Cached files found corrupt, unreadable or missing", s => s.DamagedFiles);
        Gauge("memory_bytes", "Size of the memory tier", s => s.MemoryBytes);
        Gauge("disk_bytes", "Size of the disk tier, including downloads in progress", s => s.DiskBytes);
        Gauge("disk_bytes_max", "What the disk tier can hold now", s => s.DiskBytesMax);
        Gauge("disk_failing", "1 while writes are suspended after a disk error", s => s.IsDiskFailing ? 1 : 0);
        return meter;

        void Counter(string name, string help, Func<CacheStatistics, double> value) =>
            meter.CreateObservableCounter(Prefix + name, () => value(cache.Statistics), "", help);

        void Gauge(string name, string help, Func<CacheStatistics, double> value) =>
            meter.CreateObservableGauge(Prefix + name, () => value(cache.Statistics), "", help);
    }
}
