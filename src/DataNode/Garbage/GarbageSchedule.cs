using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.DataNode.Channels;
using MiniMilvus.DataNode.Planning;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.DataNode.Garbage;

/// <summary>
/// Tells garbage collection which collections to examine: those whose records have changed, and those whose deadline has come. An idle
/// collection is therefore examined once for each lease. Not thread-safe.
/// </summary>
internal sealed class GarbageSchedule(CatalogView catalog, TimeProvider time) : IDisposable
{
    private readonly CatalogWatcher _watcher = catalog.Watch();
    private readonly Dictionary<ChannelLease, OfLog> _logs = [];
    private (object? Records, SharedFiles? Files, HashSet<CollectionId> Sources) _shared = (null, null, []);
    private CatalogSnapshot _snapshot = CatalogSnapshot.Empty;

    /// <summary>Takes in the changes of the catalog.</summary>
    public (CatalogSnapshot Snapshot, SharedFiles Shared) Update(IEnumerable<ChannelLease> leases)
    {
        (_snapshot, var changed) = _watcher.Take();
        if (!ReferenceEquals(_shared.Records, _snapshot.Inherited))
        {
            // The end of a snapshot or fork frees files of its source, whose own records do not change.
            changed.UnionWith(_shared.Sources);
            var paths =
                _snapshot.Inherited.Values.Select(r => r is SegmentRecord segment ? segment.ManifestPath : ((DeleteFileRecord)r).Path);
            _shared = (_snapshot.Inherited, SharedFiles.Of(_snapshot), [.. paths.Select(CollectionFiles.OwnerOf).OfType<CollectionId>()]);
        }

        _logs.Keys.Except(leases).ToList().ForEach(lost => _logs.Remove(lost));
        foreach (var log in _logs.Values)
        {
            log.Changed.UnionWith(changed);
            log.Unscanned.UnionWith(changed);
        }

        return (_snapshot, _shared.Files!);
    }

    public OfLog Of(ChannelLease lease) =>
        _logs.GetValueOrDefault(lease)
            ?? (_logs[lease] = new(lease, time) { Changed = [.. _snapshot.Collections.Keys, .. lease.WrittenCollections] });

    public void Dispose() => _watcher.Dispose();

    internal sealed class OfLog(ChannelLease lease, TimeProvider time)
    {
        private readonly long _started = time.GetTimestamp();
        private readonly Deadlines<CollectionId> _deadlines = new();

        /// <summary>A record can outlive its files (S8, Q7). It causes only one pass, so that an idle node sends no requests.</summary>
        private readonly Dictionary<CollectionId, HashSet<object>> _collected = [];

        public required HashSet<CollectionId> Changed { get; init; }

        /// <summary>
        /// The collections that have changed since the last periodic scan. Only they can have new files without a record.
        /// </summary>
        public HashSet<CollectionId> Unscanned { get; } = [];

        public bool WasScanned { get; private set; }

        private TimeSpan Now => time.GetElapsedTime(_started);

        /// <summary>They remain candidates until <see cref="Complete"/>, so a failed pass is repeated.</summary>
        public List<CollectionId> FindCandidates(IEnumerable<CollectionId> postponed)
        {
            Changed.UnionWith([.. _deadlines.TakeDue(Now), .. postponed, .. lease.Abandoned.Keys]);
            return [.. Changed];
        }

        public bool WasCollected(CollectionId collection, object record) =>
            _collected.GetValueOrDefault(collection)?.Contains(record) == true;

        /// <param name="results">The records that were due in each collection, and the time until its next deadline.</param>
        /// <returns>The time until the next deadline of any collection.</returns>
        public TimeSpan Complete(
            List<CollectionId> candidates, Dictionary<CollectionId, (HashSet<object> Records, TimeSpan Next)> results, bool wasScan)
        {
            foreach (var id in candidates)
            {
                var (records, next) = results.GetValueOrDefault(id, ([], TimeSpan.MaxValue));
                _deadlines.Set(id, Now, next);
                _collected.Remove(id);
                if (records.Count > 0)
                {
                    _collected.Add(id, records);
                }
            }

            Changed.Clear();
            WasScanned |= wasScan;
            if (wasScan)
            {
                Unscanned.Clear();
            }

            return _deadlines.Next - Now ?? TimeSpan.MaxValue;
        }
    }
}
