using System.Collections.Immutable;
using System.Text.Json.Serialization;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Core.Catalog;

/// <summary>
/// The catalog record of a data segment. A flush changes its state from Growing to Flushed exactly once, by compare-and-set (station 17). A
/// compaction commits in one transaction: its inputs change from Flushed to Compacted, and its output changes from Compacting to Flushed,
/// or to Dropped if no rows remain.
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
    /// <summary>Whether the segment's files were reported missing or corrupt and must be rebuilt from the log.</summary>
    public bool IsDamaged { get; init; }
    /// <summary>The log position of the segment's CreateSegment message.</summary>
    public LogPosition Start { get; init; }
    /// <summary>
    /// The log position of the segment's Flush message. Until the log is truncated up to this position, a replay still encounters the
    /// segment's rows and must skip them (S5).
    /// </summary>
    public LogPosition End { get; init; }
    public Timestamp MinTick { get; init; }
    public Timestamp MaxTick { get; init; }
    /// <summary>
    /// A range that contains all primary keys of the segment, including any that rebuilding its files would restore. Null if unknown.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public KeyRange? Keys { get; init; }
    public int SchemaVersion { get; init; } = 1;
    public ImmutableArray<SegmentIndexRecord> Indexes { get; init => field = value.IsDefault ? [] : value; } = [];
    /// <summary>Whether the segment is stored as one object and gets no index files, because scanning it costs less.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsSmall { get; init; }

    /// <summary>The input segments, if this segment is the output of a compaction.</summary>
    public ImmutableArray<SegmentId> CompactedFrom { get; init => field = value.IsDefault ? [] : value; } = [];
    /// <summary>The output segment that replaced this one, if this segment is Compacted.</summary>
    public SegmentId CompactedTo { get; init; }
    /// <summary>When the segment became Compacted, according to the timestamp oracle.</summary>
    public Timestamp CompactedAt { get; init; }
    /// <summary>
    /// The segment's files already reflect all deletes of the vchannel below this log position. Readers must apply later deletes themselves
    /// (S8).
    /// </summary>
    public LogPosition DeletesUntil { get; init; }
    /// <summary>
    /// The earliest timestamp at which the segment's files may be read. An earlier read would miss deleted or expired rows that have been
    /// purged from the files (Q7), or see imported rows before their import completed (S12). For a segment that was dropped with its
    /// partition, this is the time of the drop (F5).
    /// </summary>
    public Timestamp PurgedUntil { get; init; }
    /// <summary>
    /// If this segment is the output of a compaction, rows committed at or before this timestamp may have been removed because their time
    /// to live (TTL) had expired.
    /// </summary>
    public Timestamp ExpiredUntil { get; init; }

    /// <summary>Set if the segment shares files that another collection wrote; otherwise null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public Inheritance? Inherited { get; init; }

    /// <summary>The segment id stored in the files. For an inherited segment, this is the id of the original segment.</summary>
    [JsonIgnore]
    public SegmentId StoredId => Inherited is null ? Id : new SegmentId(Inherited.Id);

    /// <summary>Rows committed after this timestamp do not belong to the segment, even if its inherited files contain them (F1).</summary>
    [JsonIgnore]
    public Timestamp RowsUntil => Inherited?.Until ?? Timestamp.Max;

    /// <summary>Whether an insert into this segment follows its flush, as after a bad restore. No file then has its rows.</summary>
    internal bool EndsBefore(LogMessage insert) =>
        State is SegmentState.Flushed or SegmentState.Compacted && insert.Position > End && insert.CommitTick > MaxTick;

    /// <summary>A consumer calls this before it skips an insert (S1, S5).</summary>
    internal void RequireContains(LogMessage insert)
    {
        if (EndsBefore(insert))
        {
            throw MiniMilvusException.Corrupted($"segment {Id} of {Channel} was flushed at {End}, but the log has more of its rows at "
                + $"{insert.Position}; save the collection with `minimilvus backup`, drop it, and run `minimilvus restore`");
        }
    }
}
