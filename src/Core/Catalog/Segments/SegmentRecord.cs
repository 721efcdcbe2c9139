using System.Collections.Immutable;
using System.Text.Json.Serialization;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Core.Catalog;

/// <summary>
/// A data segment. Growing → Flushed by compare-and-set, exactly once (station 17). A compaction's output goes Compacting → Flushed (or
/// Dropped, when no row is left) in the transaction in which its inputs go Flushed → Compacted.
/// </summary>
public sealed record SegmentRecord
{
    public required SegmentId Id { get; init; }
    public required CollectionId Collection { get; init; }
    public required PartitionId Partition { get; init; }
    public required VChannel Channel { get; init; }
    public required SegmentState State { get; init; }
    public long Rows { get; init; }
    public long Bytes { get; init; }
    /// <summary>The object-store key of the manifest; set when flushed.</summary>
    public string ManifestPath { get; init => field = value ?? ""; } = "";
    /// <summary>Somebody found these files missing or damaged: they are to be written again from the log.</summary>
    public bool IsDamaged { get; init; }
    /// <summary>Where its CreateSegment message lies.</summary>
    public LogPosition Start { get; init; }
    /// <summary>Where its Flush message lies; until the log below it is truncated, replay must skip the segment's rows (S5).</summary>
    public LogPosition End { get; init; }
    public Timestamp MinTick { get; init; }
    public Timestamp MaxTick { get; init; }
    /// <summary>Around all keys that the segment has, or would have if its files were made again; null where they are not known.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public KeyRange? Keys { get; init; }
    public int SchemaVersion { get; init; } = 1;
    public ImmutableArray<SegmentIndexRecord> Indexes { get; init => field = value.IsDefault ? [] : value; } = [];
    /// <summary>Of a compaction's output: the segments whose rows it has.</summary>
    public ImmutableArray<SegmentId> CompactedFrom { get; init => field = value.IsDefault ? [] : value; } = [];
    /// <summary>Of a Compacted segment: the one that has its rows.</summary>
    public SegmentId CompactedTo { get; init; }
    /// <summary>When it became Compacted, in the time of the oracle.</summary>
    public Timestamp CompactedAt { get; init; }
    /// <summary>
    /// Every delete of the vchannel below this position is applied in the files themselves; later ones are applied to them (S8).
    /// </summary>
    public LogPosition DeletesUntil { get; init; }
    /// <summary>
    /// The latest tick of a delete, or of the end of a life, whose row is no longer in the files, or of the end of an import whose rows are
    /// among them: no read below it may use them (Q7, S12). For a segment that was dropped with its partition, the time of that drop (F5).
    /// </summary>
    public Timestamp PurgedUntil { get; init; }
    /// <summary>
    /// Of a compaction's output: it may lack rows committed at or below this, which had outlived the collection's time to live.
    /// </summary>
    public Timestamp ExpiredUntil { get; init; }

    /// <summary>Null unless another collection wrote the segment's files.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public Inheritance? Inherited { get; init; }

    /// <summary>The segment id that the files contain.</summary>
    [JsonIgnore]
    public SegmentId StoredId => Inherited is null ? Id : new SegmentId(Inherited.Id);

    /// <summary>Rows above this timestamp are in the files but do not belong to the segment (F1).</summary>
    [JsonIgnore]
    public Timestamp RowsUntil => Inherited?.Until ?? Timestamp.Max;
}
