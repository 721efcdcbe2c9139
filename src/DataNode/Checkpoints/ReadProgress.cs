using MiniMilvus.Core;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;

namespace MiniMilvus.DataNode.Checkpoints;

/// <summary>
/// Tracks how far a pchannel has been consumed. A read must not start inside a transaction, so the resume point stays before one until a
/// message outside it arrives. A tick never advances the position, because it may not be stored in the log (T5).
/// </summary>
internal struct ReadProgress(ResumePoint start)
{
    private Timestamp _transaction;

    /// <summary>The point from which reading can resume without loss.</summary>
    public ResumePoint Point { get; private set; } = start;

    /// <summary>The last message consumed.</summary>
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
            // A ManualFlush ends its transaction, so its tick is reached without waiting for another message.
            Point = Point with { Tick = Timestamp.Later(Point.Tick, message.CommitTick) };
        }
    }
}
