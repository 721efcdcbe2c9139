using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Streaming;
using MiniMilvus.QueryNode;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Engine.Composition;

/// <summary>Keeps a stopping query node serving until other nodes have its shards and the proxies have switched (Q9).</summary>
internal static class ShardHandover
{
    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(500);

    /// <summary>Returns at once if no other node could take them. Throws Unavailable if the coordinator cannot be reached.</summary>
    public static async Task RunAsync(
        QueryNodeRole role, string address, IChannelAssigner coordinator, CatalogView catalog, TimeProvider time, CancellationToken ct)
    {
        if (catalog.Current.QueryNodes.LastOrDefault(n => n.Address == address)?.NodeId is not { } node)
        {
            return;
        }

        while (CanHandOver(catalog.Current, node))
        {
            await coordinator.LeaveAsync(node, ct); // Repeated, because a resumed session is no longer marked as leaving.
            await Task.Delay(s_pause, time, ct);
        }

        while (role.IsServing && !catalog.Current.Replicas.Values.Any(s => s.Replicas.Any(r => r.NodeId == node)))
        {
            await Task.Delay(s_pause, time, ct);
        }
    }

    private static bool CanHandOver(CatalogSnapshot view, long node) =>
        view.Replicas.Keys.Any(shard => view.ReplicasOf(shard).Any(r => r.NodeId == node && r.Answers))
        && view.QueryNodes.Any(n => n.NodeId != node && n.AcceptsWork && view.ResourceGroups.Of(n.NodeId) == view.ResourceGroups.Of(node));
}
