using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.QueryNode.Channels;

/// <summary>
/// Tells the coordinator when an assigned shard is ready, so that proxies route reads here and the previous node can release it. Also
/// reports shards that do not fit in memory.
/// </summary>
internal sealed class ReplicaReporter(
    CatalogView catalog, ICoordinator coordinator, ShardRunners shards, QueryNodeOptions options, TimeProvider time, ILogger logger)
{
    public async Task RunAsync(long node, MoveReadiness readiness, CancellationToken ct)
    {
        while (true)
        {
            var view = catalog.Current;
            var loading = view.Replicas.Values.Where(s => s.Replicas.Any(r => r.NodeId == node && r.State == ReplicaState.Loading))
                .Select(s => s.Channel).OrderBy(c => c.Name, StringComparer.Ordinal).ToList(); // Sorted for determinism.
            foreach (var channel in loading)
            {
                if (shards.Find(channel) is { } runner && await StateOfAsync(runner, readiness, ct) is { } state)
                {
                    await ReportAsync(new ReportReplica(channel, Term.None, node, state), ct);
                }
            }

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

    private async ValueTask<ReplicaState?> StateOfAsync(ShardRunner runner, MoveReadiness readiness, CancellationToken ct) =>
        await readiness.IsReadyAsync(runner, catalog.Current, ct) ? ReplicaState.Ready
        : runner.PersistentFailure?.Reason == ErrorReason.CapacityExceeded ? ReplicaState.Full
        : null;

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
