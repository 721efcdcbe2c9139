using MiniMilvus.Core.Query;

namespace MiniMilvus.QueryNode.Search;

/// <summary>The <see cref="TopHits"/> of all queries of a search. Its parts run concurrently and add their hits as they finish.</summary>
/// <param name="checkHits">Called with the number of hits so far. It throws if the result is becoming too large.</param>
internal sealed class HitCollector(SearchRequest request, Action<long> checkHits)
{
    private readonly Lock _gate = new();
    private readonly TopHits?[] _queries = new TopHits[request.QueryCount];
    private long _hits;

    public SearchRequest Request => request;

    public SearchCost Cost { get; private set; }

    /// <summary>The hits of a query, best first, once all parts have finished.</summary>
    public List<Hit> this[int query] => _queries[query]?.Sorted() ?? [];

    public float? ThresholdOf(int query)
    {
        lock (_gate)
        {
            return _queries[query]?.Threshold;
        }
    }

    /// <summary>Takes ownership of a part's hits.</summary>
    public void Add(int query, TopHits part)
    {
        part.Refresh();
        lock (_gate)
        {
            _hits -= _queries[query]?.Count ?? 0;
            _queries[query]?.Merge(part);
            _hits += (_queries[query] ??= part).Count;
            checkHits(_hits);
        }
    }

    public void Add(SearchCost cost)
    {
        lock (_gate)
        {
            Cost += cost;
        }
    }
}
