using MiniMilvus.Core.Time;

namespace MiniMilvus.Core.Catalog;

/// <summary>
/// Rows and deletes carry their timestamps, but the catalog also decides which rows exist: through partitions, imports and the time to
/// live. This class reads their past state from a collection's record, back to <see cref="CollectionRecord.RowsDroppedAt"/> (F5).
/// </summary>
public static class CollectionHistory
{
    /// <summary>The record with the partitions, completed imports (S12) and time to live that it had at a timestamp.</summary>
    public static CollectionRecord At(CollectionRecord collection, Timestamp at) => collection with
    {
        Partitions =
        [
            .. collection.Partitions.Concat(DroppedAfter(collection, at))
                .Where(p => p.State == DdlState.Created && p.CreatedAt <= at).OrderBy(p => p.Id),
        ],
        Properties = collection.FormerTimesToLive?.FirstOrDefault(former => former.Until > at) switch
        {
            null => collection.Properties,
            { Value: { } value } => collection.Properties.SetItem(TimeToLive.Property, value),
            _ => collection.Properties.Remove(TimeToLive.Property),
        },
        DroppedPartitions = null,
        FormerTimesToLive = null,
        ExpiredUntil = TimeToLive.FormerlyExpiredAt(collection, at),
    };

    /// <summary>The retained partitions and parts that were dropped after a timestamp.</summary>
    public static IEnumerable<PartitionRecord> DroppedAfter(CollectionRecord collection, Timestamp at) =>
        (collection.DroppedPartitions ?? []).Where(p => p.DroppedAt > at).SelectMany(p => p.Retained ?? []);

    /// <summary>From this timestamp on, <see cref="At"/> returns the current state.</summary>
    public static Timestamp LastChangeOf(CollectionRecord collection) =>
        collection.Partitions.Where(p => p.State == DdlState.Created).Select(p => p.CreatedAt)
            .Concat((collection.DroppedPartitions ?? []).Select(p => p.DroppedAt))
            .Concat((collection.FormerTimesToLive ?? []).Select(former => former.Until))
            .Aggregate(collection.CreatedAt, Timestamp.Later);
}
