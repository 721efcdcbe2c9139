using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Maintenance.History;

/// <summary>What the log and the files of a shard retain about one primary key.</summary>
internal sealed record RowHistory(CollectionRecord Collection, VChannel Shard, PrimaryKey Key)
{
    /// <summary>The first message from which the log was read; null if it has none.</summary>
    public required (LogPosition Position, Timestamp Tick)? LogStart { get; init; }

    /// <summary>Changes up to this timestamp may be missing. Zero if none is.</summary>
    public required Timestamp CompleteAfter { get; init; }

    /// <summary>Whether the key has more changes than fit in memory, so that the oldest were left out.</summary>
    public required bool IsShortened { get; init; }

    /// <summary>Oldest first.</summary>
    public required IReadOnlyList<RowChange> Changes { get; init; }

    /// <summary>The inserts whose rows a read returns now. Each partition can have one (S17).</summary>
    public required IReadOnlyList<KeyWrite> Current { get; init; }

    /// <summary>Losses that a repair has accepted.</summary>
    public required IReadOnlyList<string> Losses { get; init; }

    /// <summary>What could not be read. If there is any, both the changes and the current rows may be wrong.</summary>
    public required IReadOnlyList<string> Damage { get; init; }
}

/// <param name="Write">The cause of the change. For an expiry or a revival, the insert of the row.</param>
internal sealed record RowChange(RowChangeKind Kind, Timestamp Tick, KeyWrite Write);

internal enum RowChangeKind
{
    Inserted,
    Replaced,

    /// <summary>An earlier row may have been purged without a trace.</summary>
    InsertedOrReplaced,

    Deleted,
    DeletedNothing,

    /// <summary>The row, if there was one, has been purged without a trace.</summary>
    DeletedIfPresent,

    PartitionDropped,
    CollectionTruncated,
    Expired,

    /// <summary>The time to live was extended or removed before a compaction purged the row.</summary>
    Revived,

    Imported,
    ImportPending,
    ImportDiscarded,

    /// <summary>The catalog no longer records how the import ended, and no segment has the row.</summary>
    ImportForgotten,
}
