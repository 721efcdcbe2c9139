using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.DataNode.Compaction;

/// <summary>Selects the rows of a shard whose time to live (TTL) expired so long ago that no read can see them.</summary>
/// <param name="Until">Rows committed at or before this timestamp have expired. Zero means that none have.</param>
/// <param name="Ttl">The longest TTL in effect during the retention period, or null if it was unlimited.</param>
/// <param name="TtlChangedAt">
/// The time of the last TTL change before the retention period. The previous TTL may have been longer, so no row is considered to have
/// expired before this time (F5).
/// </param>
/// <param name="Former">The rows committed up to this had expired under earlier TTLs by that change (S23).</param>
internal readonly record struct Expiry(Timestamp Until, TimeSpan? Ttl, Timestamp TtlChangedAt, Timestamp Former, RestoredAges Ages)
{
    /// <param name="horizon">The start of the retention period. Reads at earlier timestamps are rejected.</param>
    public static Expiry Of(CatalogSnapshot catalog, CollectionId id, VChannel channel, Timestamp horizon)
    {
        if (catalog.FindCollection(id) is not { } collection || catalog.CheckpointOf(channel) is not { } checkpoint)
        {
            return default;
        }

        var ttl = TimeToLive.LongestSince(collection, horizon);
        var ttlChangedAt = collection.FormerTimesToLive?.LastOrDefault(former => former.Until <= horizon)?.Until ?? Timestamp.Zero;
        var former = TimeToLive.FormerlyExpiredAt(collection, ttlChangedAt);
        if (ttl is null && former == Timestamp.Zero)
        {
            return default;
        }

        // Evaluate the TTL at the horizon or at the shard's checkpoint, whichever is earlier.
        return new Expiry(default, ttl, ttlChangedAt, former, RestoredAges.Of(collection)).At(Timestamp.Earlier(checkpoint.Tick, horizon));
    }

    /// <summary>Evaluates the same TTL at another time.</summary>
    public Expiry At(Timestamp now) =>
        this with { Until = Timestamp.Later(Former, Ttl is { } ttl ? Ages.LastWrittenBy(now.Minus(ttl)) : Timestamp.Zero) };

    /// <summary>The expiry time of a row with this commit timestamp.</summary>
    public Timestamp TimeOf(Timestamp committed) =>
        committed > Former && Ttl is { } ttl ? Timestamp.Later(TtlChangedAt, Ages.WrittenAt(committed).Plus(ttl)) : TtlChangedAt;

    /// <summary>
    /// Estimates the expired fraction of a segment, assuming a constant insert rate. A compaction drops all expired rows, so a wrong
    /// estimate costs at most one rewrite.
    /// </summary>
    public double ExpiredFractionOf(SegmentRecord segment) =>
        Until < segment.MinTick ? 0
        : Until >= segment.MaxTick ? 1
        : (double)(Until.Value - segment.MinTick.Value) / (segment.MaxTick.Value - segment.MinTick.Value);

    /// <summary>Drops the expired rows and returns their latest expiry time.</summary>
    public Timestamp DropExpiredRows(KeptRows rows)
    {
        var last = Timestamp.Zero;
        for (var row = 0; row < rows.Count; row++)
        {
            if (rows.TickOf(row) <= Until.Value && rows.Drop(row))
            {
                last = Timestamp.Later(last, new Timestamp(rows.TickOf(row)));
            }
        }

        return last == Timestamp.Zero ? last : TimeOf(last);
    }
}
