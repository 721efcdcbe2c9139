using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Streaming;

namespace MiniMilvus.Proxy.Writes;

/// <summary>An insert. Its rows replace those of their keys, by deletes that the log's owner omits for new keys (S17).</summary>
/// <param name="scope">The rows that it must not replace. Null if it only adds rows: their keys are generated, or it is a restore.</param>
internal sealed class InsertPlan(PlanServices services, RowWrite write, KeyScope? scope) : WritePlan, IRowPlan
{
    public Column Keys => write.Rows.PrimaryKeyColumn;

    /// <summary>The request may have several versions of a key, and may repeat an event.</summary>
    public ValueTask<RowDraft> DraftAsync(CollectionRecord collection, ImmutableArray<VChannel> shards, CancellationToken ct) =>
        new(new RowDraft(write.Rows, rows =>
        {
            var kept = write with { Rows = RepeatedKeys.Collapse(collection.Schema, rows) };
            return new InsertPlan(services, kept, scope).PlanAsync(collection, shards, ct);
        }));

    public override async ValueTask<ImmutableArray<ShardWrite>> PlanAsync(
        CollectionRecord collection, ImmutableArray<VChannel> shards, CancellationToken ct)
    {
        var claim = write.ClaimIn(collection, scope ?? KeyScope.None);
        var writes = services.Router.Route(collection, claim.Partition, write.Rows).RemoveAll(w => !shards.Contains(w.Channel));
        services.Emit(Station.RowRouter, collection, write.Rows.Count);
        var conditions = await services.Guard.RequireFreeAsync(collection, shards, claim, ct);
        return ImmutableArray.CreateRange(scope is null ? writes : RowRouter.WithImpliedDeletes(writes),
            w => w with { Condition = conditions.GetValueOrDefault(w.Channel), Result = write.Result });
    }
}
