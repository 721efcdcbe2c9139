using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Values;
using MiniMilvus.QueryNode.Growing;
using MiniMilvus.QueryNode.Loading;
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
//   1. The sealed segments in the catalog are published. SetInitialCheckpoint records the checkpoint that they cover.
//   2. The log is replayed from there (Apply). Rows go into growing segments; deletes are applied to every segment and buffered.
//   3. SafeTime advances with each message and tick, and the reads that waited for it take the snapshot.
//   4. When a segment is flushed, its files are loaded in the background and the deletes since the checkpoint are applied to them.
//   5. TryPublish applies the last deletes and atomically replaces the growing form with the sealed one.
//   6. When the checkpoint advances, the deletes below it are in delete files and leave the buffer (TrimDeletes).
//
// Invariants:
//   - A snapshot has exactly one form of a segment, and the sealed form has every delete that the growing one had (Q2, Q3).
//   - A read takes the lock only to add a scalar index. It keeps the segments of its snapshot until it ends (Q4).
//   - Replay is idempotent: rows whose segment is already sealed on this node are skipped (S5).
//   - The memory reserved for a message is released exactly once, with its segment or its buffered delete (Q8).
//
// A cold segment's delete mask is rebuilt on demand, so each of its deletes must be in its delete files or in the buffer (Q10):
//   - The handoff gives every stored segment its new delete files (Update) before it trims the buffer (TrimDeletes).
//   - A read captures the buffer first, and then the snapshot and the list of delete files.
//   - A compaction input gets no newer delete files, which may omit its deletes. Those deletes stay buffered until it is replaced.

/// <summary>
/// The state of one loaded vchannel. The log reader and the handoff modify it under one lock, in short steps without I/O. Reads use only
/// the published snapshot and tSafe.
/// </summary>
internal sealed class LoadedShard(
    VChannel channel, Func<CollectionSchema> schema, Func<FieldId, GrowingSearch> searchOf, ShardParts parts)
{
    private readonly Lock _gate = new();
    private readonly HashSet<SegmentId> _settled = [];
    private readonly Dictionary<SegmentId, LogPosition> _startPositions = [];
    private IReadOnlySet<SegmentId> _awaitingRebuild = new HashSet<SegmentId>();
    private bool _hasCaughtUp;
    private readonly ValueIndexes _valueIndexes = new(() => parts.Sealed.IndexFullness);

    /// <summary>Rows before this position are in sealed segments, except those of the damaged segments in _awaitingRebuild.</summary>
    private LogPosition _flushedUntil;

    private LogPosition _deletesTrimmedUntil;
    private readonly DeletesSinceCheckpoint _deletes = new(parts.Growing.Charge());
    private volatile ShardSnapshot _snapshot = ShardSnapshot.Empty;
    private volatile Exception? _closeReason;

    public VChannel Channel => channel;
    public SafeTime SafeTime { get; } = new();
    public ShardSnapshot Snapshot => _snapshot;

    /// <summary>
    /// Returns the snapshot for a read. Throws if the shard is closed, so that a read never returns a false empty result (Q6).
    /// </summary>
    public ShardSnapshot GetSnapshot()
    {
        var snapshot = _snapshot;
        return _closeReason is { } reason ? throw reason : snapshot;
    }

    /// <summary>The checkpoint at which the shard was loaded. Deletes below it are known only from delete files.</summary>
    public LogPosition ReadsFrom { get; private set; } = LogPosition.Max;

    /// <summary>The fields and JSON paths that have a scalar index in every segment.</summary>
    public ImmutableArray<ValueIndex> IndexedValues { get; private set; } = [];

    /// <summary>The buffered deletes. The result is immutable.</summary>
    public ReadOnlyMemory<LoggedDelete> Buffered => _deletes.All;

    // Estimated overhead per message and per row: objects, unused block capacity, and the key and tick tables.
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
                    return ShouldSkip(insert, message.Position) ? 0 : insert.Rows.Bytes + MessageBytes + (insert.Rows.Count * RowBytes);
                }

            case DeleteBody delete:
                lock (_gate)
                {
                    return message.Position < _deletesTrimmedUntil ? 0 : delete.Keys.Bytes + DeletesSinceCheckpoint.EntryBytes;
                }

            default:
                return 0;
        }
    }

    /// <summary>
    /// Applies a message of this vchannel. Rows of dropped partitions and of settled segments (<see cref="IsSettled"/>) are skipped (S5).
    /// </summary>
    /// <param name="memory">Reserved for the message. If the shard keeps the message, it takes over the reservation.</param>
    public void Apply(LogMessage message, Reservation memory)
    {
        switch (message.Body)
        {
            case InsertBody insert:
                Insert(insert, message, memory);
                break;
            case DeleteBody delete:
                Delete(delete, message, memory);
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
            return _settled.Contains(record.Id) || _snapshot.Dropped.Contains(record.Partition)
                ? null
                : _snapshot.Growing.FirstOrDefault(g => g.Id == record.Id)?.Rows ?? 0;
        }
    }

    /// <summary>
    /// Records that the initial segments are loaded. Every row below the checkpoint is either in a sealed segment or in one of the
    /// <paramref name="toRebuild"/> segments, which are damaged and will be rebuilt from the log.
    /// </summary>
    public void SetInitialCheckpoint(LogPosition checkpoint, IReadOnlySet<SegmentId> toRebuild)
    {
        lock (_gate)
        {
            (_flushedUntil, _awaitingRebuild, ReadsFrom) = (checkpoint, toRebuild, checkpoint);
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
                segment.OnReplayCompleted();
                parts.Builder.Offer(segment);
            }
        }
    }

    /// <summary>
    /// Discards the buffered deletes below the checkpoint. They must be in delete files, and all rows below it must be in published sealed
    /// segments.
    /// </summary>
    public void TrimDeletes(LogPosition checkpoint)
    {
        lock (_gate)
        {
            var inFiles = _snapshot.Stored.Select(s => s.Files.Checkpoint).Aggregate(checkpoint, LogPosition.Min); // Q10
            _deletes.TrimBefore(inFiles);
            (_flushedUntil, _deletesTrimmedUntil) = (checkpoint, inFiles);
        }
    }

    /// <summary>The log position at which a segment's growing form starts, or null if it has none.</summary>
    public LogPosition? StartOf(SegmentId growing)
    {
        lock (_gate)
        {
            return _startPositions.TryGetValue(growing, out var at) ? at : null;
        }
    }

    /// <summary>
    /// Atomically applies the remaining deletes to a loaded segment and publishes it in place of its other forms and its compaction inputs
    /// (Q2, Q3). A segment that has been removed meanwhile is ignored. Returns false if its files have changed.
    /// </summary>
    /// <param name="files">The files that the caller has applied.</param>
    /// <param name="applied">The buffered deletes that the caller has applied.</param>
    public bool TryPublish(SealedSegment segment, StoredFiles files, ReadOnlyMemory<LoggedDelete> applied)
    {
        var stored = segment.Residency!.Stored;
        lock (_gate)
        {
            if (!ReferenceEquals(stored.Files, files))
            {
                return false;
            }

            if (!_settled.Contains(stored.Id) || _snapshot.Cold.Contains(stored))
            {
                segment.Delete(_deletes.After(applied.Span), CancellationToken.None);
                segment.Postings = segment.Postings == SegmentPostings.None ? SegmentPostings.Of(schema()) : segment.Postings;
                Publish(stored, segment);
            }

            return true;
        }
    }

    /// <summary>
    /// Publishes a segment with the delete mask of its growing form, which must have the same rows and all their deletes. Does nothing if
    /// the growing form has left the snapshot.
    /// </summary>
    public void PublishWithDeletesOf(GrowingSegment growing, SealedSegment segment)
    {
        lock (_gate)
        {
            if (_snapshot.Growing.Contains(growing))
            {
                segment.AdoptDeletesOf(growing);
                segment.Postings = growing.Postings.HandOver();
                Publish(segment.Residency!.Stored, segment);
            }
        }
    }

    /// <summary>Publishes a segment without loading it. An empty compaction output only removes its inputs.</summary>
    public void PublishCold(StoredSegment stored)
    {
        lock (_gate)
        {
            Publish(stored, resident: null);
        }
    }

    /// <summary>Makes a resident segment cold. Running reads keep the resident copy (Q4).</summary>
    public void Evict(Residency residency)
    {
        lock (_gate)
        {
            if (_snapshot.Sealed.Any(s => s.Residency == residency))
            {
                (residency.Stored.IsRequested, residency.Stored.WasEvicted) = (false, true);
                Publish(residency.Stored, resident: null);
                parts.Metrics.Evictions.Add(1);
            }
        }
    }

    public void Update(StoredSegment stored, StoredFiles files)
    {
        lock (_gate)
        {
            stored.Files = files;
        }
    }

    /// <summary>Sets the fields and JSON paths that have a declared scalar index, in current and future segments.</summary>
    public void IndexValues(ImmutableArray<IndexedValue> declared)
    {
        lock (_valueIndexes)
        {
            _valueIndexes.Declared = declared;
            SetIndexes(_valueIndexes.All);
        }
    }

    /// <summary>Starts indexing the keys of a filter in the background. At the limits, it drops the idle indexes.</summary>
    public void OnFiltered(IndexedValue[] keys)
    {
        lock (_valueIndexes)
        {
            if (_valueIndexes.Use(keys, parts.Eviction.Now))
            {
                SetIndexes(_valueIndexes.All);
            }
        }
    }

    private void SetIndexes(ImmutableArray<ValueIndex> values)
    {
        if (IndexedValues.SequenceEqual(values))
        {
            return;
        }

        ShardSnapshot current;
        lock (_gate)
        {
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
    public void Release(SegmentId id)
    {
        lock (_gate)
        {
            _settled.Add(id);
            Swap(_snapshot.Without((s, _) => s == id));
        }
    }

    public void DropPartition(PartitionId partition)
    {
        lock (_gate)
        {
            Swap(_snapshot.Without((_, p) => p == partition) with { Dropped = _snapshot.Dropped.Add(partition) });
        }
    }

    /// <summary>Releases all segments and memory, and fails the waiting reads.</summary>
    public void Close(Exception reason)
    {
        // Set this first. GetSnapshot checks it after reading the snapshot, so no read can use the emptied one (Q6).
        _closeReason = reason;
        lock (_gate)
        {
            Swap(_snapshot.Without((_, _) => true));
            _deletes.TrimBefore(LogPosition.Max);
        }

        SafeTime.Fail(reason);
    }

    private void Publish(StoredSegment stored, SealedSegment? resident)
    {
        _settled.Add(stored.Id);
        _settled.UnionWith(stored.Replaced);
        var next = _snapshot.Without((id, _) => id == stored.Id || stored.Replaced.Contains(id));
        next = next with { Horizon = Timestamp.Later(next.Horizon, stored.Record.PurgedUntil) };
        if (stored.Record.State == SegmentState.Dropped || next.Dropped.Contains(stored.Partition))
        {
            Swap(next);
        }
        else if (resident?.TryAcquire() == true)
        {
            (resident.Residency!.Shard, resident.Residency.Since) = (this, parts.Eviction.Now);
            resident.Postings.IndexValues(IndexedValues);
            stored.ReportEmpty(resident.EmptyFrom);
            Swap(next with { Sealed = next.Sealed.Add(resident) });
            parts.Postings.Charge(resident);
            parts.Postings.Offer(resident);
        }
        else
        {
            Swap(next with { Cold = next.Cold.Add(stored) });
        }
    }

    // A single assignment swaps the snapshot, so every read sees each row in exactly one form.
    private void Swap(ShardSnapshot next)
    {
        var previous = _snapshot;
        _snapshot = next;
        foreach (var growing in previous.Growing.Except(next.Growing))
        {
            Retire(growing);
        }

        foreach (var removed in previous.Sealed.Except(next.Sealed))
        {
            removed.Release();
        }

        parts.ResidencyChanged.Pulse();
    }

    // All rows before _flushedUntil are in sealed segments, so they are skipped even if their segment is not settled. Such a segment was
    // compacted and removed from the catalog before this node saw it.
    private bool ShouldSkip(InsertBody insert, LogPosition position) =>
        (position < _flushedUntil && !_awaitingRebuild.Contains(insert.Segment))
        || _settled.Contains(insert.Segment) || _snapshot.Dropped.Contains(insert.Partition);

    private void Insert(InsertBody insert, LogMessage message, Reservation memory)
    {
        GrowingSegment segment;
        lock (_gate)
        {
            if (ShouldSkip(insert, message.Position))
            {
                return;
            }

            segment = _snapshot.Growing.FirstOrDefault(g => g.Id == insert.Segment) ?? AddGrowingSegment(insert, message.Position);
            parts.Postings.KeepTokens(segment, insert);
            segment.Append(insert.Rows, message.CommitTick, memory.Bytes);
            segment.RowMemory!.Absorb(memory);
        }

        // Update the gauge of unindexed rows first. Otherwise the metrics would briefly report the new rows as indexed.
        parts.Metrics.AddWaitingRows(segment.BacklogOf(insert.Rows));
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

    private GrowingSegment AddGrowingSegment(InsertBody insert, LogPosition position)
    {
        _startPositions[insert.Segment] = position;
        var segment = GrowingSegment.Create(
            insert.Segment, insert.Partition, schema(), searchOf, parts.Options, () => parts.Memory.Rows.Open(insert.Segment, position));
        segment.ChargeTo(parts.Growing);
        segment.Postings.IndexValues(IndexedValues);
        parts.SavedGraphs.Follow(insert.Collection, segment, isReplayed: !_hasCaughtUp);
        _snapshot = _snapshot with { Growing = _snapshot.Growing.Add(segment) };
        return segment;
    }

    private void Delete(DeleteBody delete, LogMessage message, Reservation memory)
    {
        lock (_gate)
        {
            var logged = new LoggedDelete(
                message.Position, message.CommitTick, delete.BeforeIn(message), delete.Partition, delete.Keys, memory.Bytes);
            if (message.Position >= _deletesTrimmedUntil) // Otherwise this node is behind the data node, and the delete is in a file.
            {
                _deletes.Add(logged, memory);
            }

            foreach (var segment in _snapshot.Segments)
            {
                segment.Delete([logged], CancellationToken.None);
                (segment as SealedSegment)?.Residency?.Stored.ReportEmpty(segment.EmptyFrom);
            }
        }
    }

    private void Retire(GrowingSegment growing)
    {
        _startPositions.Remove(growing.Id);
        parts.Metrics.AddGrowingRows(-growing.Rows);
        growing.Retire();
        parts.SavedGraphs.Forget(growing);
        if (growing.Interim is null)
        {
            parts.Metrics.AddWaitingRows(-growing.SubtractUnindexed(int.MaxValue));
        }
    }
}
