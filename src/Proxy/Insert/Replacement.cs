using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Idempotency;
using MiniMilvus.Proxy.Keys;
using Outcome = MiniMilvus.Proxy.Insert.ShardWriter.Outcome;

namespace MiniMilvus.Proxy.Insert;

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

/// <summary>An upsert that also deletes the other rows that pass a filter, in the same transaction on each shard (S19).</summary>
/// <param name="readClusterVersion">Null if every process is of this release.</param>
internal sealed class Replacement(
    Catalog catalog, FilterMatcher matcher, RowRouter router, ShardWriter writer, RowLocks locks,
    Func<CancellationToken, ValueTask<int?>>? readClusterVersion, TimeProvider time)
{
    private volatile bool _isSupported = readClusterVersion is null;

    /// <param name="upserts">The writes of the upsert alone. A shard may have none.</param>
    /// <returns>The latest tick, and the number of other rows that were deleted.</returns>
    public async ValueTask<(Timestamp Tick, int Deleted)> WriteAsync(
        CollectionRecord collection, string partitionName, FilterExpression filter, ImmutableArray<ShardWrite> upserts,
        bool isSchemaBound, KeyedRequest? keyed, CancellationToken ct)
    {
        await RequireSupportedAsync(ct);
        var footprint = Footprints.Of(filter);
        var own = upserts.SelectMany(write => write.Messages).OfType<DeleteBody>().SelectMany(delete => KeyColumns.KeysOf(delete.Keys));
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
                var partition = InsertHandler.Partition(collection, partitionName);
                matches = await matcher.MatchAsync(collection, partition, filter, own, ct);
                var deletes = router.RouteDeletes(
                    collection, partition, KeyColumns.Of(collection.Schema.PrimaryKey, matches.Deletes.SelectMany(d => d.Keys)));

                // A shard that has applied an earlier attempt of the request must not apply it again (S14).
                var writes = collection.Channels.Where(shard => keyed?.TryGetEarlier(shard, out _) != true)
                    .Select(shard => Combine(collection, shard, partition, deletes, upserts, footprint).IfUnchangedSince(matches.At))
                    .Select(write => write with { Request = applied.ContainsKey(write.Channel) ? null : keyed });
                outcomes = await writer.AppendAsync(collection, [.. writes], isSchemaBound && applied.Count == 0, ct);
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
            if (failures.Count == 0)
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

        MiniMilvusException PartlyApplied(MiniMilvusException cause) => applied.Values.Any(o => o.HasWritten)
            ? MiniMilvusException.OutcomeUnknown(
                ErrorReason.PartlyApplied, $"the replacement was applied on only some shards; repeat it: {cause.Message}", cause)
            : cause;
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

    private async ValueTask RequireSupportedAsync(CancellationToken ct)
    {
        if (!_isSupported && await readClusterVersion!(ct) is < ProtocolVersion.Eighth and var found)
        {
            throw MiniMilvusException.Invalid(ErrorReason.NotSupported,
                $"replace filter: expected cluster version {ProtocolVersion.Eighth}, found {found}; "
                + "it rises once every process has been upgraded and ClusterVersionDelay has passed");
        }

        _isSupported = true;
    }
}
