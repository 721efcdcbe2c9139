using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Import.Formats;
using MiniMilvus.Proxy.Writes;

namespace MiniMilvus.Proxy.Import;

/// <summary>
/// Writes the rows of files as an insert does: checked, given keys, routed, appended. A shard that takes nothing at the moment is asked
/// again; what others took stays.
/// </summary>
internal sealed class RowWriter(PlanServices services, RowValidator validator, WriteRunner runner, ProxyMetrics metrics)
{
    /// <param name="firstRow">The number of the chunk's first row in its file, for messages.</param>
    /// <returns>A plan for each shard.</returns>
    public async ValueTask<IReadOnlyList<WritePlan>> PrepareAsync(
        CollectionRecord collection, ImportRecord import, RowChunk chunk, long firstRow, CancellationToken ct)
    {
        try
        {
            var allowsKeys = AutoIdProperties.AllowsInsert(collection);
            var rows = validator.Validate(
                collection, [.. chunk.Columns], (uint)chunk.Rows, allowsKeys ? KeyRule.Either : KeyRule.BySchema, isPartial: false, ct);
            var scope = KeyScope.None;
            if (rows.Keys is not null)
            {
                await services.Generator.ReserveAsync(collection, rows.Keys, ct);
                RepeatedKeys.RequireNone("import", collection.Schema, rows.Keys);
                scope = KeyGuard.ScopeOfInsert(collection, import.NamesNoPartition ? "" : import.Partition, mayReplace: false);
            }

            var keys = rows.Keys ?? await services.Generator.NewAsync(collection, rows.Count, ct);
            var batch = new RowBatch(collection.Schema.PrimaryKey.Id, [keys, .. rows.Columns]);
            return [.. services.Router.Route(collection, import.Part, batch).Select(write => new Plan(services, write, scope))];
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Invalid)
        {
            throw RowSources.InFile(e, firstRow);
        }
    }

    public async Task WriteAsync(CollectionRecord collection, IReadOnlyList<WritePlan> plans, Retry retry, CancellationToken ct)
    {
        var written = await Task.WhenAll(plans.Select(plan => retry.RunAsync(
            "appending rows of a file", token => runner.RunAsync(collection, plan, keyed: null, token), ct).AsTask()));
        metrics.Inserted(written.Sum(progress => (long)progress.Rows));
    }

    /// <summary>The rows of one shard. They become visible only with the whole job, so they can replace no row (S17).</summary>
    private sealed class Plan(PlanServices services, ShardWrite write, KeyScope scope) : WritePlan
    {
        public override async ValueTask<ImmutableArray<ShardWrite>> PlanAsync(
            CollectionRecord collection, ImmutableArray<VChannel> shards, CancellationToken ct)
        {
            var inserts = write.Messages.Cast<InsertBody>().ToList();
            var part = inserts[0].Partition;
            var keys = Columns.Concat([.. inserts.Select(insert => insert.Rows.PrimaryKeyColumn)]);
            var conditions = await services.Guard.RequireFreeAsync(collection, shards, new KeyClaim(part, keys, Tenants: null, scope), ct);
            var current = inserts[0].SchemaVersion == collection.Schema.Version
                ? write
                : services.Router.Route(collection, part, Columns.Concat([.. inserts.Select(insert => insert.Rows)])).Single();
            return [current with { Condition = conditions.GetValueOrDefault(write.Channel) }];
        }
    }
}
