using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.DataNode.Compaction;

/// <summary>Which rows of a shard have outlived the collection's time to live for so long that no read can see them any more.</summary>
/// <param name="Until">Those committed at or below it; zero = none.</param>
/// <param name="Life">How long a row lives.</param>
/// <param name="Since">The time to live may have been longer before this, so no row counts as expired earlier (F5).</param>
internal readonly record struct Expiry(Timestamp Until, TimeSpan Life, Timestamp Since)
{
    /// <param name="horizon">Reads below it are refused.</param>
    public static Expiry Of(CatalogSnapshot catalog, CollectionId id, VChannel channel, Timestamp horizon)
    {
        if (catalog.FindCollection(id) is not { } collection || TimeToLive.LongestSince(collection, horizon) is not { } life
            || catalog.CheckpointOf(channel) is not { } checkpoint)
        {
            return default;
        }

        // No row is younger than the checkpoint says.
        var now = checkpoint.Tick < horizon ? checkpoint.Tick : horizon;
        var since = collection.FormerTimesToLive?.LastOrDefault(former => former.Until <= horizon)?.Until ?? Timestamp.Zero;
        return new Expiry(now.Minus(life), life, since);
    }

    /// <summary>
    /// About which part of a segment it is, as if rows had come evenly. A compaction drops every such row, so an error costs one rewrite
    /// at most.
    /// </summary>
    public double ShareOf(SegmentRecord segment) =>
        Until < segment.MinTick ? 0
        : Until >= segment.MaxTick ? 1
        : (double)(Until.Value - segment.MinTick.Value) / (segment.MaxTick.Value - segment.MinTick.Value);

    /// <summary>Marks the expired rows. Returns when the last of them ended.</summary>
    public Timestamp Mark(KeptRows rows)
    {
        var last = Timestamp.Zero;
        for (var row = 0; row < rows.Count; row++)
        {
            if (rows.TickOf(row) <= Until.Value && rows.Drop(row))
            {
                last = Timestamp.Later(last, Timestamp.Later(Since, new Timestamp(rows.TickOf(row)).Plus(Life)));
            }
        }

        return last;
    }
}
