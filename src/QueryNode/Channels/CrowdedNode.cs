using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.QueryNode.Channels;

/// <summary>
/// Asks the coordinator to reassign shards when this node is out of memory. While a full quota for growing segments blocks log consumption,
/// it asks for one shard at a time to be moved, largest first. It also reports a shard that no longer fits after a reload.
/// </summary>
internal sealed class CrowdedNode(
    CatalogView catalog, ICoordinator coordinator, ShardRunners shards, MemoryQuota budget, QueryNodeOptions options, TimeProvider time,
    ILogger logger)
{
    /// <summary>
    /// A move is requested only after this many consecutive checks find a shard waiting for memory. A handoff usually frees memory sooner.
    /// </summary>
    private const int BlockedChecksMin = 2;

    private IEnumerable<ShardReplicas> OpenShards => shards.All.Select(r => catalog.Current.Replicas.GetValueOrDefault(r.Channel))
        .OfType<ShardReplicas>().OrderBy(s => s.Channel.Name, StringComparer.Ordinal);

    public async Task RunAsync(long node, CancellationToken ct)
    {
        var reported = (ReportReplica?)null;
        for (var blockedChecks = 0; ;)
        {
            await Task.Delay(options.ReportInterval, time, ct);
            (blockedChecks, reported) = budget.IsWaitedFor ? (blockedChecks + 1, reported) : (0, null);
            if ((FindFailedReload(node) ?? (blockedChecks >= BlockedChecksMin ? FindLargest(node) : null)) is { } report)
            {
                blockedChecks = 0;
                try
                {
                    await coordinator.CommitAsync(report, ct);
                    if (report != reported)
                    {
                        Log.NodeCrowded(logger, report.Channel, budget.Used, budget.BytesMax);
                    }

                    reported = report; // Log once: the request repeats if no other node is available.
                }
                catch (MiniMilvusException e)
                {
                    Log.ReplicaNotReported(logger, report.Channel, e.Message); // Retried on a later check.
                }
            }
        }
    }

    /// <summary>Finds a ready replica whose reload ran out of memory. <see cref="ReplicaReporter"/> covers initial loads.</summary>
    private ReportReplica? FindFailedReload(long node) =>
        (from shard in OpenShards
         where shard.Replicas.Any(r => r.NodeId == node && r.State == ReplicaState.Ready)
             && shards.Find(shard.Channel)?.PersistentFailure?.Reason == ErrorReason.CapacityExceeded
         select new ReportReplica(shard.Channel, Term.None, node, ReplicaState.Full)).FirstOrDefault();

    /// <summary>
    /// Finds the replica with the largest growing segments. Replicas that are still loading come first, because they serve no reads yet.
    /// </summary>
    private ReportReplica? FindLargest(long node) =>
        (from shard in OpenShards
         from replica in shard.Replicas
         where replica.NodeId == node && replica.State is ReplicaState.Loading or ReplicaState.Ready
         let bytes = shards.Find(shard.Channel)?.LoadedShard?.Snapshot.Growing.Sum(g => g.Bytes) ?? 0
         where bytes > 0
         orderby replica.State == ReplicaState.Loading descending, bytes descending
         select new ReportReplica(shard.Channel, Term.None, node,
             replica.State == ReplicaState.Loading ? ReplicaState.Full : ReplicaState.Crowded)).FirstOrDefault();
}
