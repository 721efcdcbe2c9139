using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Events;

namespace MiniMilvus.Proxy.Writes;

/// <summary>An upsert of whole rows: on each shard, the delete of their keys and then the rows (S6).</summary>
internal sealed class UpsertPlan(PlanServices services, RowWrite write) : WritePlan
{
    public override async ValueTask<ImmutableArray<ShardWrite>> PlanAsync(
        CollectionRecord collection, ImmutableArray<VChannel> shards, CancellationToken ct)
    {
        var claim = write.ClaimIn(collection, KeyGuard.ScopeOfUpsert(collection, write.PartitionName));
        var writes = services.Router.RouteUpsert(collection, claim.Partition, claim.Keys, write.Rows);
        services.Emit(Station.RowRouter, collection, write.Rows.Count);
        var conditions = await services.Guard.RequireFreeAsync(collection, shards, claim, ct);
        return ImmutableArray.CreateRange(writes.RemoveAll(w => !shards.Contains(w.Channel)),
            w => w with { Condition = conditions.GetValueOrDefault(w.Channel), Result = write.Result });
    }
}
