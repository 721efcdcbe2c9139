using MiniMilvus.Core;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;
using MiniMilvus.DataNode.Checkpoints;

namespace MiniMilvus.DataNode.Deletes;

/// <summary>
/// One Delete message. It deletes the rows with the given keys that were inserted before <paramref name="Before"/>, and is visible to reads
/// at or after <paramref name="Tick"/> (S6).
/// </summary>
internal readonly record struct BufferedDelete(PartitionId Partition, Column Keys, Timestamp Tick, Timestamp Before);

/// <summary>The contents of one delete file: all of the shard's deletes at positions in [From, Until).</summary>
internal sealed record PendingDeletes(
    List<BufferedDelete> Deletes, LogPosition From, LogPosition Until, Timestamp MaxTick, ResumePoint ResumeFrom);

/// <summary>Buffers a shard's deletes until their file is committed. The checkpoint may not pass the first of them (S7).</summary>
internal sealed class DeleteBuffer(Reservation memory) : IDisposable
{
    private List<BufferedDelete> _buffered = [];
    private ResumePoint _resumeFrom;
    private LogPosition _from;
    private LogPosition _until;
    private Timestamp _maxTick;

    public long Count { get; private set; }
    public long Bytes { get; private set; }
    public long OldestAt { get; private set; }
    /// <summary>The batch being uploaded, if any.</summary>
    public PendingDeletes? InFlight { get; private set; }

    /// <summary>Where the first uncommitted delete can be read again.</summary>
    public ResumePoint? ResumeFrom => InFlight?.ResumeFrom ?? (Count > 0 ? _resumeFrom : null);

    public void Add(LogMessage message, DeleteBody body, long now)
    {
        if (Count == 0)
        {
            _resumeFrom = ResumePoint.Before(message);
            _from = _resumeFrom.Position; // A transaction is replayed from its Begin.
            OldestAt = now;
        }

        var bytes = body.Keys.Bytes;
        _buffered.Add(new BufferedDelete(body.Partition, body.Keys, message.CommitTick, body.BeforeIn(message)));
        _until = message.Position.Next;
        _maxTick = Timestamp.Later(_maxTick, message.CommitTick);
        Count += body.Keys.Count;
        Bytes += bytes;
        memory.Add(bytes);
    }

    /// <summary>Moves the buffered deletes into a batch. Only one batch may be in flight.</summary>
    public PendingDeletes TakeBatch()
    {
        InFlight = new PendingDeletes(_buffered, _from, _until, _maxTick, _resumeFrom);
        _buffered = [];
        _maxTick = default;
        Count = 0;
        Bytes = 0;
        return InFlight;
    }

    /// <summary>Releases the batch in flight, whose file has been committed.</summary>
    public void ReleaseInFlight()
    {
        InFlight = null;
        memory.Resize(Bytes);
    }

    /// <summary>Releases the buffered deletes of a dropped collection.</summary>
    public void Discard()
    {
        memory.Add(-Bytes);
        _buffered = [];
        Count = 0;
        Bytes = 0;
    }

    public void Dispose() => memory.Dispose();
}
