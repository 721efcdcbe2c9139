using MiniMilvus.Core;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Time;

namespace MiniMilvus.DataNode.Checkpoints;

/// <summary>
/// A log position from which reading can resume, and the timestamp up to which the log has been processed. No message with a timestamp at
/// or below <see cref="Tick"/> needs to be applied again when reading resumes at <see cref="Position"/>.
/// </summary>
internal readonly record struct ResumePoint(LogPosition Position, Timestamp Tick)
{
    /// <summary>The point from which the message and its entire transaction are replayed (S4, T3).</summary>
    public static ResumePoint Before(LogMessage message)
    {
        // A transaction's id is the tick of its Begin message.
        var first = message.Transaction != Timestamp.Zero && message.Transaction < message.TimeTick
            ? message.Transaction
            : message.TimeTick;
        // Tick is inclusive, so it must be just below the first tick to replay.
        return new ResumePoint(message.ResumePosition, first.Value == 0 ? first : new Timestamp(first.Value - 1));
    }

    public bool Covers(LogPosition position) => Position >= position;

    public static ResumePoint Earlier(ResumePoint a, ResumePoint b) => b.Position < a.Position ? b : a;
}
