using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.QueryNode.Channels;

/// <summary>
/// Asks the coordinator to give shards to other nodes where this one has no room for them any more. Where fresh rows have filled it for a
/// while, its shards no longer follow the log: the one with the most of them goes, and another until the rest can go on. A shard whose
/// files found no room when it was loaded anew goes too.
/// </summary>
internal sealed class CrowdedNode(
    CatalogView catalog, ICoordinator coordinator, ShardRunners shards, MemoryQuota budget, QueryNodeOptions options, TimeProvider time,
    ILogger logger)
{
    /// <summary>Looks in a row at which a shard waits for room. Usually segments that become files make some.</summary>
    private const int LooksMin = 2;

    public async Task RunAsync(long node, CancellationToken ct)
    {
        var said = (ReportReplica?)null;
        for (var looks = 0; ;)
        {
            await Task.Delay(options.ReportInterval, time, ct);
            (looks, said) = budget.IsWaitedFor ? (looks + 1, said) : (0, null);
            if ((FindWithoutFiles(node) ?? (looks >= LooksMin ? FindLargest(node) : null)) is { } report)
            {
                looks = 0;
                try
                {
                    await coordinator.CommitAsync(report, ct);
                    if (report != said)
                    {
                        Log.NodeCrowded(logger, report.Channel, budget.Used, budget.BytesMax);
                    }

                    said = report; // Where no other node is there it is asked again and again.
                }
                catch (MiniMilvusException e)
                {
                    Log.ReplicaNotReported(logger, report.Channel, e.Message); // after as many looks again
                }
            }
        }
    }

    /// <summary>It was ready before it had to be loaded anew. <see cref="ReplicaReporter"/> tells of those that never were.</summary>
    private ReportReplica? FindWithoutFiles(long node) =>
        (from shard in catalog.Current.Replicas.Values.OrderBy(s => s.Channel.Name, StringComparer.Ordinal)
         where shard.Replicas.Any(r => r.NodeId == node && r.State == ReplicaState.Ready)
             && shards.Find(shard.Channel)?.LastingFailure?.Reason == ErrorReason.CapacityExceeded
         select new ReportReplica(shard.Channel, Term.None, node, ReplicaState.Full)).FirstOrDefault();

    /// <summary>One that is not ready yet goes first: nobody reads it here.</summary>
    private ReportReplica? FindLargest(long node) =>
        (from shard in catalog.Current.Replicas.Values.OrderBy(s => s.Channel.Name, StringComparer.Ordinal)
         from replica in shard.Replicas
         where replica.NodeId == node && replica.State is ReplicaState.Loading or ReplicaState.Ready
         let bytes = shards.Find(shard.Channel)?.LoadedShard?.Snapshot.Growing.Sum(g => g.Bytes) ?? 0
         where bytes > 0
         orderby replica.State == ReplicaState.Loading descending, bytes descending
         select new ReportReplica(shard.Channel, Term.None, node,
             replica.State == ReplicaState.Loading ? ReplicaState.Full : ReplicaState.Crowded)).FirstOrDefault();
}
