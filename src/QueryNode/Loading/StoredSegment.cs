using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Time;
using MiniMilvus.Segments.Compaction;

namespace MiniMilvus.QueryNode.Loading;

/// <summary>A segment's files at one revision of the catalog.</summary>
/// <param name="ShardDeletes">The delete files of the whole shard.</param>
/// <param name="Checkpoint">The shard's checkpoint. Later deletes may still be buffered, and not yet in a delete file (Q10).</param>
internal sealed record StoredFiles(SegmentRecord Record, ImmutableArray<DeleteFileRecord> ShardDeletes, LogPosition Checkpoint)
{
    public IEnumerable<DeleteFileRecord> Deletes => ShardDeletes.Where(f => CompactionPlanner.Concerns(f, Record));
}

internal sealed record DamagedIndex(SegmentIndexRecord File, string Problem);

/// <summary>
/// The metadata of a flushed segment, which is all that a node holds while the segment is cold. Its manifest never changes, so row
/// numbers are stable. Searches use this object to send load requests and corruption reports to the shard's <see cref="LazyLoader"/>.
/// </summary>
internal sealed class StoredSegment(StoredFiles files, IReadOnlySet<SegmentId> replaced, AsyncSignal loaderSignal)
{
    /// <summary>The number of running reads that make a private copy of its columns.</summary>
    internal int Copies;

    private volatile StoredFiles _files = files;

    public StoredFiles Files { get => _files; set => _files = value; }

    public SegmentRecord Record => _files.Record;

    public SegmentId Id => Record.Id;

    public PartitionId Partition => Record.Partition;

    /// <summary>The segments that it was compacted from.</summary>
    public IReadOnlySet<SegmentId> Replaced => replaced;

    /// <summary>When the last read began, on the clock of <see cref="EvictionPolicy"/>.</summary>
    public TimeSpan UsedAt { get; set; } = TimeSpan.MinValue;

    /// <summary>The earliest time for another attempt to load it.</summary>
    public TimeSpan RetryAt { get; set; }

    /// <summary>Whether all its files were accessible when the shard moved here.</summary>
    public bool IsProbed { get; set; }

    /// <summary>Whether the last attempt to load or read it failed for a reason other than a lack of space.</summary>
    public bool HasFailedToLoad { get; set; }

    /// <summary>How many times a load has run out of memory since the last prewarm request.</summary>
    public int Shortages { get; set; }

    /// <summary>Whether a background load has been requested.</summary>
    public bool IsRequested { get; set; }

    public bool WasEvicted { get; set; }

    /// <summary>Why its column or delete files could not be read.</summary>
    public MiniMilvusException? Damage { get; private set; }

    /// <summary>Set when a search finds a cold index file damaged, and cleared when that is reported to the coordinator.</summary>
    public DamagedIndex? DamagedIndex { get; set; }

    /// <summary>The tick at which its last row was deleted, if known. Reads at or above it skip the segment.</summary>
    public Timestamp EmptyFrom { get; private set; } = Timestamp.Max;

    public void ReportEmpty(Timestamp from)
    {
        if (from < EmptyFrom)
        {
            EmptyFrom = from;
            loaderSignal.Pulse();
        }
    }

    public void RequestLoad()
    {
        IsRequested = true;
        loaderSignal.Pulse();
    }

    public void ReportDamage(MiniMilvusException damage)
    {
        Damage = damage;
        loaderSignal.Pulse();
    }

    public void ReportDamage(DamagedIndex index)
    {
        DamagedIndex = index;
        loaderSignal.Pulse();
    }

    public static LoadedSegment Describe(SegmentRecord cold, CollectionRecord collection) => new(
        cold.Id, cold.Partition, IsGrowing: false, cold.Rows, Bytes: 0,
        cold.Indexes.Any(i => collection.Indexes.Any(c => c.Id == i.IndexId)));
}
