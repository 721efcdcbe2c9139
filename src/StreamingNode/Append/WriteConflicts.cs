using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.StreamingNode.Keys;

namespace MiniMilvus.StreamingNode.Append;

/// <summary>
/// The validation step of optimistic concurrency control (S13, decision 18). Only the sequencer's loop uses this class, so no write can
/// occur between the check and the append. The write history is not recovered after a takeover, so an append that depends on a read from an
/// earlier term is treated as a conflict.
/// </summary>
internal sealed class WriteConflicts(int keysMax, Timestamp firstTickOfTerm, KeyOwners owners, Turns turns)
{
    // With one history for all, a bulk load would push out the few partial upserts, and so starve deletes by filter.
    private readonly RecentKeys _allWrites = new(keysMax, firstTickOfTerm);
    private readonly RecentKeys _partialUpserts = new(keysMax, firstTickOfTerm);
    private readonly RecentReplacements _replacements = new(firstTickOfTerm);

    /// <summary>The shards share the histories. This keeps an overflow by the others, or by one large request, from mattering.</summary>
    private readonly Dictionary<VChannel, Timestamp> _lastWrites = [];

    /// <returns>Null if the condition holds.</returns>
    public Stale? Check(VChannel shard, ImmutableArray<MessageBody> bodies, AppendCondition? condition)
    {
        if (condition is null)
        {
            return null;
        }

        if (turns.MustYield(shard, condition))
        {
            return new Stale(StaleCause.Turn, $"channel {shard}: an older request has its turn");
        }

        var isStale = _lastWrites.GetValueOrDefault(shard, firstTickOfTerm) > condition.ReadAt
            && (MayBeTaken(shard, bodies, condition) || MayHaveChanged(shard, bodies, condition));
        return isStale ? new Stale(StaleCause.Rows, $"channel {shard}: rows may have changed since {condition.ReadAt}") : null;
    }

    /// <param name="tick">The commit tick of the append.</param>
    public void Record(VChannel shard, ImmutableArray<MessageBody> bodies, AppendCondition? condition, Timestamp tick)
    {
        var against = condition?.Against ?? Against.Nothing;
        var filter = bodies is [InsertBody { Partition.IsPart: true } imported, ..]
            ? FilterFootprint.Of(imported.Partition)
            : condition?.Filter;
        _lastWrites[shard] = tick;
        owners.Record(shard, bodies, tick);
        turns.Record(shard, against, filter, tick);
        if (filter is not null)
        {
            _replacements.Add(shard, filter, tick);
        }

        foreach (var body in bodies)
        {
            switch (body)
            {
                case InsertBody insert:
                    _allWrites.Add(insert.Collection, insert.Rows.PrimaryKeyColumn, tick);
                    break;
                case DeleteBody { IsImplied: false } delete:
                    _allWrites.Add(delete.Collection, delete.Keys, tick);
                    if (against == Against.AllWrites)
                    {
                        _partialUpserts.Add(delete.Collection, delete.Keys, tick);
                    }

                    break;
                case DropCollectionBody:
                    _lastWrites.Remove(shard);
                    break;
            }
        }
    }

    /// <summary>The table shows that only the same owner has written a key, or else the history shows that nobody has.</summary>
    private bool MayBeTaken(VChannel shard, ImmutableArray<MessageBody> bodies, AppendCondition condition) =>
        condition.Scope != KeyScope.None && bodies.OfType<InsertBody>().Any(insert =>
            owners.MayBeTaken(shard, insert, condition.Scope)
            && _allWrites.MayContain(insert.Collection, insert.Rows.PrimaryKeyColumn, condition.ReadAt));

    private bool MayHaveChanged(VChannel shard, ImmutableArray<MessageBody> bodies, AppendCondition condition)
    {
        var (since, deletes) = (condition.ReadAt, bodies.OfType<DeleteBody>());
        return condition.Against switch
        {
            Against.AllWrites => (condition.Filter is { } documents && _replacements.MayOverlap(shard, documents, since))
                || deletes.Any(delete => _allWrites.MayContain(delete.Collection, delete.Keys, since)),
            Against.PartialUpserts when turns.IsUndisturbed(shard, condition) => false,
            Against.PartialUpserts => (condition.Filter is { } filter && _replacements.MayOverlap(shard, filter, since))
                || deletes.Any(d => d.MatchedAt != Timestamp.Zero && _partialUpserts.MayContain(d.Collection, d.Keys, since)),
            _ => false,
        };
    }
}
