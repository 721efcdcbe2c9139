namespace MiniMilvus.Storage.Cache;

/// <summary>The location and limits of a query node's cache of bucket objects.</summary>
public sealed record CacheOptions
{
    /// <summary>The folder in which the host opens the cache's disk; empty = "cache" in the data folder.</summary>
    public string Folder { get; init; } = "";

    /// <summary>The limit of the disk tier; 0 = diskless.</summary>
    public long DiskBytesMax { get; init; } = 16L << 30;

    /// <summary>The limit of the memory tier, which holds small objects and ranges.</summary>
    public long MemoryBytesMax { get; init; } = 256L << 20;
}
