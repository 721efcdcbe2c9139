using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.DataNode.Compaction;

/// <summary>Keeps one <see cref="RetentionHorizon"/> for each distinct retention period in use (F5). Not thread-safe.</summary>
internal sealed class RetentionHorizons(TimeSpan defaultPeriod, TimeProvider time)
{
    private readonly Dictionary<TimeSpan, RetentionHorizon> _horizons = [];
    private int _inUse = 1;

    public TimeSpan PeriodOf(CollectionRecord? collection) => RetentionPeriod.Of(collection, defaultPeriod);

    /// <summary>Rows of the collection that were deleted or expired by the returned timestamp may be purged.</summary>
    public Timestamp At(CollectionRecord? collection, Timestamp now)
    {
        var period = PeriodOf(collection);
        _horizons.TryAdd(period, new RetentionHorizon(period, time));
        return _horizons[period].At(now);
    }

    /// <summary>
    /// Forgets the periods that are no longer in use. That scans all collections, so it waits until their number has doubled.
    /// </summary>
    public void Prune(CatalogSnapshot snapshot)
    {
        if (_horizons.Count <= 2 * _inUse)
        {
            return;
        }

        foreach (var period in _horizons.Keys.Except(snapshot.Collections.Values.Select(PeriodOf).Append(defaultPeriod)).ToList())
        {
            _horizons.Remove(period);
        }

        _inUse = Math.Max(1, _horizons.Count);
    }
}
