using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.DataNode.Compaction;

/// <summary>Selects the rows of a shard whose time to live (TTL) expired so long ago that no read can see them.</summary>
/// <param name="Until">Rows committed at or below this are selected. Zero means none.</param>
/// <param name="Life">The TTL.</param>
/// <param name="Since">The TTL may have been longer before this, so no row counts as expired earlier (F5).</param>
internal readonly record struct Expiry(Timestamp Until, TimeSpan Life, Timestamp Since)
{
    /// <param name="horizon">Reads below it are rejected.</param>
    public static Expiry Of(CatalogSnapshot catalog, CollectionId id, VChannel channel, Timestamp horizon)
    {
        if (catalog.FindCollection(id) is not { } collection || TimeToLive.LongestSince(collection, horizon) is not { } life
            || catalog.CheckpointOf(channel) is not { } checkpoint)
        {
            return default;
        }

        // Measure ages no later than the shard's checkpoint.
        var now = checkpoint.Tick < horizon ? checkpoint.Tick : horizon;
        var since = collection.FormerTimesToLive?.LastOrDefault(former => former.Until <= horizon)?.Until ?? Timestamp.Zero;
        return new Expiry(now.Minus(life), life, since);
    }

    /// <summary>
    /// Estimates the expired share of a segment, assuming a constant insert rate. A compaction drops all expired rows, so a wrong estimate
    /// costs at most one rewrite.
    /// </summary>
    public double ShareOf(SegmentRecord segment) =>
        Until < segment.MinTick ? 0
        : Until >= segment.MaxTick ? 1
        : (double)(Until.Value - segment.MinTick.Value) / (segment.MaxTick.Value - segment.MinTick.Value);

    /// <summary>Drops the expired rows and returns their latest expiry time.</summary>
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
