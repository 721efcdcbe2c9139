using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Values;
using MiniMilvus.QueryNode.Cold;
using MiniMilvus.QueryNode.Growing;
using MiniMilvus.QueryNode.Postings;
using MiniMilvus.QueryNode.Sealed;

namespace MiniMilvus.QueryNode.Channels;

// Six messages of one shard, and what a search at each tick finds:
//
//   tick  message              the snapshot has           a search finds
//   10    Insert a, segment 5  5 growing                  a
//   11    Insert b, segment 5  5 growing                  a b
//   12    Delete a             5 growing                  b
//   13    Flush segment 5      5 growing                  b      (the data node now writes the files)
//   14    Insert c, segment 6  5 growing, 6 growing       b c
//         the files are ready  5 sealed, 6 growing        b c    (the handoff: one step)
//   15    Delete b             5 sealed, 6 growing        c
//
// Life cycle:
//   1. The sealed segments in the catalog are loaded and published (HandOff). Cover records the checkpoint that they cover.
//   2. The log is replayed from there (Apply). Rows go into growing segments; deletes are applied to every segment and buffered.
//   3. SafeTime advances with each message and tick, and the reads that waited for it take the snapshot.
//   4. When a segment is flushed, its files are loaded in the background and the deletes since the checkpoint are applied to them.
//   5. HandOff applies the last deletes and atomically replaces the growing form with the sealed one.
//   6. When the checkpoint advances, the deletes below it are in delete files and leave the buffer (CutDeletes).
//
// Invariants:
//   - A snapshot has exactly one form of a segment, and the sealed form has every delete that the growing one had (Q2, Q3).
//   - A read never takes the lock. It keeps the segments of its snapshot until it ends (Q4).
//   - Replay is idempotent: rows whose segment is already sealed on this node are skipped (S5).
//   - The memory reserved for a message is released exactly once, with its segment or its buffered delete (Q8).

/// <summary>
/// The state of one loaded vchannel. The log reader and the handoff modify it under one lock, in short steps without I/O. Reads use only
/// the published snapshot and tSafe.
/// </summary>
internal sealed partial class LoadedShard(
    VChannel channel, Func<CollectionSchema> schema, Func<FieldId, GrowingSearch> searchOf, ShardParts parts)
{
    private readonly Lock _gate = new();
    private readonly HashSet<SegmentId> _settled = [];
    private readonly HashSet<PartitionId> _dropped = [];
    private readonly Dictionary<SegmentId, LogPosition> _began = [];
    private IReadOnlySet<SegmentId> _awaited = new HashSet<SegmentId>();
    private bool _hasCaughtUp;
    private LogPosition _coveredUntil;
    private LogPosition _deletesCutUntil;
    private readonly DeletesSinceCheckpoint _deletes = new();
    private volatile ShardSnapshot _snapshot = ShardSnapshot.Empty;
    private volatile Exception? _closed;

    public VChannel Channel => channel;
    public SafeTime SafeTime { get; } = new();
    public ShardSnapshot Snapshot => _snapshot;

    /// <summary>
    /// Returns the snapshot for a read. Throws if the shard is closed, so that a read never returns a false empty result (Q6).
    /// </summary>
    public ShardSnapshot GetSnapshot()
    {
        var snapshot = _snapshot;
        return _closed is { } reason ? throw reason : snapshot;
    }

    /// <summary>The checkpoint at which the shard was loaded. Deletes below it are known only from delete files.</summary>
    public LogPosition ReadsFrom { get; private set; } = LogPosition.Max;

    /// <summary>The values that have a scalar index in every segment.</summary>
    public ImmutableArray<IndexedValue> IndexedValues { get; private set; } = [];

    public int BufferedDeletes => _deletes.Count;

    // Estimated overhead per message and per row: objects, and the key and tick tables.
    private const long MessageBytes = 400;
    private const long RowBytes = 50;

    /// <summary>The memory that a message will occupy, or 0 if it will be skipped (S5).</summary>
    public long BytesOf(LogMessage message)
    {
        switch (message.Body)
        {
            case InsertBody insert:
                lock (_gate)
                {
                    return Skips(insert, message.Position) ? 0 : insert.Rows.Bytes + MessageBytes + (insert.Rows.Count * RowBytes);
                }

            case DeleteBody delete:
                lock (_gate)
                {
                    return message.Position < _deletesCutUntil ? 0 : delete.Keys.Bytes + DeletesSinceCheckpoint.EntryBytes;
                }

            default:
                return 0;
        }
    }

    /// <summary>Applies a message of this vchannel. Rows of settled segments and dropped partitions are skipped (S5).</summary>
    /// <param name="bytes">The memory reserved for the message from the growing budget.</param>
    public void Apply(LogMessage message, long bytes)
    {
        switch (message.Body)
        {
            case InsertBody insert:
                Insert(insert, message, bytes);
                break;
            case DeleteBody delete:
                Delete(delete, message, bytes);
                break;
            case DropPartitionBody drop:
                DropPartition(drop.Partition);
                break;
        }
    }

    /// <summary>Whether the segment has been handed off, replaced or released, so that its rows in the log are skipped.</summary>
    public bool IsSettled(SegmentId segment)
    {
        lock (_gate)
        {
            return _settled.Contains(segment);
        }
    }

    /// <summary>The row count of a flushed segment's growing form, or null if the segment is settled or its partition is dropped.</summary>
    public int? GrowingRowsOf(SegmentRecord record)
    {
        lock (_gate)
        {
            return _settled.Contains(record.Id) || _dropped.Contains(record.Partition)
                ? null
                : _snapshot.Growing.FirstOrDefault(g => g.Id == record.Id)?.Rows ?? 0;
        }
    }

    public LoggedDelete[] DeletesFrom(int first)
    {
        lock (_gate)
        {
            return _deletes.From(first);
        }
    }

    /// <summary>
    /// Records that the initial segments are loaded. Every row below the checkpoint is either in a sealed segment or in one of the
    /// <paramref name="awaited"/> segments, which are damaged and will be rebuilt from the log.
    /// </summary>
    public void Cover(LogPosition checkpoint, IReadOnlySet<SegmentId> awaited)
    {
        lock (_gate)
        {
            (_coveredUntil, _awaited, ReadsFrom) = (checkpoint, awaited, checkpoint);
        }
    }

    /// <summary>Records that replay has reached the tail of the log.</summary>
    public void CaughtUp()
    {
        lock (_gate)
        {
            _hasCaughtUp = true;
            foreach (var segment in _snapshot.Growing)
            {
                segment.Replayed();
                parts.Builder.Offer(segment);
            }
        }
    }

    /// <summary>
    /// Discards the buffered deletes below the checkpoint. They must be in delete files, and all rows below it must be in published sealed
    /// segments.
    /// </summary>
    public void CutDeletes(LogPosition checkpoint)
    {
        lock (_gate)
        {
            var inFiles = _snapshot.Stored.Select(s => s.Files.Checkpoint).Aggregate(checkpoint, LogPosition.Min); // Q10
            parts.Budget.Release(_deletes.CutBelow(inFiles));
            (_coveredUntil, _deletesCutUntil) = (checkpoint, inFiles);
        }
    }

    /// <summary>The log position at which a segment's growing form starts, or null if it has none.</summary>
    public LogPosition? BeganAt(SegmentId growing)
    {
        lock (_gate)
        {
            return _began.TryGetValue(growing, out var at) ? at : null;
        }
    }

    /// <summary>
    /// Atomically applies the remaining deletes to a sealed segment and publishes it in place of its growing form and its compaction inputs
    /// (Q2, Q3).
    /// </summary>
    /// <param name="appliedDeletes">The number of buffered deletes that the caller has already applied.</param>
    /// <param name="replaced">The segments that it was compacted from.</param>
    /// <param name="purgedUntil">Reads below this timestamp must not use the segment (Q7).</param>
    public void HandOff(
        SealedSegment segment, int appliedDeletes, IReadOnlySet<SegmentId>? replaced = null, Timestamp purgedUntil = default)
    {
        lock (_gate)
        {
            foreach (var delete in _deletes.From(appliedDeletes))
            {
                ApplyTo(segment, delete);
            }

            var isDropped = _dropped.Contains(segment.Partition);
            segment.Postings = segment.Postings == SegmentPostings.None ? SegmentPostings.Of(schema()) : segment.Postings;
            segment.Postings.IndexValues(IndexedValues);
            Publish(isDropped ? null : segment, segment.Id, replaced, purgedUntil);
            if (isDropped)
            {
                segment.Release();
                return;
            }
        }

        parts.Postings.Offer(segment);
    }

    /// <summary>
    /// A faster <see cref="HandOff"/> for a segment whose growing form has the same rows and all their deletes: the sealed form inherits
    /// those deletes. Returns false if the growing form is no longer in the snapshot.
    /// </summary>
    public bool TryHandOff(SealedSegment segment, GrowingSegment growing, IReadOnlySet<SegmentId> replaced, Timestamp purgedUntil)
    {
        lock (_gate)
        {
            if (!_snapshot.Growing.Contains(growing))
            {
                return false;
            }

            segment.ContinueDeletesOf(growing);
            segment.Postings = growing.Postings.HandOver();
            Publish(segment, segment.Id, replaced, purgedUntil);
        }

        parts.Postings.Charge(segment);
        parts.Postings.Offer(segment);
        return true;
    }

    /// <summary>Removes the inputs of a compaction whose output is empty.</summary>
    public void Purge(SegmentId output, IReadOnlySet<SegmentId> replaced, Timestamp purgedUntil)
    {
        lock (_gate)
        {
            Publish(null, output, replaced, purgedUntil);
        }
    }

    /// <summary>Sets the values that have a scalar index, in current and future segments.</summary>
    public void IndexValues(ImmutableArray<IndexedValue> values)
    {
        ShardSnapshot current;
        lock (_gate)
        {
            if (IndexedValues.SequenceEqual(values))
            {
                return;
            }

            IndexedValues = values;
            current = _snapshot;
            foreach (var segment in current.Segments)
            {
                segment.Postings.IndexValues(values);
            }
        }

        foreach (var segment in current.Segments)
        {
            parts.Postings.Charge(segment);
            parts.Postings.Offer(segment);
        }
    }

    /// <summary>Permanently removes a segment from future snapshots.</summary>
    public bool Release(SegmentId id)
    {
        lock (_gate)
        {
            _settled.Add(id);
            return Remove(s => s == id, _ => false) > 0;
        }
    }

    public void DropPartition(PartitionId partition)
    {
        lock (_gate)
        {
            _dropped.Add(partition);
            _snapshot = _snapshot with { Dropped = _snapshot.Dropped.Add(partition) };
            Remove(_ => false, p => p == partition);
        }
    }

    /// <summary>Releases all segments and memory, and fails the waiting reads.</summary>
    public void Close(Exception reason)
    {
        // Set this first. GetSnapshot checks it after reading the snapshot, so no read can use the emptied one (Q6).
        _closed = reason;
        lock (_gate)
        {
            Remove(_ => true, _ => true);
            parts.Budget.Release(_deletes.CutBelow(LogPosition.Max));
        }

        SafeTime.Fail(reason);
    }

    public static void ApplyTo(SealedSegment segment, in LoggedDelete delete)
    {
        if (delete.Partition.Covers(segment.Partition))
        {
            segment.Delete(delete.Keys, delete.Tick, delete.Before);
        }
    }

    // A single assignment swaps the snapshot, so every read sees each row in exactly one form.
    private void Publish(
        SealedSegment? segment, SegmentId id, IReadOnlySet<SegmentId>? replaced, Timestamp purgedUntil, StoredSegment? cold = null)
    {
        bool IsReplaced(SegmentId other) => other == id || replaced?.Contains(other) == true;
        var current = _snapshot;
        _settled.Add(id);
        _settled.UnionWith(replaced ?? (IEnumerable<SegmentId>)[]);
        var kept = current.Sealed.RemoveAll(s => IsReplaced(s.Id));
        _snapshot = new ShardSnapshot(current.Growing.RemoveAll(g => IsReplaced(g.Id)), segment is null ? kept : kept.Add(segment))
        {
            Horizon = Timestamp.Later(current.Horizon, purgedUntil), Dropped = current.Dropped,
            Cold = current.Cold.RemoveAll(s => IsReplaced(s.Id)) is var others && cold is null ? others : others.Add(cold),
        };
        segment?.Residency?.IsPublished = true;
        foreach (var growing in current.Growing.Where(g => IsReplaced(g.Id)))
        {
            Retire(growing);
        }

        foreach (var gone in current.Sealed.Where(s => IsReplaced(s.Id) && s != segment))
        {
            gone.Release();
        }
    }

    // Below the covered position, even an unsettled segment is skipped: it was compacted and left the catalog before this node saw it.
    private bool Skips(InsertBody insert, LogPosition position) =>
        (position < _coveredUntil && !_awaited.Contains(insert.Segment))
        || _settled.Contains(insert.Segment) || _dropped.Contains(insert.Partition);

    private void Insert(InsertBody insert, LogMessage message, long bytes)
    {
        GrowingSegment segment;
        lock (_gate)
        {
            if (Skips(insert, message.Position))
            {
                parts.Budget.Release(bytes);
                return;
            }

            try
            {
                segment = _snapshot.Growing.FirstOrDefault(g => g.Id == insert.Segment) ?? Open(insert, message.Position);
                segment.Append(insert.Rows, message.CommitTick, bytes);
            }
            catch
            {
                parts.Budget.Release(bytes); // The segment never counted these bytes, so it will not release them.
                throw;
            }
        }

        // The backlog is counted first. Otherwise the two gauges would briefly report the new rows as indexed.
        parts.Metrics.AddWaitingRows(segment.HasGraphs ? insert.Rows.Count : 0);
        parts.Metrics.AddGrowingRows(insert.Rows.Count);
        parts.Builder.Offer(segment);
        parts.Postings.Offer(segment);
        if (parts.Stations.IsEnabled)
        {
            var visible = new StationEvent(
                Station.GrowingVisible, channel.Name, message.CommitTick, message.Position, insert.Rows.Count) { Message = message };
            parts.Stations.Emit(visible);
        }
    }

    private GrowingSegment Open(InsertBody insert, LogPosition position)
    {
        _began[insert.Segment] = position;
        var segment = GrowingSegment.Create(insert.Segment, insert.Partition, schema(), searchOf, parts.Options);
        segment.Postings.IndexValues(IndexedValues);
        parts.SavedGraphs.Follow(insert.Collection, segment, isReplayed: !_hasCaughtUp);
        _snapshot = _snapshot with { Growing = _snapshot.Growing.Add(segment) };
        return segment;
    }

    private void Delete(DeleteBody delete, LogMessage message, long bytes)
    {
        lock (_gate)
        {
            var before = delete.BeforeIn(message);
            if (message.Position < _deletesCutUntil)
            {
                parts.Budget.Release(bytes); // This node is behind the data node: the delete is in a file.
            }
            else
            {
                _deletes.Add(new LoggedDelete(message.Position, message.CommitTick, before, delete.Partition, delete.Keys, bytes));
            }

            foreach (var segment in _snapshot.Segments)
            {
                if (delete.Partition.Covers(segment.Partition))
                {
                    segment.Delete(delete.Keys, message.CommitTick, before);
                }
            }
        }
    }

    private int Remove(Func<SegmentId, bool> byId, Func<PartitionId, bool> byPartition)
    {
        var current = _snapshot;
        var kept = new ShardSnapshot(
            current.Growing.RemoveAll(g => byId(g.Id) || byPartition(g.Partition)),
            current.Sealed.RemoveAll(s => byId(s.Id) || byPartition(s.Partition)))
        {
            Horizon = current.Horizon, Dropped = current.Dropped,
            Cold = current.Cold.RemoveAll(s => byId(s.Id) || byPartition(s.Partition)),
        };
        _snapshot = kept;
        foreach (var growing in current.Growing.Except(kept.Growing))
        {
            Retire(growing);
        }

        foreach (var gone in current.Sealed.Except(kept.Sealed))
        {
            gone.Release();
        }

        return current.Growing.Length + current.Sealed.Length - kept.Growing.Length - kept.Sealed.Length;
    }

    private void Retire(GrowingSegment? growing)
    {
        if (growing is null)
        {
            return;
        }

        _began.Remove(growing.Id);
        parts.Metrics.AddGrowingRows(-growing.Rows);
        parts.Budget.Release(growing.Retire());
        parts.SavedGraphs.Forget(growing);
        if (growing.Interim is null)
        {
            parts.Metrics.AddWaitingRows(-growing.SubtractWaiting(int.MaxValue));
        }
    }
}
