using MiniMilvus.Core;

namespace MiniMilvus.Woodpecker;

/// <summary>
/// Exclusive end positions, with <c>TruncatedUntil ≤ Confirmed ≤ Durable ≤ Tail</c>: the ends of the truncated, readable, durable and
/// assigned entries. Truncation advances the first; the writer advances the others.
/// </summary>
public readonly record struct LogWatermarks(LogPosition TruncatedUntil, LogPosition Confirmed, LogPosition Durable, LogPosition Tail)
{
    /// <summary>
    /// True if acknowledged entries may follow <see cref="Confirmed"/>, because the writer has crashed or runs elsewhere. A replay up to
    /// these watermarks is then incomplete: open a writer first and replay to <see cref="ILogWriter.Confirmed"/>.
    /// </summary>
    public bool IsLowerBound { get; init; }
}
