using MiniMilvus.Core;

namespace MiniMilvus.Woodpecker;

/// <summary>
/// Four exclusive end positions of a log, in ascending order. Entries below <c>TruncatedUntil</c> are discarded, those below
/// <c>Confirmed</c> are acknowledged, and those below <c>Durable</c> are flushed. <c>Tail</c> is the next position to be assigned.
/// </summary>
public readonly record struct LogWatermarks(LogPosition TruncatedUntil, LogPosition Confirmed, LogPosition Durable, LogPosition Tail)
{
    /// <summary>
    /// True if acknowledged entries may follow <see cref="Confirmed"/>, because the writer has crashed or runs elsewhere. A replay up to
    /// these watermarks is then incomplete: open a writer first and replay to <see cref="ILogWriter.Confirmed"/>.
    /// </summary>
    public bool IsLowerBound { get; init; }
}
