using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.QueryNode.Channels;
using MiniMilvus.QueryNode.Sealed;
using MiniMilvus.QueryNode.Search;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.QueryNode.Loading;

// Data leaves memory when its space is needed, lowest value first. Value = bytes to load it again / (idle time + Hysteresis):
//
//   segment   files    idle     value
//   A         800 MB   6 min    2.2 MB/s
//   B          50 KB   0 s      6.6 KB/s     displaces C but not A; if that frees too little, it is read from its files
//   C          50 KB   1 min    0.9 KB/s
//
// A shard has the value of its resident segments. SealedBudget applies the rule when a segment loads, and Reclaimer at other times.

/// <summary>Decides which segments and shards stay in memory.</summary>
internal sealed class EvictionPolicy(SegmentStore store, CatalogView catalog, QueryNodeOptions options, TimeProvider time)
{
    /// <summary>
    /// Loading a segment may evict another only if that one's last use is more than this much older. With plain LRU, repeated searches of a
    /// collection larger than the cache would evict every segment just before its next use.
    /// </summary>
    public static readonly TimeSpan Hysteresis = TimeSpan.FromSeconds(10);

    /// <summary>How long a segment without live rows stays resident for reads that began before its last delete.</summary>
    public static readonly TimeSpan EmptyTimeout = TimeSpan.FromSeconds(1);

    /// <summary>The fixed cost of a load, as the bytes that could be read in that time.</summary>
    private const long LoadBytes = 16 << 10;

    /// <summary>Prewarm requests stay in the catalog. One that pins nothing is ignored when it is older than this.</summary>
    private static readonly TimeSpan s_prewarmTtl = TimeSpan.FromMinutes(5);

    private readonly long _started = time.GetTimestamp();

    public TimeSpan Now => time.GetElapsedTime(_started);

    public bool LoadsAll => store.IsLocal && options.SegmentIdleTimeout <= TimeSpan.Zero;

    public bool LoadsNone => !store.IsLocal && options.SegmentIdleTimeout <= TimeSpan.Zero;

    public bool HasSegmentTimeout => options.SegmentIdleTimeout < TimeSpan.MaxValue && !LoadsAll;

    public static long CostOf(SegmentRecord segment) => LoadBytes + segment.Bytes + segment.Indexes.Sum(i => i.Bytes);

    public static double ValueInUse(long bytes) => bytes / Hysteresis.TotalSeconds;

    public double ValueOf(Residency copy) => CostOf(copy.Stored.Record)
        / (Now - (copy.Stored.UsedAt > copy.Since ? copy.Stored.UsedAt : copy.Since) + Hysteresis).TotalSeconds;

    public double ValueOf(ShardRunner shard) => shard.Ready?.Snapshot.Sealed.Sum(s => ValueOf(s.Residency!)) ?? 0;

    /// <summary>Marks a read's segments as recently used, except those whose rows were all deleted before the read.</summary>
    public void Touch(ReadView view)
    {
        var now = Now;
        foreach (var segment in view.Segments)
        {
            if (segment is SealedSegment { Residency.Stored: var stored } && view.Earliest < stored.EmptyFrom)
            {
                stored.UsedAt = now;
            }
        }

        foreach (var part in view.Cold)
        {
            part.Stored.UsedAt = now;
        }
    }

    /// <summary>
    /// Requests a load of the cold segments that a read would copy, if waiting for it is cheaper, and returns whether it did. Copying a
    /// local segment costs as much as loading it. In a bucket, one read at a time makes a copy, because more would starve the load.
    /// </summary>
    public bool RequestLoads(IEnumerable<StoredSegment> cold, TimeSpan readBegan)
    {
        var now = Now;
        var due = LoadsNone || now - readBegan >= options.LoadWait ? []
            : cold.Where(s => s.RetryAt <= now && (store.IsLocal || s.Copies > 0)).ToList();
        due.ForEach(s => s.RequestLoad());
        return due.Count > 0;
    }

    /// <summary>Whether a prewarm request with an unexpired TTL protects the collection from eviction.</summary>
    public bool IsPinned(CollectionRecord? collection) =>
        collection?.Prewarm is { TimeToLive.Ticks: > 0 } prewarm && AgeOf(prewarm) < prewarm.TimeToLive;

    public bool IsPrewarmed(CollectionRecord? collection) =>
        collection?.Prewarm is { } prewarm && (IsPinned(collection) || AgeOf(prewarm) < s_prewarmTtl);

    /// <summary>Whether the user has set an idle timeout for segments, and it has elapsed since the given time.</summary>
    public bool HasExpired(TimeSpan since) => HasSegmentTimeout && since <= Now - options.SegmentIdleTimeout;

    public bool IsIdle(Residency residency) => IsEmpty(residency)
        ? residency.Stored.UsedAt <= Now - EmptyTimeout
        : HasExpired(residency.Since) && HasExpired(residency.Stored.UsedAt) && CanBeRestored(residency);

    /// <summary>
    /// Whether all rows are deleted. False for a segment that was reloaded for a read at an earlier timestamp, so that it is evicted like
    /// any other.
    /// </summary>
    public static bool IsEmpty(Residency residency) => residency.Stored.EmptyFrom < Timestamp.Max && !residency.WasEmptyAtLoad;

    /// <summary>Whether the shard holds nothing that it could not load again from files.</summary>
    public bool CanClose(LoadedShard shard) => shard is { Snapshot: { Growing.IsEmpty: true } snapshot, Buffered.IsEmpty: true }
        && snapshot.Sealed.All(s => !LoadsAll && CanBeRestored(s.Residency!))
        && !IsPrewarmed(catalog.Current.FindCollection(shard.Channel.Collection));

    /// <summary>The segments that another one may displace, in the order of their eviction.</summary>
    /// <param name="isPrewarm">A prewarm also displaces other collections that are in use, unless they were prewarmed later.</param>
    public IEnumerable<Residency> FindVictims(IEnumerable<Residency> residents, Residency incoming, bool isPrewarm) =>
        InEvictionOrder(residents.Where(other => isPrewarm
            ? (CollectionOf(other)?.Prewarm?.At ?? default) < CollectionOf(incoming)?.Prewarm?.At
            : other.Stored.UsedAt + Hysteresis < incoming.Stored.UsedAt && !Outweighs(other, incoming)));

    /// <summary>The segments that free up to this much memory. A mapped one frees little, so it must have been idle for long.</summary>
    public List<Residency> FindVictims(IEnumerable<Residency> residents, long bytes)
    {
        var victims = new List<Residency>();
        var idle = residents.Where(r => r.Stored.UsedAt + Hysteresis < Now && ValueOf(r) <= ValueInUse(r.Space.Memory));
        foreach (var victim in bytes > 0 ? InEvictionOrder(idle).TakeWhile(_ => bytes > 0) : [])
        {
            victims.Add(victim);
            bytes -= victim.Space.Memory;
        }

        return victims;
    }

    public bool Outweighs(Residency resident, Residency incoming) => ValueOf(resident) > ValueInUse(CostOf(incoming.Stored.Record));

    private IEnumerable<Residency> InEvictionOrder(IEnumerable<Residency> residents) =>
        residents.Where(r => r.IsPublished && CanBeRestored(r) && !IsPinned(CollectionOf(r))).OrderBy(ValueOf);

    private CollectionRecord? CollectionOf(Residency copy) => catalog.Current.FindCollection(copy.Stored.Record.Collection);

    private TimeSpan AgeOf(PrewarmRecord prewarm) =>
        time.GetUtcNow() - DateTimeOffset.FromUnixTimeMilliseconds(prewarm.At.UnixMilliseconds);

    /// <summary>
    /// False if a local segment could not be reloaded unchanged. An interim index is not persisted, and the files of a compacted
    /// or damaged segment may no longer exist.
    /// </summary>
    private bool CanBeRestored(Residency residency) => !store.IsLocal || (residency is { Segment.Interim: null, Stored.Record: var record }
        && catalog.Current.FindSegment(record.Collection, record.Id) is { State: SegmentState.Flushed, IsDamaged: false });
}
