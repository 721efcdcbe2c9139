using System.Runtime.InteropServices;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.QueryNode.Search;

namespace MiniMilvus.QueryNode.Tests;

public sealed class TopHitsTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(10)]
    [InlineData(64)]
    [InlineData(65)]
    [InlineData(500)]
    public void Result_is_the_best_hit_of_the_k_best_keys_in_any_order_of_arrival(int k)
    {
        var request = new SearchRequest
        {
            Collection = World.Collection,
            Channels = [],
            VectorField = default,
            Metric = MetricType.L2,
            TopK = k,
            Queries = default,
            QueryCount = 1,
            Point = ReadPoint.AtLeast(default),
        };
        for (var seed = 0; seed < 20; seed++)
        {
            var random = new Random(seed);
            var hits = Enumerable.Range(0, 50 * seed).Select(row => new Hit(
                new FoundRow(default, row, new PrimaryKey(random.Next(100)), default), random.Next(30), random.Next(2))).ToArray();
            random.Shuffle(hits);
            var top = new TopHits(request, ceiling: default);
            Array.ForEach(hits, top.Offer);

            var expected = hits.OrderBy(h => h.Score).ThenBy(h => h.Row.Key).ThenByDescending(h => h.Row.Row)
                .DistinctBy(h => (h.Row.Key, h.Element)).Take(k).ToList();
            Assert.Equal(expected, top.Sorted());
            Assert.Equal(expected.Count == k ? expected[^1].Score : null, top.Threshold);
        }
    }

    [Theory]
    [InlineData(MetricType.MaxSimIP, DataType.BFloat16Vector, 2.007f, 2)]
    [InlineData(MetricType.MaxSimIP, DataType.BFloat16Vector, 2.01f, 2.01f)]
    [InlineData(MetricType.MaxSimIP, DataType.FloatVector, 2.0001f, 2.0001f)]
    [InlineData(MetricType.MaxSimCosine, DataType.FloatVector, 2.000001f, 2)]
    [InlineData(MetricType.MaxSimL2, DataType.BFloat16Vector, 2.000001f, 2.000001f)]
    public void Exact_match_of_two_unit_vectors_scores_2(MetricType metric, DataType type, float score, float expected)
    {
        var field = new FieldSchema { Id = default, Name = "v", Type = default, DeclaredType = DataType.ArrayOfVector, Dim = 2 };
        var request = new SearchRequest
        {
            Collection = World.Collection,
            Channels = [],
            VectorField = default,
            Metric = metric,
            TopK = 1,
            Queries = default,
            ByteQueries = [MemoryMarshal.AsBytes<float>([1, 0, 0, 1]).ToArray()],
            QueryCount = 1,
            Point = ReadPoint.AtLeast(default),
        };
        Assert.Equal(expected, ScoreCeiling.Of(request, field with { ElementType = type }, query: 0).Apply(score));
    }
}
