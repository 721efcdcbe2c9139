using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Core.Streaming;

/// <summary>What an append has read. The owner of the log checks it in the step that orders the append. It is not logged.</summary>
/// <param name="ReadAt">The append reflects all writes of its shard up to this timestamp.</param>
/// <param name="Against">The later writes that make it stale.</param>
public sealed record AppendCondition(Timestamp ReadAt, Against Against)
{
    /// <summary>A later write of an inserted key also makes it stale, if that row is in this scope (S21).</summary>
    public KeyScope Scope { get; init; }

    /// <summary>For a replacement. A later replacement or import whose rows may pass this filter also makes it stale (S19).</summary>
    public FilterFootprint? Filter { get; init; }

    /// <summary>When the request first met a conflict. It yields to each <see cref="Turn"/> that is older.</summary>
    public Timestamp WaitsSince { get; init; } = Timestamp.Max;
}
