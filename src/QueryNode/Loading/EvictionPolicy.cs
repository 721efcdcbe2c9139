using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.QueryNode.Sealed;
using MiniMilvus.QueryNode.Search;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.QueryNode.Loading;

/// <summary>Decides which resident segments become cold: the idle ones, and the least recently used when space is needed.</summary>
internal sealed class EvictionPolicy(SegmentStore store, CatalogView catalog, QueryNodeOptions options, TimeProvider time)
{
    /// <summary>
    /// Loading a segment may evict another only if that one's last use is more than this much older. With plain LRU, repeated searches of a
    /// collection larger than the cache would evict every segment just before its next use.
    /// </summary>
    public static readonly TimeSpan Hysteresis = TimeSpan.FromSeconds(10);

    /// <summary>How long a segment without live rows stays resident for reads that began before its last delete.</summary>
    public static readonly TimeSpan EmptyTimeout = TimeSpan.FromSeconds(1);

    private readonly long _started = time.GetTimestamp();

    public TimeSpan Now => time.GetElapsedTime(_started);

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
    /// Requests a reload of evicted local segments, and returns whether the read should wait for it. Local segments have no cold index, so
    /// reading one from storage costs as much as loading it. The read does not wait for segments that recently failed to load.
    /// </summary>
    public bool RequestReload(IEnumerable<StoredSegment> cold, TimeSpan readBegan)
    {
        var now = Now;
        var due = store.IsLocal && now - readBegan < options.LoadWait ? cold.Where(s => s.RetryAt <= now).ToList() : [];
        due.ForEach(s => s.RequestLoad());
        return due.Count > 0;
    }

    public TimeSpan AgeOf(PrewarmRecord prewarm) => time.GetUtcNow() - DateTimeOffset.FromUnixTimeMilliseconds(prewarm.At.UnixMilliseconds);

    /// <summary>Whether a prewarm request with an unexpired TTL protects the collection from eviction.</summary>
    public bool IsPinned(CollectionRecord? collection) =>
        collection?.Prewarm is { TimeToLive.Ticks: > 0 } prewarm && AgeOf(prewarm) < prewarm.TimeToLive;

    /// <summary>
    /// Whether the idle timeout has elapsed since the given time. A timeout of zero disables the eviction of local segments.
    /// </summary>
    public bool HasExpired(TimeSpan since) =>
        since <= Now - options.SegmentIdleTimeout && !(store.IsLocal && options.SegmentIdleTimeout <= TimeSpan.Zero);

    public bool IsIdle(Residency residency) => IsEmpty(residency)
        ? residency.Stored.UsedAt <= Now - EmptyTimeout
        : HasExpired(residency.Since) && HasExpired(residency.Stored.UsedAt) && CanBeRestored(residency);

    /// <summary>
    /// Whether all rows are deleted. False for a segment that was reloaded for a read at an earlier timestamp, so that it gets the normal
    /// idle timeout.
    /// </summary>
    public static bool IsEmpty(Residency residency) => residency.Stored.EmptyFrom < Timestamp.Max && !residency.WasEmptyAtLoad;

    /// <summary>The segments to evict so that another one fits. Empty if all candidates together would not free enough.</summary>
    /// <param name="isPrewarm">A prewarm also displaces other collections that are in use, unless they were prewarmed later.</param>
    public List<Residency> FindVictims(IEnumerable<Residency> residents, Residency incoming, long heap, long disk, bool isPrewarm)
    {
        var victims = new List<Residency>();
        foreach (var victim in residents.Where(IsEvictable).OrderBy(r => r.Stored.UsedAt))
        {
            if (heap > 0 || (disk > 0 && victim.Disk.Bytes > 0))
            {
                victims.Add(victim);
                (heap, disk) = (heap - victim.Heap.Bytes, disk - victim.Disk.Bytes);
            }
        }

        return heap > 0 || disk > 0 ? [] : victims;

        bool IsEvictable(Residency other) => other.IsPublished && CanBeRestored(other) && !IsPinned(CollectionOf(other)) && (isPrewarm
            ? (CollectionOf(other)?.Prewarm?.At ?? default) < CollectionOf(incoming)?.Prewarm?.At
            : other.Stored.UsedAt + Hysteresis < incoming.Stored.UsedAt);

        CollectionRecord? CollectionOf(Residency copy) => catalog.Current.FindCollection(copy.Stored.Record.Collection);
    }

    /// <summary>
    /// False if a local segment could not be reloaded unchanged. An interim index is not persisted, and the files of a compacted
    /// or damaged segment may no longer exist.
    /// </summary>
    private bool CanBeRestored(Residency residency) => !store.IsLocal || (residency is { Segment.Interim: null, Stored.Record: var record }
        && catalog.Current.FindSegment(record.Collection, record.Id) is { State: SegmentState.Flushed, IsDamaged: false });
}
