using MiniMilvus.Core;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;

namespace MiniMilvus.DataNode.Checkpoints;

/// <summary>
/// Tracks how far a pchannel has been consumed. Reading must not resume inside a transaction, so the resume point stays at the start of the
/// current transaction until a message from outside that transaction arrives. A time tick advances only the point's timestamp, not its
/// position, because ticks are not always stored in the log (T5).
/// </summary>
internal struct ReadProgress(ResumePoint start)
{
    private Timestamp _transaction;

    /// <summary>The point from which reading can resume without loss.</summary>
    public ResumePoint Point { get; private set; } = start;

    /// <summary>The position of the last message consumed.</summary>
    public LogPosition? Last { get; private set; }

    public void Advance(in LogEvent value)
    {
        if (value.Message is not { } message)
        {
            Point = Point with { Tick = Timestamp.Later(Point.Tick, value.Tick.Tick) };
            return;
        }

        Last = message.Position;
        if (message.Transaction == Timestamp.Zero)
        {
            _transaction = default;
            Point = new ResumePoint(message.Position.Next, Timestamp.Later(Point.Tick, message.CommitTick));
        }
        else if (message.Transaction != _transaction)
        {
            _transaction = message.Transaction;
            var resume = message.ResumePosition;
            Point = new ResumePoint(resume > Point.Position ? resume : Point.Position, Point.Tick);
        }

        if (message.Body is ManualFlushBody)
        {
            // A ManualFlush is the last message of its transaction, so the timestamp can advance without waiting for the next message.
            Point = Point with { Tick = Timestamp.Later(Point.Tick, message.CommitTick) };
        }
    }
}
