using System.Collections.Immutable;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.QueryNode.Search;

/// <summary>
/// Collects one <see cref="TopHits"/> per query. The parts of a search run concurrently, and each adds its hits when it finishes.
/// </summary>
/// <param name="checkHits">Called with the number of hits so far. It throws if the result is becoming too large.</param>
internal sealed class HitCollector(SearchRequest request, FieldSchema searched, Action<long> checkHits)
{
    private readonly Lock _gate = new();
    private readonly TopHits?[] _hitsByQuery = new TopHits[request.QueryCount];
    private long _hitCount;

    public SearchRequest Request => request;

    /// <summary>If set, only the rows of these keys are searched.</summary>
    public ImmutableArray<PrimaryKey>? Keys { get; init; }

    public ReadProfile? Profile { get; set; }

    public SearchCost Cost { get; private set; }

    /// <summary>The hits of a query, best first, once all parts have finished.</summary>
    public List<Hit> this[int query] => _hitsByQuery[query]?.Sorted() ?? [];

    /// <summary>An empty set of hits for one part of the search.</summary>
    public TopHits NewPart(int query, float? threshold = null) => new(request, ScoreCeiling.Of(request, searched, query), threshold);

    public float? ThresholdOf(int query)
    {
        lock (_gate)
        {
            return _hitsByQuery[query]?.Threshold;
        }
    }

    /// <summary>Takes ownership of a part's hits.</summary>
    public void Add(int query, TopHits part)
    {
        part.Refresh();
        lock (_gate)
        {
            _hitCount -= _hitsByQuery[query]?.Count ?? 0;
            _hitsByQuery[query]?.Merge(part);
            _hitCount += (_hitsByQuery[query] ??= part).Count;
            checkHits(_hitCount);
        }
    }

    public void Add(SearchCost cost)
    {
        Profile?.AddSearchedRows(cost.DistancesComputed);
        lock (_gate)
        {
            Cost += cost;
        }
    }
}
