using MiniMilvus.Coordinator.Ddl;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Coordinator.Snapshots;

/// <summary>
/// Writes what <see cref="CollectionHistory"/> reads. The collection's record must stay small, so the history is bounded. Forgetting a
/// change raises <see cref="CollectionRecord.RowsDroppedAt"/>, so that a fork before it is rejected (F5). Call it under the gate.
/// </summary>
internal sealed class HistoryRecorder(DdlContext context)
{
    private const int EarlierPartitionsMax = 2048;
    private const int TimesToLiveMax = 256;

    /// <param name="collection">The record before the drop.</param>
    public CollectionRecord AddDrop(CollectionRecord collection, IEnumerable<PartitionRecord> dropped, Timestamp now, bool isTruncated)
    {
        var horizon = new ForkPoint(context).HorizonOf(collection, now);
        var (forgotten, count) = (horizon < now ? collection.RowsDroppedAt : now, 0);
        foreach (var earlier in (collection.DroppedPartitions ?? []).Reverse())
        {
            count += earlier.Retained?.Length ?? 0;
            if (earlier.DroppedAt <= horizon || count > EarlierPartitionsMax)
            {
                forgotten = Timestamp.Later(forgotten, earlier.DroppedAt);
            }
        }

        var records = collection.Partitions.ToLookup(p => p.Id.Whole);
        var drops = (DroppedPartition.AddTo(collection, dropped, now, isTruncated).DroppedPartitions ?? []).Select(p =>
            p.DroppedAt <= forgotten ? p with { Retained = null }
            : p.DroppedAt == now ? p with { Retained = [.. records[p.Id].Where(r => r.State == DdlState.Created)] }
            : p);
        return collection with { DroppedPartitions = [.. drops], RowsDroppedAt = forgotten };
    }

    /// <summary>Returns <paramref name="after"/>, with the former time to live if that has changed.</summary>
    public async ValueTask<CollectionRecord> AddTimeToLiveAsync(CollectionRecord before, CollectionRecord after, CancellationToken ct)
    {
        if (TimeToLive.Of(before) == TimeToLive.Of(after))
        {
            return after;
        }

        var value = before.Properties.GetValueOrDefault(TimeToLive.Property);
        var all = (before.FormerTimesToLive ?? []).Add(new FormerTimeToLive(value, await context.NowAsync(ct)) { IsFinal = true });
        var forgotten = all[..Math.Max(0, all.Length - TimesToLiveMax)];
        return after with
        {
            FormerTimesToLive = all[forgotten.Length..],
            RowsDroppedAt = forgotten.Select(former => former.Until).Aggregate(after.RowsDroppedAt, Timestamp.Later),
            ExpiredUntil = TimeToLive.FormerlyExpiredAt(before with { FormerTimesToLive = forgotten }, Timestamp.Max),
        };
    }
}
