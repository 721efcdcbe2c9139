using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Formats;
using MiniMilvus.Index.Hnsw;

namespace MiniMilvus.QueryNode.Growing;

/// <summary>How the vectors of a field are searched while their segment grows.</summary>
/// <param name="Graph">How their graph is built; null for an index type that promises a scan (FLAT).</param>
/// <param name="IsWhole">Whether it is over whole vectors, for an index that goes on from such a one (HNSW_SQ).</param>
internal readonly record struct GrowingSearch(MetricType Metric, HnswOptions? Graph, bool IsWhole = false)
{
    public static GrowingSearch Of(FieldSchema field, IndexRecord index, QueryNodeOptions options)
    {
        var format = IndexFormat.Of(field, index);
        var asked = format?.GrowingGraph?.Invoke(IndexKind.Of(field, index));
        return new GrowingSearch(index.Metric, asked is null ? null : asked with
        {
            M = Math.Min(asked.M, options.GrowingMMax),
            EfConstruction = Math.Min(asked.EfConstruction, options.GrowingEfConstructionMax),
        }, format?.GrowsInFullPrecision == true);
    }
}
