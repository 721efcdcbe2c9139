using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Storage.Cache;

/// <summary>The current size of a cache and its counters since startup.</summary>
/// <param name="Hits">Reads served from memory or disk.</param>
/// <param name="Misses">Reads that waited for the bucket. Several may share one request.</param>
/// <param name="Requests">GET and HEAD requests caused by misses, without retries.</param>
/// <param name="Evictions">Files deleted to free space.</param>
/// <param name="DamagedFiles">Files that were found corrupt, unreadable or missing.</param>
public readonly record struct CacheStatistics(
    long Hits, long Misses, long Requests, long FetchedBytes, long MemoryBytes, long DiskBytes, long DiskBytesMax, long Evictions,
    long DamagedFiles, bool HasDisk, bool IsDiskFailing)
{
    public decimal Price(ObjectStoreTariff tariff) => tariff.OfRequests(new ObjectRequestTotals { Gets = Requests });
}
