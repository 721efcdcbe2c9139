using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.DataNode.Compaction;

/// <summary>
/// Tracks segments that are losing many of their rows. Indexing or merging them would be wasted work, so both are deferred until a
/// compaction purges the rows. The delay is limited, because the estimate also counts deletes of other segments' rows.
/// </summary>
/// <param name="retention">How long deleted rows are kept. If it outlasts the delay, waiting is useless and is skipped.</param>
internal sealed class DyingSegments(TimeSpan retention, TimeProvider time)
{
    /// <summary>The maximum delay.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    /// <summary>During the delay, a compaction must purge this share of a segment, or it would copy and index deleted rows.</summary>
    public const double PurgedShareMin = 0.9;

    /// <summary>A small segment waits when half of its rows are deleted. A large one wastes more work, so a sixth is enough.</summary>
    public const long LargeBytes = 16 << 20;

    private readonly Dictionary<SegmentId, (CollectionId Collection, long Since)> _seen = [];

    /// <summary>Whether any delay is still running. It can expire without a catalog change.</summary>
    public bool IsAnyRecent => _seen.Values.Any(s => IsRecent(s.Since));

    /// <param name="deletes">The shard's delete files whose effect is unknown.</param>
    public bool Contains(SegmentRecord segment, IEnumerable<DeleteFileRecord> deletes)
    {
        var deletesMin = segment.Rows / (segment.Bytes >= LargeBytes ? 6.0 : 2.0);
        if (retention >= Patience || deletes.Where(f => CompactionPlanner.Concerns(f, segment)).Sum(f => f.Deletes) < deletesMin)
        {
            return false;
        }

        if (!_seen.TryGetValue(segment.Id, out var seen))
        {
            seen = _seen[segment.Id] = (segment.Collection, time.GetTimestamp());
        }

        return IsRecent(seen.Since);
    }

    public void Keep(CatalogSnapshot snapshot)
    {
        var seen = _seen.Select(s => (s.Key, Record: snapshot.FindSegment(s.Value.Collection, s.Key)));
        foreach (var (gone, _) in seen.Where(s => s.Record is not { State: SegmentState.Flushed }).ToList())
        {
            _seen.Remove(gone);
        }
    }

    private bool IsRecent(long since) => time.GetElapsedTime(since) < Patience;
}
