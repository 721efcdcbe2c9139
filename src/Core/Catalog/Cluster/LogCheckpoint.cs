using System.Collections.Immutable;
using System.Text.Json.Serialization;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Core.Catalog;

/// <summary>
/// How far the data node has read a pchannel. This is the checkpoint of every shard that has none of its own, so an idle shard needs no
/// commits. A shard with unflushed data gets its own <see cref="ChannelCheckpoint"/> before this one passes that data (S16).
/// </summary>
/// <param name="Sequence">Numbers the commits of a term, so that a delayed one is ignored.</param>
public sealed record LogCheckpoint(PChannel Channel, LogPosition Position, Timestamp Tick, Term DataNodeTerm, long Sequence)
{
    /// <summary>The collections in which this revision released a shard. No other key may show that its checkpoint moved.</summary>
    public ImmutableArray<CollectionId> Released { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>Why the data node cannot read further; null if it can.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? ReplayFailure { get; init; }

    /// <summary>The checkpoint that is in effect for a shard of this log.</summary>
    /// <param name="stored">The shard's record, if it has one.</param>
    public ChannelCheckpoint? Of(VChannel shard, ChannelCheckpoint? stored)
    {
        var checkpoint = stored is { FollowsLog: false } || Position == LogPosition.Beginning
            ? stored
            : new ChannelCheckpoint(shard, Position, Tick, DataNodeTerm)
            {
                FollowsLog = true,
                Failures = stored?.Failures,
                ErasedUntil = stored?.ErasedUntil ?? default,
            };
        return checkpoint is null || ReplayFailure is null ? checkpoint : checkpoint with
        {
            Failures = (checkpoint.Failures ?? ImmutableSortedDictionary<string, string>.Empty).SetItem(ReportJob.Replay, ReplayFailure),
        };
    }
}
