using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace MiniMilvus.Core.Catalog;

/// <summary>
/// A step of a segment's life that a node asks the coordinator to commit; each is idempotent and compares the caller's term (S9).
/// </summary>
[JsonDerivedType(typeof(RegisterGrowing), "registerGrowing")]
[JsonDerivedType(typeof(CommitFlush), "commitFlush")]
[JsonDerivedType(typeof(CommitDeletes), "commitDeletes")]
[JsonDerivedType(typeof(CommitIndex), "commitIndex")]
[JsonDerivedType(typeof(ConfirmTerm), "confirmTerm")]
[JsonDerivedType(typeof(DiscardIndex), "discardIndex")]
[JsonDerivedType(typeof(ReportDamage), "reportDamage")]
[JsonDerivedType(typeof(ReportDamagedDeletes), "reportDamagedDeletes")]
[JsonDerivedType(typeof(AdvanceCheckpoint), "advanceCheckpoint")]
[JsonDerivedType(typeof(AdvanceLogCheckpoint), "advanceLogCheckpoint")]
[JsonDerivedType(typeof(BeginCompaction), "beginCompaction")]
[JsonDerivedType(typeof(CommitCompaction), "commitCompaction")]
[JsonDerivedType(typeof(EndCompactionPlan), "endCompactionPlan")]
[JsonDerivedType(typeof(ForgetSegments), "forgetSegments")]
[JsonDerivedType(typeof(DropSegments), "dropSegments")]
[JsonDerivedType(typeof(DiscardDeletes), "discardDeletes")]
[JsonDerivedType(typeof(MergeDeletes), "mergeDeletes")]
[JsonDerivedType(typeof(ReportReplica), "reportReplica")]
[JsonDerivedType(typeof(ReportJob), "reportJob")]
[JsonDerivedType(typeof(ReportErasure), "reportErasure")]
public abstract record SegmentCommit(VChannel Channel, Term Term);

/// <summary>By the StreamingNode, before CreateSegment enters the log. <see cref="SegmentCommit.Term"/> is the channel's.</summary>
public sealed record RegisterGrowing(VChannel Channel, Term Term, SegmentId Segment, CollectionId Collection, PartitionId Partition,
    int SchemaVersion) : SegmentCommit(Channel, Term);

/// <summary>
/// By the DataNode: the manifest is durable; growing becomes flushed, or new files take the place of damaged ones. A segment with no rows
/// becomes Dropped.
/// </summary>
public sealed record CommitFlush(VChannel Channel, Term Term, SegmentRecord Segment) : SegmentCommit(Channel, Term)
{
    /// <summary>Whether the files were damaged and have been read whole since. A late copy of their first commit proves nothing.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsRestored { get; init; }
}

/// <summary>By the DataNode: the file is durable; it is a new one, or takes the place of a damaged one that has its record's id.</summary>
public sealed record CommitDeletes(VChannel Channel, Term Term, DeleteFileRecord File) : SegmentCommit(Channel, Term);

public sealed record CommitIndex(VChannel Channel, Term Term, SegmentId Segment, SegmentIndexRecord Index) : SegmentCommit(Channel, Term);

/// <summary>
/// By whoever found an index file missing or damaged: the segment's record no longer names it, so that the data node builds another. Needs
/// no term, for nothing is lost by it and a file of another name stays.
/// </summary>
public sealed record DiscardIndex(
    VChannel Channel, Term Term, SegmentId Segment, CollectionId Collection, long IndexId, string Path) : SegmentCommit(Channel, Term);

/// <summary>
/// By whoever found a flushed segment's manifest or columns missing or damaged: the data node writes them again from the log, where that
/// still reaches. Needs no term, for the record goes on naming the files until others are there.
/// </summary>
public sealed record ReportDamage(
    VChannel Channel, Term Term, SegmentId Segment, CollectionId Collection, string ManifestPath) : SegmentCommit(Channel, Term);

/// <summary>As <see cref="ReportDamage"/>, of a delete file.</summary>
public sealed record ReportDamagedDeletes(
    VChannel Channel, Term Term, CollectionId Collection, long File, string Path) : SegmentCommit(Channel, Term);

/// <summary>Changes nothing: Fenced when the term is not the pchannel's newest.</summary>
public sealed record ConfirmTerm(VChannel Channel, Term Term) : SegmentCommit(Channel, Term);

public sealed record AdvanceCheckpoint(
    VChannel Channel, Term Term, LogPosition Position, Time.Timestamp Tick) : SegmentCommit(Channel, Term);

/// <summary>By the DataNode: advances the <see cref="LogCheckpoint"/> of the pchannel of <paramref name="Channel"/> (S16).</summary>
/// <param name="Held">New checkpoints of the shards that have unflushed data.</param>
/// <param name="Released">The shards that had messages, and have no unflushed data below the position. They follow the log again.</param>
public sealed record AdvanceLogCheckpoint(
    VChannel Channel, Term Term, long Sequence, LogPosition Position, Time.Timestamp Tick, ImmutableArray<AdvanceCheckpoint> Held,
    ImmutableArray<VChannel> Released) : SegmentCommit(Channel, Term);

/// <summary>
/// By the DataNode, before the first file of a compaction's output is put: the intent, a record in state Compacting whose id no other
/// attempt has.
/// </summary>
public sealed record BeginCompaction(VChannel Channel, Term Term, SegmentRecord Output) : SegmentCommit(Channel, Term);

/// <summary>
/// By the DataNode, when the output's manifest is durable: in one transaction the output becomes Flushed (Dropped, when no row is left) and
/// each of its <see cref="SegmentRecord.CompactedFrom"/> Compacted (S8). Conflict when the intent or an input is no longer what it was.
/// </summary>
/// <param name="Request">The compaction that asked for it, one of whose plans it completes; 0 = none.</param>
public sealed record CommitCompaction(VChannel Channel, Term Term, SegmentRecord Output, long Request) : SegmentCommit(Channel, Term);

/// <summary>
/// By the DataNode: a plan of a request that came to nothing, because its segments are no longer there or cannot be read.
/// </summary>
public sealed record EndCompactionPlan(VChannel Channel, Term Term, CollectionId Collection, long Request, ImmutableArray<SegmentId> Inputs,
    CompactionPlanState State) : SegmentCommit(Channel, Term);

/// <summary>
/// By the DataNode, when their files are gone: records of Compacted segments that no replay can bring again go, and intents of attempts
/// that ended. One that a reader may still meet in the log stays, without an error.
/// </summary>
public sealed record ForgetSegments(
    VChannel Channel, Term Term, CollectionId Collection, ImmutableArray<SegmentId> Segments) : SegmentCommit(Channel, Term);

/// <summary>By the DataNode: flushed segments of a partition that has been dropped, so that their files go.</summary>
public sealed record DropSegments(
    VChannel Channel, Term Term, CollectionId Collection, ImmutableArray<SegmentId> Segments) : SegmentCommit(Channel, Term);

/// <summary>By the DataNode: delete files that take no row of any segment of the shard away.</summary>
public sealed record DiscardDeletes(
    VChannel Channel, Term Term, CollectionId Collection, ImmutableArray<long> Files) : SegmentCommit(Channel, Term);

/// <summary>
/// By the DataNode, when the file is durable: in one transaction it takes the place of others of the shard (S7). Conflict when one of them
/// is no longer what it was.
/// </summary>
public sealed record MergeDeletes(
    VChannel Channel, Term Term, DeleteFileRecord File, ImmutableArray<DeleteFileRecord> Inputs) : SegmentCommit(Channel, Term);

/// <summary>
/// By a query node: how it has come on with a shard that is assigned to it. Needs no term: a node that has lost the shard changes nothing.
/// </summary>
public sealed record ReportReplica(VChannel Channel, Term Term, long NodeId, ReplicaState State) : SegmentCommit(Channel, Term);

/// <summary>By the DataNode: a kind of job is failing for this shard or, without an error, no longer is.</summary>
public sealed record ReportJob(VChannel Channel, Term Term, string Job, string? Error) : SegmentCommit(Channel, Term)
{
    /// <summary>These failures hold the checkpoint back, so they end when it advances.</summary>
    public const string Flush = "flush", Replay = "log replay";

    public const string Compaction = "compaction", IndexBuild = "index build", GarbageCollection = "garbage collection";

    /// <summary>Fails if the log no longer has the contents of a damaged file.</summary>
    public const string Rebuild = "rebuild";
}

/// <summary>By the DataNode: advances <see cref="ChannelCheckpoint.ErasedUntil"/>.</summary>
public sealed record ReportErasure(VChannel Channel, Term Term, Time.Timestamp Until) : SegmentCommit(Channel, Term);
