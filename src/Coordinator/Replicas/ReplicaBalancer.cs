using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Coordinator.Replicas;

/// <summary>
/// Assigns query nodes to resource groups and loaded shards to query nodes, whenever nodes, collections or shard sizes change. It is
/// stateless: each pass computes a plan from the catalog (<see cref="GroupPlan"/>, <see cref="ReplicaPlan"/>) and writes the differences by
/// compare-and-set.
/// </summary>
/// <remarks>
/// Query nodes load their assigned shards and report their state, and proxies read from ready replicas. A single-process server has no
/// shard assignments, because its own query node serves everything.
/// </remarks>
public sealed class ReplicaBalancer(IMetaStore meta, CatalogView catalog, TimeProvider time, ILogger<ReplicaBalancer> logger)
{
    /// <summary>Their product is the metadata store's limit of comparisons in a transaction.</summary>
    private const int WrittenTogether = 32, ConditionsMax = 4;

    /// <summary>The minimum interval between passes, since the catalog changes constantly.</summary>
    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan s_pauseAfterFailure = TimeSpan.FromSeconds(1);

    public async Task RunAsync(CancellationToken ct)
    {
        using var watcher = catalog.Watch();
        CatalogSnapshot? planned = null;
        while (true)
        {
            try
            {
                var (view, changed) = watcher.Take();
                if (view.QueryNodes.Any() && (HasOwnProcesses(view) || view.ResourceGroups.All.Length > 1)
                    && (planned is null || MayChangePlan(planned, view, changed)))
                {
                    planned = view;
                    await catalog.WaitForRevisionAsync(await ApplyAsync(view, ct), ct);
                    await Task.Delay(s_pause, time, ct);
                }

                await catalog.ChangedAsync(view.Revision, ct);
            }
            catch (MiniMilvusException e) when (e.IsRetriable)
            {
                Log.AssignmentPostponed(logger, e);
                await Task.Delay(s_pauseAfterFailure, time, ct);
                planned = null;
            }
        }
    }

    /// <summary>A plan covers all shards, so checkpoints and the flushes of small collections do not cause one.</summary>
    private static bool MayChangePlan(CatalogSnapshot before, CatalogSnapshot now, IEnumerable<CollectionId> changed) =>
        (before.Sessions, before.Replicas, before.Collections, before.Databases)
            != (now.Sessions, now.Replicas, now.Collections, now.Databases)
        || before.ResourceGroups != now.ResourceGroups
        || changed.Any(id => FlushedBytes(before, id) / ReplicaPlan.BytesOfShard != FlushedBytes(now, id) / ReplicaPlan.BytesOfShard);

    private static long FlushedBytes(CatalogSnapshot view, CollectionId collection) =>
        view.SegmentsOf(collection).Values.Where(s => s.State == SegmentState.Flushed).Sum(s => s.Bytes);

    /// <returns>The catalog revision that includes the changes.</returns>
    private async ValueTask<long> ApplyAsync(CatalogSnapshot view, CancellationToken ct)
    {
        var revision = view.Revision;
        foreach (var some in Changes(view).Chunk(WrittenTogether))
        {
            // If a node has reported or resumed its session meanwhile, the transaction fails and the next pass plans again.
            var result = await meta.TransactAsync([.. some.SelectMany(c => c.If.Take(ConditionsMax))], [.. some.Select(c => c.Then)], ct);
            revision = Math.Max(revision, result.Revision);
        }

        return revision;
    }

    private static bool HasOwnProcesses(CatalogSnapshot view) => view.QueryNodes.All(n => n.Address.Length > 0);

    private IEnumerable<(MetaCompare[] If, MetaOperation Then)> Changes(CatalogSnapshot view)
    {
        var groups = GroupPlan.Of(view.ResourceGroups, view.QueryNodes);
        if (groups != view.ResourceGroups)
        {
            Log.NodesGrouped(logger, groups);
            yield return ([new MetaCompare.Value(CatalogKeys.ResourceGroups, CatalogCodec.Encode(view.ResourceGroups))],
                new MetaOperation.Put(CatalogKeys.ResourceGroups, CatalogCodec.Encode(groups)));
        }

        if (!HasOwnProcesses(view))
        {
            yield break;
        }

        var loaded = view.Collections.Values.Where(c => c is { IsLoaded: true, State: DdlState.Created })
            .SelectMany(c => ShardsOf(c, view));
        var workingGroups = view.QueryNodes.Where(n => n.AcceptsWork).Select(n => groups.Of(n.NodeId)).ToHashSet();
        var nodes = view.QueryNodes.Where(n => n.AcceptsWork || (!n.IsLeaving && !workingGroups.Contains(groups.Of(n.NodeId))))
            .ToDictionary(n => n.NodeId, n => groups.Of(n.NodeId));
        var planned = ReplicaPlan.Of(nodes, loaded).ToDictionary(r => r.Channel);
        foreach (var (channel, replicas) in planned.OrderBy(p => p.Key.Name, StringComparer.Ordinal))
        {
            var key = CatalogKeys.Replicas(channel);
            if (!view.Replicas.TryGetValue(channel, out var now))
            {
                Log.ShardAssigned(logger, channel, replicas);
                yield return ([MetaCompare.IsAbsent(key)], new MetaOperation.Put(key, CatalogCodec.Encode(replicas)));
            }
            else if (replicas.Replicas.IsEmpty && view.ReplicasOf(channel).IsEmpty)
            {
                continue; // No node is available. Keep the record, so that a node that reconnects keeps its loaded shards.
            }
            else if (!now.Replicas.SequenceEqual(replicas.Replicas))
            {
                Log.ShardAssigned(logger, channel, replicas);
                var stillGone = now.Replicas.Where(r => r.Answers && !view.Sessions.ContainsKey(r.NodeId)) // Q9
                    .Select(r => MetaCompare.IsAbsent(CatalogKeys.Session(r.NodeId)));
                yield return (
                    [new MetaCompare.Value(key, CatalogCodec.Encode(now)), .. stillGone],
                    new MetaOperation.Put(key, CatalogCodec.Encode(replicas)));
            }
        }

        foreach (var released in view.Replicas.Keys.Where(c => !planned.ContainsKey(c)).OrderBy(c => c.Name, StringComparer.Ordinal))
        {
            var key = CatalogKeys.Replicas(released);
            yield return ([new MetaCompare.Value(key, CatalogCodec.Encode(view.Replicas[released]))], new MetaOperation.Delete(key));
        }
    }

    private static IEnumerable<ShardLoad> ShardsOf(CollectionRecord collection, CatalogSnapshot view)
    {
        var partitions = collection.Partitions.Select(p => p.Id).ToHashSet();
        var bytes = view.SegmentsOf(collection.Id).Values.Where(s => s.State == SegmentState.Flushed && partitions.Contains(s.Partition))
            .GroupBy(s => s.Channel).ToDictionary(g => g.Key, g => g.Sum(s => s.Bytes));
        var groups = view.GroupsOfReplicas(collection);
        return collection.Channels.Select(c => new ShardLoad(c, groups, bytes.GetValueOrDefault(c), view.ReplicasOf(c)));
    }
}
