using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Ddl;
using Outcome = MiniMilvus.Proxy.Writes.ShardWriter.Outcome;

namespace MiniMilvus.Proxy.Writes;

// Two proxies replace one document, whose rows are on two shards:
//
//             shard 0                 shard 1
//   round 1   A is written            B is written
//             B conflicts with A      A conflicts with B
//   round 2   A is written again      A is written, and deletes the rows of B
//             B conflicts with A      B conflicts with A
//   round 3   B is written            B is written again
//
// A request ends only with a round that every shard accepts. That round has read all earlier versions, so no shard keeps one. Repeating
// only the rejected shards would leave B on shard 0 and A on shard 1.
//
// A receipt therefore does not mean that a shard is done (S14). With an idempotency key, a round writes the last shard only after the
// others have accepted it. Its receipt marks the end of the request and has the latest tick. Until it exists, any attempt writes the other
// shards again.

/// <summary>An upsert that also deletes the other rows that pass a filter, in the same transaction on each shard (S19).</summary>
internal sealed class Replacement(
    Catalog catalog, FilterMatcher matcher, RowRouter router, ShardWriter writer, RowLocks locks, IStreamingClient streaming,
    TimeProvider time)
{
    /// <param name="routeUpserts">Returns the writes of the upsert alone for a round. A shard may have none.</param>
    /// <returns>The latest tick, and the number of other rows that were deleted.</returns>
    public async ValueTask<(Timestamp Tick, int Deleted)> WriteAsync(
        CollectionRecord collection, string partitionName, FilterExpression filter,
        Func<ImmutableArray<ShardWrite>> routeUpserts, bool isSchemaBound, KeyedRequest? keyed, CancellationToken ct)
    {
        var footprint = Footprints.Of(filter);
        var queue = new StringColumn(collection.Schema.PrimaryKey.Id, new[] { $"\0{string.Join(' ', footprint.Terms)}" });
        using var held = await locks.AcquireAsync(collection.Id, queue, ct);

        var began = time.GetTimestamp();
        var applied = new Dictionary<VChannel, Outcome>();
        for (var round = 1; ; round++)
        {
            Outcome[] outcomes;
            Matches matches;
            try
            {
                var upserts = routeUpserts();
                var own = upserts.SelectMany(write => write.Messages).OfType<DeleteBody>().SelectMany(d => KeyColumns.KeysOf(d.Keys));
                var partition = InsertHandler.Partition(collection, partitionName);
                matches = await matcher.MatchAsync(collection, partition, filter, own, ct);

                // Checked after the read: whatever follows a later end of the request conflicts with this round.
                if (keyed is not null && applied.Count > 0 && await HasEndedAsync(collection, keyed, ct))
                {
                    return (keyed.Tick, keyed.Deleted ?? 0);
                }

                var deletes = router.RouteDeletes(
                    collection, partition, KeyColumns.Of(collection.Schema.PrimaryKey, matches.Deletes.SelectMany(d => d.Keys)));
                var writes = collection.Channels
                    .Select(shard => Combine(collection, shard, partition, deletes, upserts, footprint).IfUnchangedSince(matches.At))
                    .Select(write => write with { Request = applied.ContainsKey(write.Channel) ? null : keyed })
                    .Select(write => write with { IsLast = keyed is not null && write.Channel == collection.Channels[^1] });
                outcomes = await writer.AppendAsync(collection, [.. writes], isSchemaBound && !HasWritten(), ct);
            }
            catch (MiniMilvusException e) when (applied.Count > 0)
            {
                throw PartlyApplied(e);
            }

            foreach (var outcome in outcomes.Where(o => o.Failure is null))
            {
                applied.TryAdd(outcome.Write.Channel, outcome);
            }

            var failures = outcomes.Select(o => o.Failure).OfType<MiniMilvusException>().ToList();
            if (failures.Count == 0 && outcomes.Length == collection.Channels.Length)
            {
                var tick = Timestamp.Later(matches.At, ShardWriter.Conclude([.. applied.Values, .. outcomes]));
                return (tick, applied.Values.Sum(o => o.Write.Deleted ?? 0));
            }

            if (failures.Exists(e => e.Reason != ErrorReason.WriteConflict) || writer.IsContended(round, began))
            {
                var failure = failures.Where(e => e.Reason != ErrorReason.WriteConflict).MaxBy(e => e.Kind == ErrorKind.OutcomeUnknown);
                throw PartlyApplied(failure ?? ShardWriter.Contention($"collection '{collection.Name}'", round));
            }

            collection = Catalog.Require(catalog.Current, collection.Database, collection.Id);
        }

        bool HasWritten() => applied.Values.Any(o => o.HasWritten);

        MiniMilvusException PartlyApplied(MiniMilvusException cause) => HasWritten()
            ? MiniMilvusException.OutcomeUnknown(
                ErrorReason.PartlyApplied, $"the replacement was applied on only some shards; repeat it: {cause.Message}", cause)
            : cause;
    }

    /// <summary>Whether another attempt has written the last shard. If so, this collects the receipts that the reply needs.</summary>
    private async ValueTask<bool> HasEndedAsync(CollectionRecord collection, KeyedRequest keyed, CancellationToken ct)
    {
        foreach (var shard in collection.Channels.Reverse())
        {
            if (!keyed.HasReceipt(shard) && !await keyed.LookUpAsync(streaming, shard, ct))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>A shard without changes gets a delete of no keys, because it must check the condition like the others.</summary>
    private static ShardWrite Combine(
        CollectionRecord collection, VChannel shard, PartitionId partition, ImmutableArray<ShardWrite> deletes,
        ImmutableArray<ShardWrite> upserts, FilterFootprint footprint)
    {
        var noKeys = new DeleteBody(collection.Id, partition, KeyColumns.Of(collection.Schema.PrimaryKey, []));
        var delete = deletes.FirstOrDefault(write => write.Channel == shard) ?? new ShardWrite(shard, [noKeys], 0);
        var upsert = upserts.FirstOrDefault(write => write.Channel == shard) ?? new ShardWrite(shard, [], 0);
        var messages = delete.Messages.Concat(upsert.Messages).Select(m => m is DeleteBody d ? d with { Footprint = footprint } : m);
        return upsert with { Messages = [.. messages], Rows = upsert.Rows + delete.Rows, Deleted = delete.Rows };
    }
}
