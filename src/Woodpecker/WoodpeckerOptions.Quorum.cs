using System.ComponentModel.DataAnnotations;
using Microsoft.Extensions.Configuration;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Woodpecker;

/// <summary>Settings of the replicated log (docs/replication.md).</summary>
public sealed partial record WoodpeckerOptions
{
    /// <summary>
    /// Where new segments are written. Existing segments are read from where they are stored. The key is the same as in Milvus.
    /// </summary>
    [ConfigurationKeyName("Storage:Type")]
    public WoodpeckerStorage Storage { get; init; }

    /// <summary>
    /// How many log stores hold a segment: 3, or 5. More than half of them must have an entry on disk before it is acked.
    /// </summary>
    [Range(3, 5)]
    public int Replicas { get; init; } = 3;

    /// <summary>
    /// The zones (<c>LogStore:Zone</c>) eligible for new segments; empty means all. Listing a zone that has no log store is an error,
    /// because either its name is misspelled or its stores are down.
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
    /// How often a writer whose segment has lost a replica checks whether enough log stores are available to start a fully replicated
    /// segment. After 60 checks the interval starts to double, up to 16 times this value. The replicas of a healthy segment are checked at
    /// that longest interval.
    /// </summary>
    [TimeRange("00:00:00.001", "00:10:00")]
    public TimeSpan StoreLookInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long a segment's replicas are kept after it is sealed (copied to the object store). Zero is safe, because readers in other
    /// processes switch to the sealed copy.
    /// </summary>
    internal TimeSpan StoreGrace { get; init; }

    /// <summary>Whether new segments are written to log stores.</summary>
    public bool IsReplicated => Storage != WoodpeckerStorage.Default;
}
