using System.Collections;
using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Query;
using MiniMilvus.Proxy.Reading;

namespace MiniMilvus.Proxy.Writes;

/// <summary>
/// An upsert with partial_update: rows keep what the request leaves out. They are read at a Strong timestamp, merged with the request, and
/// replaced on the condition that they have not changed since that read (S13).
/// </summary>
/// <param name="given">The columns of the request. Each key occurs once.</param>
internal sealed class PartialUpsertPlan(
    PlanServices services, string partitionName, ValidRows given, FieldOperations operations, KeyedRequest? keyed) : WritePlan, IRowPlan
{
    private readonly RowMerger _merger = new(given, operations, services.Options);

    /// <summary>The key of each row. With auto id, a row that did not exist has a generated one.</summary>
    public Column Keys { get; private set; } = given.Keys!;

    public override async ValueTask<ImmutableArray<ShardWrite>> PlanAsync(
        CollectionRecord collection, ImmutableArray<VChannel> shards, CancellationToken ct)
    {
        var draft = await DraftAsync(collection, shards, ct);
        return await draft.PlanAsync(draft.Rows);
    }

    public async ValueTask<RowDraft> DraftAsync(CollectionRecord collection, ImmutableArray<VChannel> shards, CancellationToken ct)
    {
        Retriever.CheckLoaded(collection);
        var partition = Catalog.WrittenPartition(collection, partitionName);
        var shardOfRow = RepeatableIds.ShardsOf(collection, given.Keys!);
        int[] rows = [.. Enumerable.Range(0, given.Count).Where(row => shards.Contains(collection.Channels[shardOfRow[row]]))];
        var oldKeys = given.Keys!.Take(rows);
        var stored = await ReadAsync(collection, partition, oldKeys, ct);
        var places = Places(oldKeys, stored.Columns.First(column => column.Field == oldKeys.Field));
        int[] newRows = [.. rows.Where((_, index) => places[index] < 0)];
        if (newRows.Length > 0)
        {
            var latest = Catalog.Require(await services.Catalog.FreshAsync(ct), collection.Database, collection.Id);
            if (Catalog.WithParts(latest, partition).Except(Catalog.WithParts(collection, partition)).Any())
            {
                return await DraftAsync(latest, shards, ct); // An import has ended, and may have brought these rows (S12).
            }
        }

        // The check precedes the merge, whose errors could tell of another tenant's row.
        var checks = await RequireFreeAsync(collection, shards, partition, newRows, ct);
        var result = await AssignKeysAsync(collection, rows, newRows, ct);
        var merged = _merger.Merge(collection.Schema, rows, stored.Columns, places, Keys.Take(rows), ct);
        return new RowDraft(merged, kept =>
        {
            var replaced = kept.Count == merged.Count ? oldKeys : kept.PrimaryKeyColumn;
            return new(ImmutableArray.CreateRange(services.Router.RouteUpsert(collection, partition, replaced, kept), write => write with
            {
                Condition = new AppendCondition(checks[write.Channel].Aggregate(stored.Snapshot, Timestamp.Earlier), Against.AllWrites),
                Result = result,
            }));
        });
    }

    /// <summary>For each key, its index among the stored ones, or -1.</summary>
    private static int[] Places(Column keys, Column stored)
    {
        var places = Enumerable.Range(0, stored.Count).ToDictionary(row => RowBatch.KeyOf(stored, row));
        return [.. Enumerable.Range(0, keys.Count).Select(row => places.GetValueOrDefault(RowBatch.KeyOf(keys, row), -1))];
    }

    private ValueTask<RetrieveResult> ReadAsync(CollectionRecord collection, PartitionId partition, Column keys, CancellationToken ct)
    {
        var read = Retriever.RequestFor(collection) with
        {
            Partitions = Catalog.WithParts(collection, partition),
            Where = ReadFilter.Of(KeyColumns.FilterOf(collection.Schema.PrimaryKey, KeyColumns.KeysOf(keys))),
            OutputFields = [.. collection.Schema.Fields.Where(f => f.IsPrimaryKey || _merger.Reads(f)).Select(f => f.Id)],
        };
        return services.Timestamps.ReadAsync(
            ConsistencyRequest.ForWrite, collection, snapshot => services.Retriever.RetrieveAsync(collection, read, snapshot, ct), ct);
    }

    /// <returns>For each shard, the timestamps at which its keys were free.</returns>
    private async ValueTask<ILookup<VChannel, Timestamp>> RequireFreeAsync(
        CollectionRecord collection, ImmutableArray<VChannel> shards, PartitionId partition, int[] newRows, CancellationToken ct)
    {
        var field = collection.Schema.PartitionKey;
        var tenants = given.Columns.FirstOrDefault(column => column.Field == field?.Id);
        var all = new KeyClaim(partition, given.Keys!, tenants, KeyGuard.ScopeOfUpsert(collection, partitionName));

        // Even a request that names its partition creates no row whose key is in another: it probably meant that row.
        var created = all with
        {
            Tenants = tenants ?? (field?.DefaultValueJson is null ? null : RowValidator.Missing(field, given.Count)),
            Scope = KeyGuard.ScopeOfUpsert(collection, partitionName: ""),
        };
        var conditions = (await services.Guard.RequireFreeAsync(collection, shards, all, ct)).ToList();
        if (created != all)
        {
            conditions.AddRange(await services.Guard.RequireFreeAsync(collection, shards, created.Take(newRows), ct));
        }

        return conditions.ToLookup(condition => condition.Key, condition => condition.Value.ReadAt);
    }

    /// <summary>Updates <see cref="Keys"/> for the rows of this round, and returns the result for its receipts.</summary>
    private async ValueTask<byte[]> AssignKeysAsync(CollectionRecord collection, int[] rows, int[] newRows, CancellationToken ct)
    {
        if (!collection.Schema.PrimaryKey.IsAutoId)
        {
            return [];
        }

        var isNew = new BitArray(given.Count);
        Array.ForEach(newRows, row => isNew[row] = true);
        var (keys, result) = await services.Generator.NewWhereAsync(collection, given.Keys!, isNew, keyed, ct);
        var planned = rows.ToHashSet();
        Keys = KeyColumns.Choose(Keys, keys, planned.Contains);
        return result;
    }
}
