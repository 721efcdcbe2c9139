using System.Collections;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Distances;

namespace MiniMilvus.Index.Tests;

public sealed class BinaryDistanceTests
{
    [Theory]
    [InlineData(MetricType.Hamming)]
    [InlineData(MetricType.Jaccard)]
    public void Blocks_and_single_vectors_equal_a_count_of_single_bits(MetricType metric)
    {
        var random = new Random(1);
        foreach (var length in Enumerable.Range(1, 70).Concat([128, 1000, 32768]))
        {
            foreach (var rows in length < 1000 ? new[] { 0, 1, 7, 8, 9, 16, 23, 50 } : [9])
            {
                var query = RandomBits(random, length);
                var vectors = Enumerable.Range(0, rows).Select(_ => RandomBits(random, length)).ToArray();
                var expected = Array.ConvertAll(vectors, vector => Reference(metric, query, vector));

                var distances = new float[rows];
                BinaryDistances.Compute(metric, query, [.. vectors.SelectMany(vector => vector)], distances);

                Assert.Equal(expected, distances);
                Assert.Equal(expected, Array.ConvertAll(vectors, vector => BinaryDistances.Of(metric, query, vector)));
            }
        }
    }

    [Fact]
    public void Too_few_bytes_are_rejected() => Assert.Throws<ArgumentOutOfRangeException>(
        () => BinaryDistances.Compute(MetricType.Hamming, new byte[16], new byte[127], new float[8]));

    private static byte[] RandomBits(Random random, int length) => random.Next(5) switch
    {
        0 => new byte[length],
        1 => [.. Enumerable.Repeat(byte.MaxValue, length)],
        _ => [.. Enumerable.Range(0, length).Select(_ => (byte)random.Next(256))],
    };

    private static float Reference(MetricType metric, byte[] a, byte[] b)
    {
        var (x, y) = (new BitArray(a), new BitArray(b));
        var both = Enumerable.Range(0, x.Length).Count(i => x[i] && y[i]);
        var either = Enumerable.Range(0, x.Length).Count(i => x[i] || y[i]);
        if (metric == MetricType.Hamming)
        {
            return either - both;
        }

        return either == 0 ? 1 : 1 - ((float)both / either);
    }
}
