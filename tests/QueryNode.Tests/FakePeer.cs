using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Time;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>The query node from which a shard moves.</summary>
internal sealed class FakePeer : IQueryNode
{
    public Timestamp SafeTime { get; set; }

    public ImmutableArray<LoadedSegment> Segments { get; set; } = [];

    public ValueTask<Timestamp> ReachAsync(
        CollectionId collection, ImmutableArray<VChannel> channels, Timestamp guarantee, CancellationToken ct) => new(SafeTime);

    public ValueTask<LoadStatus> GetLoadStatusAsync(CollectionId collection, CancellationToken ct) => new(new LoadStatus(100, Segments));

    public ValueTask<SearchResult> SearchAsync(SearchRequest request, CancellationToken ct) => throw new NotSupportedException();

    public ValueTask<RetrieveResult> RetrieveAsync(RetrieveRequest request, CancellationToken ct) => throw new NotSupportedException();
}
