using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;

namespace MiniMilvus.Proxy.Reading;

/// <summary>What query nodes hold of a collection. Where one does not answer, others are asked for its shards.</summary>
/// <param name="IsWhole">Whether somebody has answered for every shard.</param>
internal sealed record LoadStatuses(IReadOnlyList<LoadStatus> All, bool IsWhole)
{
    public static async ValueTask<LoadStatuses> AskAsync(IQueryRouter router, CollectionRecord collection, CancellationToken ct)
    {
        var silent = new HashSet<IQueryNode>();
        while (true)
        {
            var targets = router.For(collection, silent);
            var answers = await Task.WhenAll(targets.Select(t => AskAsync(t.Node, collection, ct)));
            var known = silent.Count;
            silent.UnionWith(targets.Where((_, at) => answers[at] is null).Select(t => t.Node));
            if (silent.Count == known)
            {
                return new LoadStatuses(
                    [.. answers.OfType<LoadStatus>()], targets.Sum(t => t.Channels.Length) == collection.Channels.Length);
            }
        }
    }

    /// <summary>Asks every node that is assigned a shard. The result is whole only if all of them answer.</summary>
    public static async ValueTask<LoadStatuses> AskEveryReplicaAsync(IQueryRouter router, CollectionRecord collection, CancellationToken ct)
    {
        var nodes = new HashSet<IQueryNode>();
        var targets = router.For(collection, nodes);
        var hasEveryShard = targets.Sum(t => t.Channels.Length) == collection.Channels.Length;
        while (targets.Any(t => !nodes.Contains(t.Node)))
        {
            nodes.UnionWith(targets.Select(t => t.Node));
            targets = router.For(collection, nodes);
        }

        var answers = await Task.WhenAll(nodes.Select(node => AskAsync(node, collection, ct)));
        return new LoadStatuses([.. answers.OfType<LoadStatus>()], hasEveryShard && answers.All(a => a is not null));
    }

    private static async Task<LoadStatus?> AskAsync(IQueryNode node, CollectionRecord collection, CancellationToken ct)
    {
        try
        {
            return await node.GetLoadStatusAsync(collection.Id, ct);
        }
        catch (MiniMilvusException e) when (e.IsRetriable)
        {
            return null;
        }
    }
}
