using System.Collections.Immutable;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Schema;
using MiniMilvus.QueryNode.Search;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>The result of a sparse or BM25 search of segments that belong to no node.</summary>
internal sealed record ByteSearch(IReadOnlyList<List<Hit>> Queries, long Distances)
{
    public static ByteSearch Run(SearchRequest request, ImmutableArray<VisibleRows> visible, ImmutableArray<VisibleRows> texts,
        Bm25Weights weights, QueryNodeOptions options)
    {
        var field = new FieldSchema { Id = request.VectorField, Name = "sparse", Type = DataType.SparseFloatVector };
        var bm25 = request.Metric == MetricType.BM25 ? new Bm25(weights, request.ByteQueries) : null;
        var hits = new HitCollector(request, field, _ => { });
        new ByteVectorSearch(request, field, texts, bm25, options, default).PlanStatistics().RunSlice(long.MaxValue, default);
        new ByteVectorSearch(request, field, visible, bm25, options, default).Plan(hits).RunSlice(long.MaxValue, default);
        return new ByteSearch([.. Enumerable.Range(0, request.QueryCount).Select(query => hits[query])], hits.Cost.DistancesComputed);
    }
}
