using MiniMilvus.Core.Catalog;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Coordinator.Replicas;

/// <summary>Records what query nodes say of the shards that they load.</summary>
internal sealed class ReplicaReports(IMetaStore meta)
{
    /// <summary>Changes nothing where the shard is no longer assigned to the node, or nobody else could take it from a full one.</summary>
    public async ValueTask ApplyAsync(ReportReplica report, CancellationToken ct)
    {
        var key = CatalogKeys.Replicas(report.Channel);
        while (await meta.GetAsync(key, ct) is { } entry && CatalogCodec.Replicas(entry) is var assigned
            && assigned.Replicas.FirstOrDefault(r => r.NodeId == report.NodeId) is { } replica
            && ((replica.State, report.State) is (ReplicaState.Loading, ReplicaState.Ready)
                || (replica.State is ReplicaState.Loading or ReplicaState.Ready && report.State is ReplicaState.Full or ReplicaState.Crowded
                    && await HasOthersAsync(assigned, report.NodeId, ct))))
        {
            // Q9: only a replica that serves no reads is released at once. The node cannot decide that, because its catalog view may lag.
            var state = (replica.State, report.State) is (ReplicaState.Loading, ReplicaState.Crowded) ? ReplicaState.Full : report.State;
            var result = await meta.TransactAsync(
                [new MetaCompare.ModRevision(key, entry.ModRevision)],
                [new MetaOperation.Put(key, CatalogCodec.Encode(assigned.With(report.NodeId, state)!))], ct);
            if (result.Succeeded)
            {
                return;
            }
        }
    }

    /// <summary>Whether the node's resource group has others, or one that was to give it the shard and can keep it.</summary>
    private async ValueTask<bool> HasOthersAsync(ShardReplicas assigned, long node, CancellationToken ct)
    {
        var groups = await meta.GetAsync(CatalogKeys.ResourceGroups, ct) is { } entry
            ? CatalogCodec.ResourceGroups(entry)
            : ResourceGroups.Initial;
        return (await meta.RangeAsync(CatalogKeys.SessionPrefix, ct)).Entries.Select(CatalogCodec.Session).Any(s =>
            s.Role == NodeSession.QueryNode && groups.Of(s.NodeId) == groups.Of(node)
            && assigned.Replicas.All(r => r.NodeId != s.NodeId || r.State == ReplicaState.Leaving));
    }
}
