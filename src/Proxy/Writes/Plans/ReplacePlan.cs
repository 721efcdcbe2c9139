using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Access;
using MiniMilvus.Proxy.Ddl;

namespace MiniMilvus.Proxy.Writes;

// Two proxies replace one document, whose rows are on two shards:
//
//             shard 0                 shard 1
//   round 1   A is written            B is written
//             B conflicts with A      A conflicts with B          both reserve a turn, A first
//   round 2   A is written again      A is written, and deletes the rows of B
//             B yields to A           B yields to A
//   round 3   B is written            B is written again
//
// A request ends only with a round that every shard accepts. That round has read all earlier versions, so no shard keeps one. Repeating
// only the rejected shards would leave B on shard 0 and A on shard 1.
//
// A receipt therefore does not mean that a shard is done (S14). With an idempotency key, a round writes the last shard only after the
// others have accepted it. Its receipt marks the end of the request and has the latest tick. Until it exists, any attempt writes the other
// shards again.

/// <summary>An upsert that also deletes the other rows that pass a filter, in the same transaction on each shard (S19).</summary>
/// <param name="write">Null if the new version has no rows.</param>
/// <param name="givenKeys">The keys in the request. With auto id, they may differ from those of the rows, or be null.</param>
internal sealed class ReplacePlan(
    PlanServices services, string partitionName, FilterExpression filter, RowWrite? write, Column? givenKeys, KeyedRequest? keyed)
    : WritePlan
{
    public override bool NeedsAllShards => true;

    public override bool ReservesTurn => true;

    public override async ValueTask<ImmutableArray<ShardWrite>> PlanAsync(
        CollectionRecord collection, ImmutableArray<VChannel> shards, CancellationToken ct)
    {
        TenantIsolation.Check(collection, filter);
        AdoptStoredKeys(collection);
        var partition = Catalog.WrittenPartition(collection, partitionName);
        var selection = new Selection(filter, partition)
        {
            Searched = partitionName.Length > 0 ? partition : PartitionId.All,
            Except = write is null ? [] : [.. KeyColumns.KeysOf(write.Rows.PrimaryKeyColumn)],
            RequireOwner = OwnerRuleOf(collection, partition),
        };
        var matches = await services.Matcher.MatchAsync(collection, selection, ct);

        // These checks follow the read, so whatever they miss conflicts with this round.
        if (keyed is not null && shards.Any(keyed.HasReceipt) && await keyed.HasEndedAsync(services.Streaming, shards, ct))
        {
            return [];
        }

        RequireNoImport(services.Catalog, collection, partition);
        var upserts = write is null ? [] : await new UpsertPlan(services, write).PlanAsync(collection, shards, ct);
        var condition = new AppendCondition(matches.At, Against.PartialUpserts) { Filter = Footprints.Of(filter, partition) };
        return ImmutableArray.CreateRange(shards, shard => Combine(shard, matches.Deletes, upserts, condition));
    }

    /// <summary>A shard without changes gets an append without messages, because it must check the condition like the others.</summary>
    public static ShardWrite Combine(
        VChannel shard, ImmutableArray<ShardWrite> deletes, ImmutableArray<ShardWrite> upserts, AppendCondition condition)
    {
        var delete = deletes.FirstOrDefault(w => w.Channel == shard) ?? new ShardWrite(shard, [], 0);
        var upsert = upserts.FirstOrDefault(w => w.Channel == shard) ?? new ShardWrite(shard, [], 0);
        if (upsert.Condition is { } keys)
        {
            condition = condition with { ReadAt = Timestamp.Earlier(condition.ReadAt, keys.ReadAt), Scope = keys.Scope };
            if (keys.Against == Against.AllWrites)
            {
                condition = condition with { Against = Against.AllWrites };
            }
        }

        return upsert with
        {
            Messages = [.. delete.Messages, .. upsert.Messages],
            Rows = delete.Rows + upsert.Rows,
            Deleted = delete.Rows,
            Condition = condition,
        };
    }

    /// <summary>A round that follows an earlier attempt must write the generated keys that the receipts name.</summary>
    private void AdoptStoredKeys(CollectionRecord collection)
    {
        if (write is not null && keyed is { IsRepeat: true } && collection.Schema.PrimaryKey.IsAutoId)
        {
            var planned = write.Rows.PrimaryKeyColumn;
            var keys = RepeatableIds.Adopt(keyed, collection, givenKeys, planned);
            write = write with { Rows = new RowBatch(keys.Field, write.Rows.Columns.Replace(planned, keys)) };
        }
    }

    /// <summary>Rejects a matched row of another partition, or of a tenant that neither the rows nor the filter name (S21).</summary>
    private Action<RowOwner> OwnerRuleOf(CollectionRecord collection, PartitionId partition)
    {
        var field = TenantIsolation.AllowsMoves(collection) ? null : collection.Schema.PartitionKey;
        var tenants = TenantIsolation.TenantsNamedBy(filter).ToHashSet();
        if (field is not null && write is not null)
        {
            tenants.UnionWith(KeyColumns.KeysOf(write.Rows.Find(field.Id)!));
        }

        return owner =>
        {
            if (owner.Partition != partition)
            {
                throw MiniMilvusException.Invalid(
                    "upsert: the replace filter matches rows in another partition; name the partition whose rows it is to replace");
            }

            if (field is not null && !tenants.Contains(owner.Tenant))
            {
                throw MiniMilvusException.Invalid($"upsert: the replace filter matches rows whose '{field.Name}' neither it nor the new "
                    + $"rows name; add `{field.Name} == VALUE` to the filter");
            }
        };
    }

    /// <summary>The rows of a job are hidden or not yet read, so an old version among them would survive (S22).</summary>
    public static void RequireNoImport(Catalog catalog, CollectionRecord collection, PartitionId partition)
    {
        var name = collection.Partitions.First(p => p.Id == partition).Name;
        var jobs = catalog.Current.Imports.Values;
        if (jobs.FirstOrDefault(job => job.Collection == collection.Id && job.Partition == name && !job.HasEnded) is { } running)
        {
            throw MiniMilvusException.Unavailable(ErrorReason.RateLimited, $"import job {running.Id} is writing to partition "
                + $"'{name}', and may bring an old version of the document; repeat the request when the job has ended");
        }
    }
}
