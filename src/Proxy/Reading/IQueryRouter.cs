using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Query;

namespace MiniMilvus.Proxy.Reading;

/// <summary>Which query nodes serve a collection.</summary>
public interface IQueryRouter
{
    /// <summary>
    /// Nodes that together have every shard, each exactly once; fewer shards = nobody else serves the others now. The next call may name
    /// others of equal standing.
    /// </summary>
    /// <param name="without">These are not to be named: they have just failed.</param>
    IReadOnlyList<QueryTarget> For(CollectionRecord collection, IReadOnlySet<IQueryNode> without);

    /// <summary>Waits for a moment, in which shards may come to other nodes.</summary>
    /// <returns>False, at once, where they never do.</returns>
    ValueTask<bool> MayChangeAsync(CancellationToken ct);

    /// <summary>Fetches the current assignments. Returns true if the collection's shards had moved without the router knowing.</summary>
    ValueTask<bool> RefreshAsync(CollectionRecord collection, CancellationToken ct) => new(false);
}
