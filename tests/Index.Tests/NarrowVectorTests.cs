using System.Runtime.InteropServices;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Scan;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Tests;

public sealed class NarrowVectorTests
{
    private const int Rows = 600, Dimension = 70, Nearest = 10;

    [Fact]
    public void Every_bit_pattern_is_widened_exactly()
    {
        ushort[] words = [.. Enumerable.Range(0, 65_536).Select(i => (ushort)i)];
        byte[] bytes = MemoryMarshal.AsBytes<ushort>(words).ToArray();
        var floats = new float[words.Length];
        VectorElements.Widen(bytes, DataType.Float16Vector, floats);
        Assert.Equal(words.Select(w => (float)BitConverter.UInt16BitsToHalf(w)), floats);
        VectorElements.Widen(bytes, DataType.BFloat16Vector, floats);
        Assert.Equal(words.Select(w => w << 16), floats.Select(BitConverter.SingleToInt32Bits));
        VectorElements.Widen(bytes, DataType.Int8Vector, floats);
        Assert.Equal(bytes.Take(floats.Length).Select(b => (float)(sbyte)b), floats);
    }

    [Theory]
    [InlineData(DataType.Float16Vector, MetricType.Cosine)]
    [InlineData(DataType.BFloat16Vector, MetricType.IP)]
    [InlineData(DataType.Int8Vector, MetricType.L2)]
    [Trait("Speed", "Slow")]
    public void Narrow_and_mixed_rows_give_the_results_of_floats(DataType type, MetricType metric)
    {
        float[] values = [.. Data.Uniform(1, Rows, Dimension).Select(v => (float)(int)(v * 127))];
        var mixed = new BatchedVectors(new VectorSpace(metric, Dimension));
        mixed.Append(values.AsMemory(0, 100 * Dimension));
        mixed.Extend(Narrow(values.AsMemory(100 * Dimension)), firstRow: 100, end: Rows);

        var expected = Results(Data.Flat(metric, Dimension, values));

        Assert.Equal(expected, Results(ContiguousVectors.Of(metric, Narrow(values))));
        Assert.Equal(expected, Results(mixed));
        mixed.MoveTo(Narrow(values));
        Assert.Equal(values, Enumerable.Range(0, Rows).SelectMany(row => mixed.Row(row).ToArray()));

        NarrowVectorColumn Narrow(ReadOnlyMemory<float> rows) =>
            NarrowVectorColumn.Of(new FloatVectorColumn(default, Dimension, rows), type);
    }

    private static List<Neighbor> Results(VectorSource source)
    {
        float[] query = Data.Uniform(2, 1, Dimension);
        var (some, options) = (new BitSet(Rows), new HnswOptions { EfConstruction = 20 });
        for (int row = 0; row < Rows; row++)
        {
            if (row % 5 < 3) some.Set(row);
        }

        List<Neighbor> results = [.. ExactScan.Search(source, query, Rows), .. ExactScan.Search(source, query, Rows, some)];
        foreach (GrowingIndex graph in (GrowingIndex[])[new HnswGraph(source, options), GrowingIndex.Create(source, options)])
        {
            graph.AddUpTo(Rows, Rows, default);
            var (found, stats) = (new Neighbor[Nearest], default(SearchStats));
            var search = new IndexSearch(Nearest, Nearest) { Path = SearchPath.Walk };
            Assert.Equal(Nearest, graph.Search(query, search, new HnswScratchPool(), found, ref stats));
            results.AddRange(found);
        }

        return results;
    }
}
