using System.Collections.Immutable;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Texts;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Core.Messages;

/// <summary>What a message says. One sealed record per <see cref="MessageType"/>.</summary>
public abstract record MessageBody
{
    private protected MessageBody()
    {
    }

    public abstract MessageType Type { get; }
}

/// <summary>
/// A stored timetick: nothing at or below the message's tick is still to come. Stored only with <c>StreamingNode:TimeTickPersist</c> = All
/// and at a term's start.
/// </summary>
public sealed record TimeTickBody : MessageBody
{
    public override MessageType Type => MessageType.TimeTick;

    /// <summary>It stands for an entry that was damaged and given up, so what consumers had of that one can no longer be had.</summary>
    public bool ReplacesLostEntry { get; init; }
}

/// <summary>
/// Rows for one partition of one shard. <see cref="Segment"/> is <see cref="SegmentId.None"/> until the SegmentStage fixes it (S1).
/// </summary>
public sealed record InsertBody(
    CollectionId Collection, PartitionId Partition, SegmentId Segment, int SchemaVersion, RowBatch Rows) : MessageBody
{
    public override MessageType Type => MessageType.Insert;

    /// <summary>The tokens of some text fields of <see cref="Rows"/>.</summary>
    internal ImmutableArray<AnalyzedTexts> Texts { get; init; } = [];

    /// <summary>About how many bytes the message takes in memory.</summary>
    internal long Bytes => Rows.Bytes + TextBytes;

    internal long TextBytes => Texts.IsEmpty ? 0 : Texts.Sum(texts => (long)texts.Bytes.Length);
}

/// <summary>Primary keys to delete from one shard; removes rows inserted before the message's commit tick (S6).</summary>
/// <param name="Keys">The keys as a column of the primary key's type.</param>
public sealed record DeleteBody(CollectionId Collection, PartitionId Partition, Column Keys) : MessageBody
{
    public override MessageType Type => MessageType.Delete;

    /// <summary>
    /// Whether an insert in the same append implies this delete, to replace the rows of its keys (S17). The channel's owner omits the keys
    /// that it knows to be new.
    /// </summary>
    public bool IsImplied { get; init; }

    /// <summary>
    /// When an expression was found to match these keys: rows that were inserted later stay. Zero for keys that a user named.
    /// </summary>
    public Timestamp MatchedAt { get; init; }

    /// <summary>Only rows inserted before this go (S6); they are gone from the message's tick on.</summary>
    public Timestamp BeforeIn(LogMessage message) => MatchedAt == Timestamp.Zero ? message.CommitTick : new Timestamp(MatchedAt.Value + 1);
}

/// <summary>A growing segment begins; precedes its first row.</summary>
public sealed record CreateSegmentBody(CollectionId Collection, PartitionId Partition, SegmentId Segment, int SchemaVersion) : MessageBody
{
    public override MessageType Type => MessageType.CreateSegment;
}

/// <summary>The segment is sealed: no row of it follows. The DataNode persists it.</summary>
public sealed record FlushBody(CollectionId Collection, SegmentId Segment) : MessageBody
{
    public override MessageType Type => MessageType.Flush;
}

/// <summary>
/// A user's Flush: every growing segment of the shard (or of some partitions) is sealed; a Flush for each precedes this message.
/// </summary>
/// <param name="Segments">Filled by the StreamingNode: the segments sealed by it.</param>
public sealed record ManualFlushBody(CollectionId Collection, ImmutableArray<SegmentId> Segments) : MessageBody
{
    public override MessageType Type => MessageType.ManualFlush;
}

public sealed record CreateCollectionBody(CollectionId Collection, CollectionSchema Schema) : MessageBody
{
    public override MessageType Type => MessageType.CreateCollection;

    /// <summary>Whether all rows of the shard follow this message in the log. A fork inherits rows in files.</summary>
    public bool StartsEmpty { get; init; }
}

public sealed record DropCollectionBody(CollectionId Collection) : MessageBody
{
    public override MessageType Type => MessageType.DropCollection;
}

public sealed record CreatePartitionBody(CollectionId Collection, PartitionId Partition) : MessageBody
{
    public override MessageType Type => MessageType.CreatePartition;
}

public sealed record DropPartitionBody(CollectionId Collection, PartitionId Partition) : MessageBody
{
    public override MessageType Type => MessageType.DropPartition;
}

public sealed record SchemaChangeBody(CollectionId Collection, CollectionSchema Schema) : MessageBody
{
    public override MessageType Type => MessageType.SchemaChange;
}

/// <summary>Opens a transaction: its rows follow at once, then Commit; nothing else lies between (S10).</summary>
public sealed record BeginTransactionBody(int MessageCount) : MessageBody
{
    public override MessageType Type => MessageType.BeginTransaction;
}

/// <summary>Ends a transaction; all its rows have this message's tick.</summary>
public sealed record CommitTransactionBody : MessageBody
{
    public override MessageType Type => MessageType.CommitTransaction;
}

/// <summary>Ends a transaction without effect; written by a new owner for one that its predecessor left open.</summary>
public sealed record RollbackTransactionBody : MessageBody
{
    public override MessageType Type => MessageType.RollbackTransaction;
}
