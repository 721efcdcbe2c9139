using System.Collections.Concurrent;
using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Time;
using MiniMilvus.QueryNode.Channels;
using MiniMilvus.QueryNode.Sealed;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.QueryNode.Loading;

/// <summary>The heap and cache space reserved for one resident copy of a stored segment. It is disposed with that copy.</summary>
internal sealed class Residency(SealedBudget budget, StoredSegment stored, ImmutableArray<FieldId> skipped, bool isMapped) : IDisposable
{
    public StoredSegment Stored => stored;

    /// <summary>The fields that are not loaded, because the load request's load_fields list omits them.</summary>
    public ImmutableArray<FieldId> Skipped => skipped;

    /// <summary>Whether vectors and indexes are mapped files. Otherwise they are on the heap and bypass the cache.</summary>
    public bool IsMapped => isMapped;

    /// <summary>Whether all rows were already known to be deleted when this copy was loaded.</summary>
    public bool WasEmptyAtLoad { get; } = stored.EmptyFrom < Timestamp.Max;

    public Reservation Heap { get; } = budget.Heap.Charge();

    public Reservation Codes { get; } = budget.Codes.Charge();

    public Reservation Disk { get; } = budget.Disk.Charge();

    /// <summary>Null until the rows are loaded.</summary>
    public SealedSegment? Segment { get; set; }

    /// <summary>The shard that published the copy, or null before publication. Only a published copy can be evicted.</summary>
    public LoadedShard? Shard { get; set; }

    /// <summary>
    /// Whether the copy is in its shard's snapshot. False after an eviction, even if a fork or a read still holds the copy.
    /// </summary>
    public bool IsPublished => Shard?.Snapshot.Sealed.Contains(Segment!) == true;

    /// <summary>When the copy was published.</summary>
    public TimeSpan Since { get; set; }

    /// <summary>The index files for which space is reserved.</summary>
    public HashSet<SegmentIndexRecord> Indexes { get; } = [];

    /// <summary>Open views that pin the segment's files in the disk cache.</summary>
    public ConcurrentQueue<FileView> Pins { get; } = [];

    public void Dispose()
    {
        while (Pins.TryDequeue(out var pin))
        {
            pin.Dispose();
        }

        Heap.Dispose();
        Codes.Dispose();
        Disk.Dispose();
        budget.Remove(this);
    }
}
