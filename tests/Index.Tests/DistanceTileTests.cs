using System.Runtime.Intrinsics;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Distances;

namespace MiniMilvus.Index.Tests;

/// <summary>A width that the processor lacks is emulated, so every width is tested on every machine.</summary>
public sealed class DistanceTileTests
{
    private delegate float PairKernel(ref readonly float a, ref readonly float b, int length);

    [Fact]
    public void Tiles_of_squared_differences_equal_single_pairs() => CheckWidths<L2Metric>();

    [Fact]
    public void Tiles_of_products_equal_single_pairs() => CheckWidths<InnerProductMetric>();

    [Theory]
    [InlineData(MetricType.L2)]
    [InlineData(MetricType.IP)]
    [InlineData(MetricType.Cosine)]
    public void MaxSim_is_bit_identical_to_scoring_each_pair_alone(MetricType metric)
    {
        var random = new Random(1);
        for (var dimension = 1; dimension <= 200; dimension++)
        {
            var space = new VectorSpace(metric, dimension);
            var query = Data.Uniform(dimension, random.Next(1, 10), dimension);
            var list = Data.Uniform(1000 + dimension, random.Next(1, 14), dimension);
            var expected = 0f;
            foreach (var single in query.Chunk(dimension).Select(vector => new VectorListQuery(space, vector)))
            {
                var scores = list.Chunk(dimension).Select(vector => single.MaxSim(vector));
                expected += space.Metric != MetricType.L2 ? scores.Max() : scores.Min();
            }

            Assert.Equal(expected, new VectorListQuery(space, query).MaxSim(list));
        }
    }

    private static void CheckWidths<TMetric>() where TMetric : struct, IMetric
    {
        Check<TMetric, FloatRegister128, Vector128<float>>(FloatSums<TMetric>.Compute128);
        Check<TMetric, FloatRegister256, Vector256<float>>(FloatSums<TMetric>.Compute256);
        Check<TMetric, FloatRegister512, Vector512<float>>(FloatSums<TMetric>.Compute512);
    }

    private static void Check<TMetric, TRegister, TVector>(PairKernel pair)
        where TMetric : struct, IMetric
        where TRegister : struct, IFloatRegister<TVector>
        where TVector : unmanaged
    {
        const int Queries = 4, Vectors = 4;
        for (var dimension = TRegister.Floats; dimension <= 200; dimension++)
        {
            var queries = Data.Uniform(1, Queries, dimension);
            var vectors = Data.Uniform(2, Vectors, dimension);
            var nearest = Enumerable.Repeat(Vector128.Create(float.PositiveInfinity), Queries).ToArray();

            var processed = DistanceTiles<TMetric>.UpdateNearest<TRegister, TVector>(queries, vectors, Vector128<float>.One, nearest);

            Assert.Equal(Queries, processed);
            for (var i = 0; i < Queries * Vectors; i++)
            {
                var (query, vector) = Math.DivRem(i, Vectors);
                ref var a = ref queries[query * dimension];
                ref var b = ref vectors[vector * dimension];
                var sum = TMetric.IsL2 ? nearest[query][vector] : -nearest[query][vector];
                Assert.Equal(pair(in a, in b, dimension), sum);
                Assert.Equal(FloatSums<TMetric>.ComputeScalar(in a, in b, dimension), sum, tolerance: 1e-5f * dimension);
            }
        }
    }
}
