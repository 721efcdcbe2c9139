using System.Collections.Immutable;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Core.Query;

/// <summary>
/// The shards that a read stops short of its timestamp, because their logs have no later acknowledged write (Q1, decision 25).
/// </summary>
/// <param name="Confirmed">The confirmed tick of each such shard, which is below the read's timestamp.</param>
public sealed record ReadCut(ImmutableDictionary<VChannel, Timestamp> Confirmed)
{
    /// <summary>All shards are read at one timestamp.</summary>
    public static readonly ReadCut None = new(ImmutableDictionary<VChannel, Timestamp>.Empty);

    public bool IsNone => Confirmed.IsEmpty;

    /// <summary>The timestamp of one shard in a read at <paramref name="timestamp"/>.</summary>
    public Timestamp At(VChannel shard, Timestamp timestamp) => Confirmed.TryGetValue(shard, out var tick) ? tick : timestamp;
}
