using System.Collections.Immutable;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Core.Streaming;

/// <summary>The reply to a durable append.</summary>
/// <param name="Tick">When the messages are visible: a reader whose tSafe has reached it sees them.</param>
/// <param name="Sealed">For a ManualFlush: the segments that it sealed.</param>
public sealed record AppendResult(Timestamp Tick, LogPosition Position, ImmutableArray<SegmentId> Sealed)
{
    /// <summary>The reply to an append whose condition held, and that had nothing to write.</summary>
    public static AppendResult NothingWritten { get; } = new(Timestamp.Zero, LogPosition.Beginning, []);

    /// <summary>Whether this append wrote messages.</summary>
    public bool IsWritten => Earlier is null && Tick != Timestamp.Zero;

    /// <summary>
    /// The receipt of an earlier append with the same <see cref="AppendKey"/>. If set, nothing was written, the tick is that of the earlier
    /// append, and the position is not known.
    /// </summary>
    public WriteReceipt? Earlier { get; init; }
}
