using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Time;
using MiniMilvus.DataNode.Checkpoints;
using MiniMilvus.DataNode.Deletes;
using MiniMilvus.DataNode.Flush;

namespace MiniMilvus.DataNode.Channels;

/// <summary>The unflushed segments, uncommitted deletes and checkpoint of one vchannel. Owned by the channel's loop.</summary>
internal sealed class Shard(
    VChannel channel,
    CollectionId collection,
    ResumePoint committed,
    bool isHeld, MemoryQuota buffers,
    ImmutableArray<(LogPosition From, LogPosition Until)> persistedDeleteRanges)
{
    private readonly Dictionary<SegmentId, WriteBuffer> _segments = [];

    public VChannel Channel { get; } = channel;
    public CollectionId Collection { get; } = collection;
    /// <summary>The committed checkpoint. Messages below it are skipped.</summary>
    public ResumePoint Committed { get; private set; } = committed;
    /// <summary>Whether the shard has a checkpoint of its own. Otherwise it follows that of the log.</summary>
    public bool IsHeld { get; private set; } = isHeld;
    /// <summary>Whether every row and delete that has been consumed is in a committed file.</summary>
    public bool IsClean => _segments.Count == 0 && Deletes.ResumeFrom is null;
    public LogPosition LastMessageAt { get; set; }
    /// <summary>Unflushed segments, including sealed ones.</summary>
    public IReadOnlyDictionary<SegmentId, WriteBuffer> Segments => _segments;
    public DeleteBuffer Deletes { get; } = new(buffers.Charge());
    public Timestamp LastDeleteAt { get; set; }
    public bool IsDropped { get; set; }

    /// <summary>The partitions that were dropped during an upload, which is not retried if it fails.</summary>
    public HashSet<PartitionId> DroppedPartitions { get; } = [];
    /// <summary>Whether the next checkpoint frees log or memory, or is waited for. Otherwise it has the idle interval.</summary>
    public bool HasProgress { get; set; }
    /// <summary>Whether to flush the deletes now, regardless of their number.</summary>
    public bool DeletesDue { get; set; }
    /// <summary>The checkpoint tick that a ManualFlush is waiting for.</summary>
    public Timestamp AwaitedTick { get; set; }
    public bool SealInFlight { get; set; }

    /// <summary>
    /// Whether the delete at this position is already in a delete file. This happens on replay if the previous worker committed the file
    /// but stopped before it advanced the checkpoint.
    /// </summary>
    public bool IsDeletePersisted(LogPosition position)
    {
        foreach (var (from, until) in persistedDeleteRanges)
        {
            if (from <= position && position < until)
            {
                return true;
            }
        }

        return false;
    }

    public void AddBuffer(WriteBuffer buffer) => _segments.Add(buffer.Segment, buffer);

    public void RemoveBuffer(WriteBuffer buffer) => _segments.Remove(buffer.Segment);

    /// <summary>
    /// Returns the furthest safe checkpoint: the point up to which the log has been consumed, but no later than the start of any unflushed
    /// segment or the first uncommitted delete (S4, S7).
    /// </summary>
    public ResumePoint Candidate(ResumePoint consumed)
    {
        var point = consumed;
        foreach (var buffer in _segments.Values)
        {
            point = ResumePoint.Earlier(buffer.ResumeFrom, point);
        }

        return Deletes.ResumeFrom is { } resumeFrom ? ResumePoint.Earlier(resumeFrom, point) : point;
    }

    public bool NeedsCheckpoint(ResumePoint candidate) =>
        candidate.Position > Committed.Position
        || (candidate.Tick > Committed.Tick && IsManualFlushPending && candidate.Position == Committed.Position);

    /// <summary>Whether this checkpoint would complete a pending ManualFlush.</summary>
    public bool CompletesManualFlush(ResumePoint candidate) => IsManualFlushPending && candidate.Tick >= AwaitedTick;

    public void Advance(ResumePoint point, bool isHeld) => (Committed, IsHeld) = (point, isHeld);

    public bool IsManualFlushPending => AwaitedTick > Committed.Tick;
}
