using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Host.Tests.Keys;

/// <summary>Counts the queries that a proxy sends to query nodes.</summary>
internal sealed class CountedReads
{
    private int _count;

    public int Count => Volatile.Read(ref _count);

    public IQueryNode Wrap(IQueryNode node) => new Counted(node, this);

    private sealed class Counted(IQueryNode inner, CountedReads reads) : IQueryNode
    {
        public ValueTask<RetrieveResult> RetrieveAsync(RetrieveRequest request, CancellationToken ct)
        {
            Interlocked.Increment(ref reads._count);
            return inner.RetrieveAsync(request, ct);
        }

        public ValueTask<SearchResult> SearchAsync(SearchRequest request, CancellationToken ct) => inner.SearchAsync(request, ct);

        public ValueTask<Timestamp> ReachAsync(
            CollectionId collection, ImmutableArray<VChannel> channels, Timestamp guarantee, CancellationToken ct) =>
            inner.ReachAsync(collection, channels, guarantee, ct);

        public ValueTask<LoadStatus> GetLoadStatusAsync(CollectionId collection, CancellationToken ct) =>
            inner.GetLoadStatusAsync(collection, ct);
    }
}
