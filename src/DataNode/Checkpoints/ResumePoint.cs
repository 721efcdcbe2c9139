using MiniMilvus.Core;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Time;

namespace MiniMilvus.DataNode.Checkpoints;

/// <summary>
/// A point from which reading can resume. Every message at or below <see cref="Tick"/> either precedes <see cref="Position"/> or need not
/// be replayed.
/// </summary>
internal readonly record struct ResumePoint(LogPosition Position, Timestamp Tick)
{
    /// <summary>The point from which the message and its entire transaction are replayed (S4, T3).</summary>
    public static ResumePoint Before(LogMessage message)
    {
        var first = message.Transaction != Timestamp.Zero && message.Transaction < message.TimeTick
            ? message.Transaction
            : message.TimeTick;
        return new ResumePoint(message.ResumePosition, first.Value == 0 ? first : new Timestamp(first.Value - 1));
    }

    public static ResumePoint Earlier(ResumePoint a, ResumePoint b) => b.Position < a.Position ? b : a;
}
