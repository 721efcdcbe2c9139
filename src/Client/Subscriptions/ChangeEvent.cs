using MiniMilvus.Contracts.Subscriptions;

namespace MiniMilvus.Client;

/// <summary>One event of <see cref="MilvusCollection.SubscribeAsync"/>.</summary>
public sealed class ChangeEvent
{
    internal ChangeEvent(Event wire)
    {
        (Operation, Source) = ((ChangeOperation)wire.Op, (ChangeSource)wire.Source);
        (Timestamp, Token, RowCount) = (wire.Timestamp, wire.Token, wire.RowCount);
        IsResumed = wire.HasResumed ? wire.Resumed : null;
        Partition = wire.Partition.Length > 0 ? wire.Partition : null;
        Fields = [.. wire.Fields.Select(ScalarColumns.FromWire)];
        Keys = MilvusIds.FromWire(wire.Keys);
        Schema = wire.Schema is null ? null : CollectionSchema.FromWire(wire.Schema);
    }

    /// <summary>The kind of change.</summary>
    public ChangeOperation Operation { get; }
    /// <summary>Whether the event comes from the log, the initial snapshot or an import.</summary>
    public ChangeSource Source { get; }
    /// <summary>A hybrid timestamp, which never decreases. Events with the same timestamp belong to one atomic change.</summary>
    public ulong Timestamp { get; }
    /// <summary>The position directly after this event, to resume from or to acknowledge.</summary>
    public string Token { get; }
    /// <summary>
    /// Null except on the first event of a connection. True if the stream continues from a token or an existing named subscription, and
    /// false if it is new.
    /// </summary>
    public bool? IsResumed { get; }

    /// <summary>The affected partition. Null for a delete from all partitions and for events of the whole collection.</summary>
    public string? Partition { get; }
    /// <summary>The rows of an insert or upsert, as columns. Rows written before a field was added may omit that field.</summary>
    public IReadOnlyList<FieldData> Fields { get; }
    /// <summary>The number of rows written, or of keys deleted.</summary>
    public long RowCount { get; }
    /// <summary>The primary keys of a delete.</summary>
    public MilvusIds Keys { get; }
    /// <summary>The schema, if the operation is <see cref="ChangeOperation.Schema"/>.</summary>
    public CollectionSchema? Schema { get; }
}
