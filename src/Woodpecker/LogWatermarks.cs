using MiniMilvus.Core;

namespace MiniMilvus.Woodpecker;

/// <summary>
/// Exclusive end positions, with <c>TruncatedUntil ≤ Confirmed ≤ Durable ≤ Tail</c>: the ends of the truncated, readable, durable and
/// assigned entries. Truncation advances the first; the writer advances the others.
/// </summary>
public readonly record struct LogWatermarks(LogPosition TruncatedUntil, LogPosition Confirmed, LogPosition Durable, LogPosition Tail);
