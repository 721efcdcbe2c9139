using MiniMilvus.Contracts;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Ddl;

namespace MiniMilvus.Proxy.Writes;

/// <summary>Runs the writes of collections with versions (S24), and keeps their tombstones up to date.</summary>
internal sealed class VersionedWriter(PlanServices services, WriteRunner runner, ITimestampOracle oracle, ProxyMetrics metrics)
{
    public async ValueTask<MutationResult> WriteAsync(
        CollectionRecord collection, VersionedPlan plan, bool isUpsert, KeyedRequest? keyed, CancellationToken ct)
    {
        var tick = await RunAsync(collection, plan, keyed, ct);
        var keys = plan.Rows!.Keys;
        if (keyed is not { IsRepeat: true })
        {
            metrics.Inserted(keys.Count - plan.SkippedRows);
            metrics.Skipped(plan.SkippedRows);
        }

        var result = InsertHandler.Result(keys, tick, isUpsert, plan.Progress.Deleted);
        DocumentVersions.SetSkipped(result, plan.SkippedRows);
        return result;
    }

    /// <summary>A delete with a version. It must name its documents, because it also keeps out those that have no rows yet.</summary>
    public async ValueTask<MutationResult> DeleteAsync(
        CollectionRecord collection, DeleteRequest request, FilterExpression filter, string? user, KeyedRequest? keyed,
        CancellationToken ct)
    {
        var rule = DocumentRule.Of(collection) ?? throw MiniMilvusException.Invalid(
            $"delete: a version needs the property {DocumentVersions.VersionProperty}, which collection '{collection.Name}' lacks");
        var version = rule.ParseVersion(request.Version, collection);
        var tenant = rule.Tenant is null ? "" : $" and {rule.Tenant.Name} == VALUE";
        var documents = rule.NamedBy(filter) ?? throw MiniMilvusException.Invalid("delete: with a version, expected a filter that only "
            + $"names up to {DocumentRule.NamedMax} documents, such as `{rule.Name.Name} in [VALUES]{tenant}`");
        if (request.PartitionName.Length == 0 && Catalog.HasSeveralPartitions(collection))
        {
            throw MiniMilvusException.Invalid("delete: a version is that of a document in one partition; name the partition");
        }

        var partition = Catalog.WrittenPartition(collection, request.PartitionName);
        if (!await HasEndedAsync(collection, keyed, ct))
        {
            var tombstones = documents.Select(document => new Tombstone(Tombstones.HashOf(collection, partition, document), version));
            await services.Tombstones.WriteAsync(collection, tombstones, user, ct);
        }

        var plan = new VersionedPlan(services, rule, request.PartitionName, keyed) { Deleted = documents };
        var tick = await RunAsync(collection, plan, keyed, ct);
        return DeleteHandler.Result(collection, plan.Progress.Deleted, tick);
    }

    /// <summary>Lets the documents of a plain delete be loaded again. It precedes the delete, so that a receipt stands for both.</summary>
    public async Task ForgetAsync(
        CollectionRecord collection, string partitionName, FilterExpression filter, KeyedRequest? keyed, CancellationToken ct)
    {
        if (DocumentRule.Of(collection)?.NamedBy(filter) is not { } documents || await HasEndedAsync(collection, keyed, ct))
        {
            return;
        }

        foreach (var partition in Catalog.PartitionsOf(collection).Where(p => partitionName.Length == 0 || p.Name == partitionName))
        {
            var hashes = documents.Select(document => Tombstones.HashOf(collection, partition.Id, document));
            await services.Tombstones.LiftAsync(collection, await services.Tombstones.FindAsync(collection, hashes, ct), ct);
        }
    }

    private async ValueTask<bool> HasEndedAsync(CollectionRecord collection, KeyedRequest? keyed, CancellationToken ct) =>
        keyed is { MayBeRepeat: true } && await keyed.HasEndedAsync(services.Streaming, collection.Channels, ct);

    private async ValueTask<Timestamp> RunAsync(CollectionRecord collection, VersionedPlan plan, KeyedRequest? keyed, CancellationToken ct)
    {
        var done = await runner.RunAsync(collection, plan, keyed, ct);
        await services.Tombstones.LiftAsync(collection, plan.Outlived, ct);
        metrics.Deleted(keyed is { IsRepeat: true } ? 0 : done.Deleted);
        return done.Tick == Timestamp.Zero ? (await oracle.AllocateTimestampsAsync(1, ct)).First : done.Tick;
    }
}
