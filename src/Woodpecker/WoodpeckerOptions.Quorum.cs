using System.ComponentModel.DataAnnotations;
using Microsoft.Extensions.Configuration;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Woodpecker;

/// <summary>Settings of the replicated log (docs/replication.md).</summary>
public sealed partial record WoodpeckerOptions
{
    /// <summary>Where new segments are written (Milvus's key). Existing segments are read in place.</summary>
    [ConfigurationKeyName("Storage:Type")]
    public WoodpeckerStorage Storage { get; init; }

    /// <summary>
    /// How many log stores hold a segment: 3, or 5. More than half of them must have an entry on disk before it is acked.
    /// </summary>
    [Range(3, 5)]
    public int Replicas { get; init; } = 3;

    /// <summary>
    /// The zones (<c>LogStore:Zone</c>) eligible for new segments; empty means all. A zone without a store is an error, because it is
    /// either misspelled or lost.
    /// </summary>
    public IReadOnlyList<string> Zones { get; init; } = [];

    /// <summary>The timeout after which an unresponsive store is excluded from the segment and avoided for the next one.</summary>
    [TimeRange("00:00:00.010", "00:01:00")]
    public TimeSpan StoreTimeMax { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The delay between retries of a log store request.</summary>
    [TimeRange("00:00:00.001", "00:00:10")]
    public TimeSpan StoreRetryDelay { get; init; } = TimeSpan.FromMilliseconds(50);

    /// <summary>How far a store may lag before it is excluded from the segment.</summary>
    [Range(1.0, 1L << 40)]
    public long StoreBacklogBytesMax { get; init; } = 64 * 1024 * 1024;

    /// <summary>
    /// How often a segment that has lost a store checks for a full replica set to roll over to. After 60 checks the interval doubles, up to
    /// 16 times this value. Healthy segments are checked at that longest interval.
    /// </summary>
    [TimeRange("00:00:00.001", "00:10:00")]
    public TimeSpan StoreLookInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>How long replicas are kept after sealing. Zero is safe, because remote readers switch to the sealed copy.</summary>
    internal TimeSpan StoreGrace { get; init; }

    /// <summary>Whether new segments are written to log stores.</summary>
    public bool IsReplicated => Storage != WoodpeckerStorage.Default;
}
