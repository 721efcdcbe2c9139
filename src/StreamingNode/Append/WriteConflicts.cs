using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Time;

namespace MiniMilvus.StreamingNode.Append;

/// <summary>
/// The validation step of optimistic concurrency control (S13, decision 18). Only the sequencer's loop uses this class, so no write can
/// occur between the check and the append. The write history is not recovered after a takeover, so an append that depends on a read from an
/// earlier term is always treated as a conflict.
/// </summary>
internal sealed class WriteConflicts(int keysMax, Timestamp firstTickOfTerm, InsertedKeys inserted)
{
    private readonly RecentKeys _allWrites = new(keysMax, firstTickOfTerm);
    private readonly RecentKeys _partialUpserts = new(keysMax, firstTickOfTerm);
    private readonly RecentReplacements _replacements = new(firstTickOfTerm);

    /// <summary>Throws Conflict if the append depends on a read that may be out of date.</summary>
    public void Check(VChannel channel, ImmutableArray<MessageBody> bodies)
    {
        foreach (var body in bodies)
        {
            if (body is DeleteBody { IfUnchangedSince: { } since } delete && MayHaveChanged(channel, delete, since, bodies))
            {
                throw MiniMilvusException.Conflict(
                    ErrorReason.WriteConflict, $"channel {channel}: rows may have changed since they were read at {since}");
            }
        }
    }

    /// <param name="tick">The commit tick of the append.</param>
    public void Record(VChannel channel, ImmutableArray<MessageBody> bodies, Timestamp tick)
    {
        if (bodies is [DeleteBody { Footprint: { } footprint }, ..])
        {
            _replacements.Add(channel, footprint, tick);
        }

        foreach (var body in bodies)
        {
            if (body is InsertBody insert)
            {
                _allWrites.Add(insert.Collection, insert.Rows.PrimaryKeyColumn, tick);
            }
            else if (body is DeleteBody { IsImplied: false } delete)
            {
                _allWrites.Add(delete.Collection, delete.Keys, tick);
                if (IsPartialUpsert(bodies))
                {
                    _partialUpserts.Add(delete.Collection, delete.Keys, tick);
                }
            }
        }
    }

    private bool MayHaveChanged(VChannel channel, DeleteBody delete, Timestamp since, ImmutableArray<MessageBody> bodies)
    {
        if (since == Timestamp.Zero)
        {
            return inserted.MayContain(channel, delete.Keys);
        }

        if (delete.Footprint is { } footprint && _replacements.MayOverlap(channel, footprint, since))
        {
            return true;
        }

        // A delete by expression conflicts only with partial upserts, which copy forward values that should be deleted. Other writes do
        // not read the old row, so the delete can be serialized before them. All other conditions conflict with any write to their keys.
        var isDeleteByExpression = delete.Footprint is null && bodies[^1] is DeleteBody;
        return (isDeleteByExpression ? _partialUpserts : _allWrites).MayContain(delete.Collection, delete.Keys, since);
    }

    private static bool IsPartialUpsert(ImmutableArray<MessageBody> bodies) =>
        bodies is [DeleteBody { IfUnchangedSince: not null, IsImplied: false, Footprint: null }, .., InsertBody];
}
