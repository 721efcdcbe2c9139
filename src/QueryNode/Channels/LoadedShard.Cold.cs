using MiniMilvus.Core;
using MiniMilvus.Core.Time;
using MiniMilvus.QueryNode.Cold;
using MiniMilvus.QueryNode.Sealed;

namespace MiniMilvus.QueryNode.Channels;

// With a bucket, a flushed segment has a third form: cold, which is only its metadata. A cold segment has no delete mask. A read rebuilds
// one from the segment's delete files and the buffer, so the two must never leave a gap (Q10):
//
//   - The handoff gives every stored segment its new delete files (Update) before it trims the buffer (CutDeletes).
//   - A reader takes the buffer before the snapshot and the files.
//   - A compacted segment gets no newer files, because they may lack its deletes. It holds back the buffer until it is replaced.
internal sealed partial class LoadedShard
{
    /// <summary>The buffered deletes. The result is immutable.</summary>
    public ReadOnlyMemory<LoggedDelete> Buffered => _deletes.All;

    /// <summary>Publishes a cold segment in place of its other forms and its compaction inputs (Q2).</summary>
    public void HandOff(StoredSegment stored, IReadOnlySet<SegmentId> replaced, Timestamp purgedUntil)
    {
        lock (_gate)
        {
            Publish(null, stored.Id, replaced, purgedUntil, _dropped.Contains(stored.Partition) ? null : stored);
        }
    }

    public void Update(StoredSegment stored, StoredFiles files)
    {
        lock (_gate)
        {
            stored.Files = files;
        }
    }

    /// <summary>Replaces a cold segment with its resident copy (Q3). Returns false if it is gone or its files have changed.</summary>
    /// <param name="files">The files that were loaded.</param>
    /// <param name="applied">The buffered deletes that were applied.</param>
    public bool TryPromote(SealedSegment segment, StoredFiles files, ReadOnlyMemory<LoggedDelete> applied)
    {
        lock (_gate)
        {
            var stored = segment.Residency!.Stored;
            if (!_snapshot.Cold.Contains(stored) || !ReferenceEquals(stored.Files, files))
            {
                return false;
            }

            HandOff(segment, applied.IsEmpty ? 0 : _deletes.CountBelow(applied.Span[^1].Position));
            return true;
        }
    }

    /// <summary>Makes a resident segment cold. Running reads keep the resident copy (Q4).</summary>
    public void Evict(Residency residency)
    {
        lock (_gate)
        {
            if (_snapshot.Sealed.Any(s => s.Residency == residency))
            {
                residency.Stored.IsRequested = false;
                Publish(null, residency.Stored.Id, null, default, residency.Stored);
                parts.Metrics.Evictions.Add(1);
            }
        }
    }
}
