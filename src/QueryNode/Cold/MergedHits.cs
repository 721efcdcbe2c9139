using MiniMilvus.Core.Query;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Distances;
using MiniMilvus.QueryNode.Search;

namespace MiniMilvus.QueryNode.Cold;

/// <summary>The top k of each query over parts of a search. The result does not depend on the order in which they finish (Q5).</summary>
internal sealed class MergedHits
{
    private readonly BestHits[] _queries;

    public MergedHits(SearchRequest request)
    {
        var order = new HitOrder(new VectorSpace(request.Metric.IsDistance() ? MetricType.L2 : MetricType.IP, 1));
        _queries = [.. Enumerable.Range(0, request.QueryCount).Select(_ => new BestHits(request.TopK, order))];
    }

    public SearchCost Cost { get; private set; }

    /// <param name="excerpt">Replaces the segment of the hits, if that is about to be released.</param>
    public void Add(IReadOnlyList<List<Hit>> queries, SearchCost cost, Excerpt? excerpt = null)
    {
        lock (_queries)
        {
            Cost += cost;
            foreach (var (best, hits) in _queries.Zip(queries))
            {
                hits.ForEach(h => best.Add(h with { Segment = excerpt ?? h.Segment, Place = (h.Segment.Id.Value << 32) + h.Row }));
            }
        }
    }

    public List<Hit>[] Take() => Array.ConvertAll(_queries, best => best.Take());
}
