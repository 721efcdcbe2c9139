using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Host.Wiring;

/// <summary>Keeps a stopping query node serving until other nodes have loaded its shards (Q9).</summary>
internal static class ShardHandover
{
    /// <summary>Returns at once if no other node could take them. Throws Unavailable if the coordinator cannot be reached.</summary>
    public static async Task RunAsync(string address, IChannelAssigner coordinator, CatalogView catalog, CancellationToken ct)
    {
        var view = catalog.Current;
        if (view.QueryNodes.LastOrDefault(n => n.Address == address)?.NodeId is not { } node || !CanHandOver(view, node))
        {
            return;
        }

        await coordinator.LeaveAsync(node, ct);
        while (CanHandOver(view, node))
        {
            view = await catalog.ChangedAsync(view.Revision, ct);
        }
    }

    private static bool CanHandOver(CatalogSnapshot view, long node) =>
        view.Replicas.Keys.Any(shard => view.ReplicasOf(shard).Any(r => r.NodeId == node && r.Answers))
        && view.QueryNodes.Any(n => n.NodeId != node && !n.IsLeaving && view.ResourceGroups.Of(n.NodeId) == view.ResourceGroups.Of(node));
}
