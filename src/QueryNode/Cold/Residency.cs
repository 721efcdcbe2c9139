using System.Collections.Concurrent;
using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.QueryNode.Channels;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.QueryNode.Cold;

/// <summary>The heap and cache space reserved for one resident copy of a stored segment. It is disposed with that copy.</summary>
internal sealed class Residency(
    ResidentSet set, LoadedShard shard, StoredSegment stored, ImmutableArray<FieldId> skipped, bool isMapped) : IDisposable
{
    public LoadedShard Shard => shard;

    public StoredSegment Stored => stored;

    /// <summary>The fields that load_fields leaves out.</summary>
    public ImmutableArray<FieldId> Skipped => skipped;

    /// <summary>Whether vectors and indexes are mapped from the disk cache. Otherwise they are on the heap and bypass the cache.</summary>
    public bool IsMapped => isMapped;

    public IObjectStore Store => isMapped ? set.Files.Cache : set.Files.Cache.Bucket;

    public TimeSpan Since { get; } = set.Now;

    /// <summary>Changed only under the lock of the set.</summary>
    public (long Heap, long Disk) Bytes { get; set; }

    /// <summary>Whether reads can see the copy. Only then can it be evicted.</summary>
    public bool IsPublished { get; set; }

    /// <summary>The index files that are included in <see cref="Bytes"/>.</summary>
    public HashSet<SegmentIndexRecord> Indexes { get; } = [];

    /// <summary>Views that keep its files in the cache.</summary>
    public ConcurrentQueue<FileView> Pins { get; } = [];

    public void Dispose()
    {
        while (Pins.TryDequeue(out var pin))
        {
            pin.Dispose();
        }

        set.Remove(this);
    }
}
