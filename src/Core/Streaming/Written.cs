using System.Collections.Immutable;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Core.Streaming;

/// <summary>The messages are durable.</summary>
/// <param name="Tick">When the messages are visible: a reader whose tSafe has reached it sees them.</param>
/// <param name="Sealed">For a ManualFlush: the segments that it sealed.</param>
public sealed record Written(Timestamp Tick, LogPosition Position, ImmutableArray<SegmentId> Sealed) : AppendOutcome
{
    /// <summary>The condition held, and the append had no messages.</summary>
    public static Written Nothing { get; } = new(Timestamp.Zero, LogPosition.Beginning, []);
}
