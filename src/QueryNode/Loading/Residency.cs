using System.Collections.Concurrent;
using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Time;
using MiniMilvus.QueryNode.Channels;
using MiniMilvus.QueryNode.Sealed;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.QueryNode.Loading;

/// <summary>An amount of each kind of space: bytes of memory, bytes of the disk cache, and mapped files.</summary>
internal readonly record struct Space(long Memory, long Disk, long Mappings)
{
    /// <summary>What remains of this need once the other amount is available.</summary>
    public Space Less(Space free) => new(Less(Memory, free.Memory), Less(Disk, free.Disk), Less(Mappings, free.Mappings));

    private static long Less(long needed, long free) => needed == 0 ? 0 : Math.Max(0, needed - free);
}

/// <summary>The space reserved for one resident copy of a stored segment. It is disposed with that copy.</summary>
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

    public Reservation Mappings { get; } = budget.Mappings.Charge();

    public long PostingBytes => Segment?.Postings.Fields.Sum(f => f.Bytes) ?? 0;

    /// <summary>What an eviction frees.</summary>
    public Space Space => new(Heap.Bytes + PostingBytes, Disk.Bytes, Mappings.Bytes);

    /// <summary>Handles damage that a read finds. Null if this copy's files are verified whole when they are loaded (Q19).</summary>
    public Func<MiniMilvusException, Exception>? OnDamage { get; set; }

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
        Mappings.Dispose();
        budget.Remove(this);
    }
}
