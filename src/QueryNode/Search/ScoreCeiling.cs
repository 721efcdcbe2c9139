using System.Runtime.InteropServices;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Distances;

namespace MiniMilvus.QueryNode.Search;

/// <summary>
/// Unit vectors score at most 1, but rounding can lift an exact match above that. Such a score is lowered to 1, so that a range up to 1
/// includes the match. A tolerance on the bound would instead put a row into two adjacent ranges. The default value changes no score.
/// </summary>
/// <param name="Exact">The score of an exact match: 1, or for MaxSim the number of query vectors.</param>
/// <param name="Reach">The highest score that rounding can give a unit vector.</param>
internal readonly record struct ScoreCeiling(float Exact, float Reach)
{
    /// <summary>The largest inner product of two unit vectors, allowing for float arithmetic.</summary>
    private const float UnitProductMax = 1.000002f;

    /// <summary>Rounding the elements of a vector to 11 or 8 significant bits lengthens it by at most these factors.</summary>
    private const float Float16LengthMax = 1 + (1f / (1 << 11)), BFloat16LengthMax = 1 + (1f / (1 << 8));

    public static ScoreCeiling Of(SearchRequest request, FieldSchema field, int query)
    {
        var metric = request.Metric.OfVectors() ?? request.Metric;
        if (metric is not (MetricType.IP or MetricType.Cosine))
        {
            return default;
        }

        var count = field.IsVectorList ? VectorsOf(request, field, query).Length / field.Dim : 1;
        if (metric == MetricType.Cosine)
        {
            return new ScoreCeiling(count, float.PositiveInfinity);
        }

        var type = field.IsVectorList ? field.ElementType : field.WireType;
        if (type is not (DataType.Float16Vector or DataType.BFloat16Vector))
        {
            return new ScoreCeiling(count, count * UnitProductMax);
        }

        var lengthMax = type == DataType.Float16Vector ? Float16LengthMax : BFloat16LengthMax;
        var vectors = VectorsOf(request, field, query);
        var reach = 0.0;
        for (var at = 0; at < vectors.Length; at += field.Dim)
        {
            var vector = vectors.Slice(at, field.Dim);
            var length = MathF.Sqrt(InnerProduct.Compute(vector, vector));

            // A longer query is not a unit vector, so its scores above 1 are not due to rounding.
            reach += length <= lengthMax * UnitProductMax ? length * lengthMax : 1;
        }

        return new ScoreCeiling(count, (float)Math.Max(count, reach) * UnitProductMax);
    }

    public float Apply(float score) => score > Exact && score <= Reach ? Exact : score;

    private static ReadOnlySpan<float> VectorsOf(SearchRequest request, FieldSchema field, int query) => field.IsVectorList
        ? MemoryMarshal.Cast<byte, float>(request.ByteQueries[query].Span)
        : request.Queries.Span.Slice(query * field.Dim, field.Dim);
}
