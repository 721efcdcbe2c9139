using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.QueryNode.Channels;
using MiniMilvus.QueryNode.Sealed;
using MiniMilvus.QueryNode.Search;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.QueryNode.Cold;

/// <summary>
/// Decides which stored segments of a node are resident. Space is reserved before a file is fetched (Q8), by evicting the least recently
/// used segments. A segment that does not fit stays cold.
/// </summary>
internal sealed class ResidentSet(ColdFiles files, CatalogView catalog, QueryNodeOptions options, TimeProvider time)
{
    /// <summary>
    /// A segment displaces only those that were last used this much earlier. With plain LRU, repeated searches of a collection larger than
    /// the cache would evict every segment just before its next use.
    /// </summary>
    public static readonly TimeSpan Hysteresis = TimeSpan.FromSeconds(10);

    private readonly List<Residency> _residents = [];
    private readonly long _started = time.GetTimestamp();

    public ColdFiles Files => files;

    /// <summary>Limits the background loads of all shards.</summary>
    public Quota Loads { get; } = new(options.LoadConcurrency);

    public TimeSpan Now => time.GetElapsedTime(_started);

    /// <summary>A quarter of the disk cache remains for cold reads.</summary>
    private long DiskBytesMax => files.Cache.MappedBytesMax / 4 * 3;

    public void Touch(ReadView view)
    {
        var now = Now;
        foreach (var segment in view.Segments)
        {
            (segment as SealedSegment)?.Residency?.Stored.UsedAt = now;
        }

        foreach (var part in view.Cold)
        {
            part.Stored.UsedAt = now;
        }
    }

    public TimeSpan AgeOf(PrewarmRecord prewarm) => time.GetUtcNow() - DateTimeOffset.FromUnixTimeMilliseconds(prewarm.At.UnixMilliseconds);

    public bool IsPinned(CollectionRecord? collection) =>
        collection?.Prewarm is { TimeToLive.Ticks: > 0 } prewarm && AgeOf(prewarm) < prewarm.TimeToLive;

    /// <summary>Reserves space for a segment, preferably in the disk cache, and fetches its files there. Null if it does not fit.</summary>
    /// <param name="isPrewarm">If so, it also displaces other collections that are in use, unless they were prewarmed later.</param>
    public async Task<Residency?> TryAdmitAsync(
        LoadedShard shard, StoredSegment stored, CollectionRecord collection, bool isPrewarm, CancellationToken ct)
    {
        var skipped = collection.SkippedFields ?? [];
        var manifest = (await files.OpenAsync(stored.Record, ct)).Manifest;
        var columns = manifest.Files.Where(f => !skipped.Contains(f.Field)).ToList();
        foreach (var isMapped in (bool[])[true, false])
        {
            var residency = new Residency(this, shard, stored, skipped, isMapped);
            var isAdmitted = false;
            try
            {
                isAdmitted = await TryAddAsync(residency, stored.Record, ColdFiles.HeapBytes(columns, manifest.Rows),
                    [.. columns.Select(f => new NeededFile(f.Path, f.Bytes, ColdFiles.IsMappable(f)))], isPrewarm, ct);
                if (isAdmitted)
                {
                    return residency;
                }
            }
            finally
            {
                (isAdmitted ? null : residency)?.Dispose();
            }
        }

        return null;
    }

    /// <summary>Extends a reservation to the index files that were built since.</summary>
    public Task<bool> TryAddIndexesAsync(Residency residency, SegmentRecord record, CancellationToken ct) =>
        TryAddAsync(residency, record, 0, [], isPrewarm: false, ct);

    public void Remove(Residency residency)
    {
        lock (_residents)
        {
            _residents.Remove(residency);
        }
    }

    private async Task<bool> TryAddAsync(
        Residency residency, SegmentRecord record, long heapBytes, List<NeededFile> needed, bool isPrewarm, CancellationToken ct)
    {
        var indexes = record.Indexes.Where(i => !residency.Skipped.Contains(i.Field)).Except(residency.Indexes).ToList();
        needed.AddRange(indexes.Select(i => new NeededFile(i.Path, i.Bytes, IsMappable: true)));
        // The cold index is cached too, for the searches after an eviction or a restart.
        needed.AddRange(indexes.Where(i => i.ColdBytes > 0).Select(i => new NeededFile(ObjectPaths.ColdIndexOf(i.Path), i.ColdBytes)));
        var (heap, disk) = residency.IsMapped
            ? (heapBytes, needed.Sum(f => f.Bytes))
            : (heapBytes + needed.Where(f => f.IsMappable).Sum(f => f.Bytes), 0);
        if (needed.Count > 0 && !TryReserve(residency, heap, disk, isPrewarm))
        {
            return false;
        }

        residency.Indexes.UnionWith(indexes);
        return !residency.IsMapped || (await Task.WhenAll(needed.Select(f => TryCacheAsync(residency, f, ct)))).All(isCached => isCached);
    }

    private async Task<bool> TryCacheAsync(Residency residency, NeededFile file, CancellationToken ct)
    {
        try
        {
            var view = await files.Cache.TryMapAsync(file.Path, ct);
            if (file.IsMappable && view is { IsMapped: true })
            {
                residency.Pins.Enqueue(view);
                return true;
            }

            view?.Dispose();
            return !file.IsMappable;
        }
        catch (MiniMilvusException e) when (ColdFiles.IsDamage(e))
        {
            return true; // The loader meets the same error, and knows whether the segment can do without the file.
        }
    }

    private bool TryReserve(Residency residency, long heap, long disk, bool isPrewarm)
    {
        var victims = new List<Residency>();
        lock (_residents)
        {
            var heapShort = _residents.Sum(r => r.Bytes.Heap) + heap - ColdFiles.ResidentBytesMax(options);
            var diskShort = disk == 0 ? 0 : _residents.Sum(r => r.Bytes.Disk) + disk - DiskBytesMax;
            using var candidates = _residents.Where(IsEvictable).OrderBy(r => r.Stored.UsedAt).GetEnumerator();
            while (heapShort > 0 || diskShort > 0)
            {
                if (!candidates.MoveNext())
                {
                    return false;
                }

                if (candidates.Current is var victim && (heapShort > 0 || victim.Bytes.Disk > 0))
                {
                    victims.Add(victim);
                    (heapShort, diskShort) = (heapShort - victim.Bytes.Heap, diskShort - victim.Bytes.Disk);
                }
            }

            _residents.RemoveAll(r => r == residency || victims.Contains(r));
            _residents.Add(residency);
            residency.Bytes = (residency.Bytes.Heap + heap, residency.Bytes.Disk + disk);
        }

        victims.ForEach(v => v.Shard.Evict(v)); // Outside the lock, which a shard takes under its own.
        return true;

        bool IsEvictable(Residency other) => other.IsPublished && !IsPinned(OwnerOf(other)) && (isPrewarm
            ? (OwnerOf(other)?.Prewarm?.At ?? default) < OwnerOf(residency)?.Prewarm?.At
            : other.Stored.UsedAt + Hysteresis < residency.Stored.UsedAt);

        CollectionRecord? OwnerOf(Residency of) => catalog.Current.FindCollection(of.Stored.Record.Collection);
    }

    private readonly record struct NeededFile(string Path, long Bytes, bool IsMappable = false);
}
