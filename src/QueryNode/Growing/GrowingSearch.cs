using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Formats;
using MiniMilvus.Index.Hnsw;

namespace MiniMilvus.QueryNode.Growing;

/// <summary>How the vectors of a field are searched while their segment grows.</summary>
/// <param name="Graph">The graph parameters, or null if the index type guarantees exact search (FLAT).</param>
internal readonly record struct GrowingSearch(MetricType Metric, HnswOptions? Graph)
{
    public static GrowingSearch Of(FieldSchema field, IndexRecord index, QueryNodeOptions options)
    {
        var format = IndexFormat.Of(field, index);
        var requested = format?.GrowingGraph?.Invoke(IndexKind.Of(field, index));
        return new GrowingSearch(index.Metric, requested is null ? null : requested with
        {
            M = Math.Min(requested.M, options.GrowingMMax),
            EfConstruction = Math.Min(requested.EfConstruction, options.GrowingEfConstructionMax),
        });
    }
}
