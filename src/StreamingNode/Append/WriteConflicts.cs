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
internal sealed class WriteConflicts(int keysMax, Timestamp firstTickOfTerm)
{
    private readonly RecentKeys _allWrites = new(keysMax, firstTickOfTerm);
    private readonly RecentKeys _partialUpserts = new(keysMax, firstTickOfTerm);

    /// <summary>Throws Conflict if the append depends on a read that may be out of date.</summary>
    public void Check(VChannel channel, ImmutableArray<MessageBody> bodies)
    {
        foreach (var body in bodies)
        {
            // A partial upsert conflicts with any write to its keys since its read. A delete by expression conflicts only with partial
            // upserts, which copy forward values that should be deleted. Other writes do not read the old row, so the delete can be
            // serialized before them.
            if (body is DeleteBody { IfUnchangedSince: { } since } delete
                && (IsPartialUpsert(bodies) ? _allWrites : _partialUpserts).MayContain(delete.Collection, delete.Keys, since))
            {
                throw MiniMilvusException.Conflict(
                    ErrorReason.WriteConflict, $"channel {channel}: rows may have changed since they were read at {since}");
            }
        }
    }

    /// <param name="tick">The commit tick of the append.</param>
    public void Record(ImmutableArray<MessageBody> bodies, Timestamp tick)
    {
        foreach (var body in bodies)
        {
            if (body is InsertBody insert)
            {
                _allWrites.Add(insert.Collection, insert.Rows.PrimaryKeyColumn, tick);
            }
            else if (body is DeleteBody delete)
            {
                _allWrites.Add(delete.Collection, delete.Keys, tick);
                if (IsPartialUpsert(bodies))
                {
                    _partialUpserts.Add(delete.Collection, delete.Keys, tick);
                }
            }
        }
    }

    private static bool IsPartialUpsert(ImmutableArray<MessageBody> bodies) =>
        bodies is [DeleteBody { IfUnchangedSince: not null }, .., InsertBody];
}
