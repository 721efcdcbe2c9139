using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.QueryNode.Channels;

/// <summary>
/// Tells the coordinator when an assigned shard is ready, so that proxies route reads here and the previous node can release it. Also
/// reports shards that do not fit in memory.
/// </summary>
internal sealed class ReplicaReporter(
    long node, CatalogView catalog, ICoordinator coordinator, ShardRunners shards, ShardParts parts, SealRequests seals, TimeProvider time,
    ILogger logger)
{
    private const int ReportsMax = 16;

    /// <summary>A move is requested after this many checks find a shard waiting for memory. A handoff usually frees it sooner.</summary>
    private const int BlockedChecksMin = 2;

    private IEnumerable<ShardReplicas> OpenShards => shards.All.Select(r => catalog.Current.Replicas.GetValueOrDefault(r.Channel))
        .OfType<ShardReplicas>().OrderBy(s => s.Channel.Name, StringComparer.Ordinal);

    public async Task RunAsync(Func<string, IQueryNode>? connect, CancellationToken ct)
    {
        for (var view = catalog.Current; view.Replicas.IsEmpty;) // A single-process server has none.
        {
            view = await catalog.ChangedAsync(view.Revision, ct);
        }

        await Concurrently.UntilFirstEndsAsync(stop => [ReportLoadsAsync(new(connect, parts, time), stop), ReportShortagesAsync(stop)], ct);
    }

    private async Task ReportLoadsAsync(MoveReadiness readiness, CancellationToken ct)
    {
        using var watcher = catalog.Watch();
        var loading = new SortedSet<CollectionId>();
        while (true)
        {
            var (view, changed) = watcher.Take();
            loading.UnionWith(changed);
            loading.RemoveWhere(id => !LoadingShardsOf(view, id).Any());
            await Concurrently.ForEachAsync(loading.SelectMany(id => LoadingShardsOf(view, id)), ReportsMax, async (shard, token) =>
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
                await Task.Delay(parts.Options.ReplicaReportInterval, time, ct);
            }
        }
    }

    /// <summary>While a full quota for growing segments blocks the log, requests seals, and then moves of one shard at a time.</summary>
    public async Task ReportShortagesAsync(CancellationToken ct)
    {
        for (var (blockedChecks, logged) = (0, (ReportReplica?)null); ;)
        {
            await Task.Delay(parts.Options.ReportInterval, time, ct);
            (blockedChecks, logged) = parts.Growing.IsWaitedFor ? (blockedChecks + 1, logged) : (0, null);
            if ((FindFailedReload() ?? (blockedChecks >= BlockedChecksMin ? FindLargest() : null)) is { } report)
            {
                await ReportAsync(report, ct);
                if (report != logged) // The request repeats if no other node is available.
                {
                    Log.NodeCrowded(logger, report.Channel, parts.Growing.Used, parts.Growing.BytesMax);
                }

                (blockedChecks, logged) = (0, report);
            }

            if (parts.Growing.IsWaitedFor)
            {
                await seals.SealLargestAsync(ct);
            }
        }
    }

    private IEnumerable<VChannel> LoadingShardsOf(CatalogSnapshot view, CollectionId collection) =>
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

    /// <summary>Finds a ready replica whose reload ran out of memory.</summary>
    private ReportReplica? FindFailedReload() =>
        (from shard in OpenShards
         where shard.Replicas.Any(r => r.NodeId == node && r.State == ReplicaState.Ready)
             && shards.Find(shard.Channel)?.PersistentFailure?.Reason == ErrorReason.CapacityExceeded
         select new ReportReplica(shard.Channel, Term.None, node, ReplicaState.Full)).FirstOrDefault();

    /// <summary>
    /// Finds the replica with the largest growing segments. Replicas that are still loading come first, because they serve no reads yet.
    /// </summary>
    private ReportReplica? FindLargest() =>
        (from shard in OpenShards
         from replica in shard.Replicas
         where replica.NodeId == node && replica.State is ReplicaState.Loading or ReplicaState.Ready
         let bytes = shards.Find(shard.Channel)?.LoadedShard?.Snapshot.Growing.Sum(g => g.Bytes) ?? 0
         where bytes > 0
         orderby replica.State == ReplicaState.Loading descending, bytes descending
         select new ReportReplica(shard.Channel, Term.None, node, ReplicaState.Crowded)).FirstOrDefault();
}
