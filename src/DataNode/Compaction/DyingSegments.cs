using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.DataNode.Compaction;

/// <summary>
/// Tracks "dying" segments: those in which many rows appear to be deleted. Indexing or merging them would be wasted work, so both are
/// deferred until a compaction purges the rows. The delay is limited, because the deletes are only counted, not matched by key, and may
/// belong to other segments.
/// </summary>
/// <param name="retention">
/// How long deleted rows are kept. If this is at least <see cref="DelayMax"/>, no purge can happen in time, so nothing is deferred.
/// </param>
internal sealed class DyingSegments(TimeSpan retention, TimeProvider time)
{
    /// <summary>The longest time for which work on a segment is deferred.</summary>
    public static readonly TimeSpan DelayMax = TimeSpan.FromSeconds(30);

    /// <summary>
    /// A dying segment is compacted only once this fraction of its rows can be purged. An earlier compaction would copy and index rows that
    /// are about to be purged too.
    /// </summary>
    public const double PurgedFractionMin = 0.9;

    /// <summary>
    /// A segment of at least this size counts as dying when the deletes reach 1/6 of its row count. For a smaller segment, where less work
    /// would be wasted, the threshold is 1/2.
    /// </summary>
    public const long LargeBytes = 16 << 20;

    private readonly Dictionary<SegmentId, (CollectionId Collection, long Since)> _deferred = [];

    /// <summary>Whether any segment is still deferred. If so, the caller needs a timer, because no catalog change ends the delay.</summary>
    public bool IsAnyDeferred => _deferred.Values.Any(s => IsWithinDelay(s.Since));

    /// <summary>Whether work on the segment should be deferred. The delay starts when the segment is first found to be dying.</summary>
    /// <param name="deletes">The shard's delete files that have not been matched against the segment's keys.</param>
    public bool Contains(SegmentRecord segment, IEnumerable<DeleteFileRecord> deletes)
    {
        var deletesMin = segment.Rows / (segment.Bytes >= LargeBytes ? 6.0 : 2.0);
        if (retention >= DelayMax || deletes.Where(f => CompactionPlanner.Concerns(f, segment)).Sum(f => f.Deletes) < deletesMin)
        {
            return false;
        }

        if (!_deferred.TryGetValue(segment.Id, out var deferred))
        {
            deferred = _deferred[segment.Id] = (segment.Collection, time.GetTimestamp());
        }

        return IsWithinDelay(deferred.Since);
    }

    /// <summary>Removes the entries of segments that have been compacted or dropped.</summary>
    public void Prune(CatalogSnapshot snapshot)
    {
        var deferred = _deferred.Select(s => (s.Key, Record: snapshot.FindSegment(s.Value.Collection, s.Key)));
        foreach (var (id, _) in deferred.Where(s => s.Record is not { State: SegmentState.Flushed }).ToList())
        {
            _deferred.Remove(id);
        }
    }

    private bool IsWithinDelay(long since) => time.GetElapsedTime(since) < DelayMax;
}
