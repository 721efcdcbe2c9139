using System.ComponentModel.DataAnnotations;
using Microsoft.Extensions.Configuration;

namespace MiniMilvus.Woodpecker;

/// <summary>The log on several machines (docs/replication.md).</summary>
public sealed partial record WoodpeckerOptions
{
    /// <summary>Milvus's key. Segments that are there stay where they are, and are read there.</summary>
    [ConfigurationKeyName("Storage:Type")]
    public WoodpeckerStorage Storage { get; init; }

    /// <summary>
    /// How many log stores hold a segment: 3, or 5. More than half of them must have an entry on disk before it is acked.
    /// </summary>
    [Range(3, 5)]
    public int Replicas { get; init; } = 3;

    /// <summary>
    /// The zones (<c>LogStore:Zone</c>) whose stores take new segments; none named: all. One that no store has is refused, for it is
    /// misspelt or lost.
    /// </summary>
    public IReadOnlyList<string> Zones { get; init; } = [];

    /// <summary>A store that has not answered for so long is left out of the segment, and the next segment goes elsewhere.</summary>
    [TimeRange("00:00:00.010", "00:01:00")]
    public TimeSpan StoreTimeMax { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>How far apart a request to a store is tried again.</summary>
    [TimeRange("00:00:00.001", "00:00:10")]
    public TimeSpan StoreRetryDelay { get; init; } = TimeSpan.FromMilliseconds(50);

    /// <summary>How far a slow store may stay behind the others before it is left out of the segment.</summary>
    [Range(1.0, 1L << 40)]
    public long StoreBacklogBytesMax { get; init; } = 64 * 1024 * 1024;

    /// <summary>
    /// A segment that has lost a store ends as soon as another one could have a whole set. The first 60 checks are this far apart; then the
    /// interval doubles, up to 16 times this. A segment that has lost no store is checked at that longest interval.
    /// </summary>
    [TimeRange("00:00:00.001", "00:10:00")]
    public TimeSpan StoreLookInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long log stores keep a segment that lies in the object store, too. Readers elsewhere go on there, so it may be no time at all.
    /// </summary>
    internal TimeSpan StoreGrace { get; init; }

    /// <summary>Whether the log's active end lies at log stores.</summary>
    public bool IsReplicated => Storage != WoodpeckerStorage.Default;
}
