using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.QueryNode.Sealed;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.QueryNode.Channels;

/// <summary>
/// Tells the coordinator when an assigned shard is ready, so that proxies route reads here and the previous node can release it. Also
/// reports shards that do not fit in memory.
/// </summary>
internal sealed class ReplicaReporter(
    CatalogView catalog, ICoordinator coordinator, ShardRunners shards, QueryNodeOptions options, TimeProvider time, ILogger logger)
{
    private const int ReportsMax = 16;

    public async Task RunAsync(long node, MoveReadiness readiness, CancellationToken ct)
    {
        using var watcher = catalog.Watch();
        var loading = new SortedSet<CollectionId>();
        while (true)
        {
            var (view, changed) = watcher.Take();
            loading.UnionWith(changed);
            loading.RemoveWhere(id => !LoadingShardsOf(view, id, node).Any());
            await Concurrently.ForEachAsync(loading.SelectMany(id => LoadingShardsOf(view, id, node)), ReportsMax, async (shard, token) =>
            {
                if (await StateOfAsync(shard, readiness, token) is { } state)
                {
                    await ReportAsync(new ReportReplica(shard, Term.None, node, state), token);
                }
            }, ct);

            if (loading.Count == 0)
            {
                await catalog.ChangedAsync(view.Revision, ct);
            }
            else
            {
                await Task.Delay(options.ReplicaReportInterval, time, ct);
            }
        }
    }

    private static IEnumerable<VChannel> LoadingShardsOf(CatalogSnapshot view, CollectionId collection, long node) =>
        (view.FindCollection(collection)?.Channels ?? []).Where(shard =>
            view.Replicas.GetValueOrDefault(shard)?.Replicas.Any(r => r.NodeId == node && r.State == ReplicaState.Loading) == true);

    private async ValueTask<ReplicaState?> StateOfAsync(VChannel shard, MoveReadiness readiness, CancellationToken ct)
    {
        if (shards.Of(shard.Collection).TryGetValue(shard, out var runner) && runner is null && !shards.IsActive(catalog.Current, shard)
            && !await readiness.IsInUseAsync(shard, catalog.Current, ct))
        {
            return ReplicaState.Ready; // Its first read opens it.
        }

        runner ??= shards.Open(shard);
        return runner is null ? null
            : await readiness.IsReadyAsync(runner, catalog.Current, ct) ? ReplicaState.Ready
            : runner.PersistentFailure?.Reason == ErrorReason.CapacityExceeded ? ReplicaState.Full
            : null;
    }

    private async ValueTask ReportAsync(ReportReplica report, CancellationToken ct)
    {
        try
        {
            await coordinator.CommitAsync(report, ct);
        }
        catch (MiniMilvusException e)
        {
            Log.ReplicaNotReported(logger, report.Channel, e.Message); // Retried on the next check.
        }
    }
}
