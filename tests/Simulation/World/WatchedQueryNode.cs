using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Simulation.World;

/// <summary>Detects a shard that closes under a read (Q18), before the proxy's retry can hide it.</summary>
internal sealed class WatchedQueryNode(IQueryNode node, Violations violations) : IQueryNode
{
    public ValueTask<SearchResult> SearchAsync(SearchRequest request, CancellationToken ct) => CheckAsync(node.SearchAsync(request, ct));

    public ValueTask<RetrieveResult> RetrieveAsync(RetrieveRequest request, CancellationToken ct) =>
        CheckAsync(node.RetrieveAsync(request, ct));

    public ValueTask<Timestamp> ReachAsync(
        CollectionId collection, ImmutableArray<VChannel> channels, Timestamp guarantee, CancellationToken ct) =>
        CheckAsync(node.ReachAsync(collection, channels, guarantee, ct));

    public ValueTask<LoadStatus> GetLoadStatusAsync(CollectionId collection, CancellationToken ct) =>
        node.GetLoadStatusAsync(collection, ct);

    private async ValueTask<T> CheckAsync<T>(ValueTask<T> read)
    {
        try
        {
            return await read;
        }
        catch (MiniMilvusException e) when (
            e.Reason == ErrorReason.CollectionNotFullyLoaded && e.Message.EndsWith(": released", StringComparison.Ordinal))
        {
            violations.Add("Q18 no read fails because its shard closes", e.Message);
            throw;
        }
    }
}
