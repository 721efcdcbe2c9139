using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Quantized;
using MiniMilvus.Index.Sealed;

namespace MiniMilvus.Index.Tests;

public sealed class IndexFileRowsTests
{
    [Fact]
    public void So_many_rows_fit_a_file_and_few_more_would()
    {
        foreach (var dimension in new[] { 2, 16, 64, 96, 128, 384, 768, 1536, 32_768 })
        {
            foreach (var m in new[] { 2, 8, 16, 17, 32, 33, 64, 256 })
            {
                var rows = IndexFileRows.MaxOf(dimension, m);
                var bytes = Math.Max(FloatsOf(dimension, m, (int)rows),
                    QuantizedLayout.Of(new VectorSpace(MetricType.IP, dimension), new HnswOptions { M = m }, (int)rows).TotalBytes);
                Assert.True(bytes <= Array.MaxLength, $"{rows} rows of {dimension} floats, M {m}: {bytes} bytes");
                Assert.True(bytes > 0.5 * Array.MaxLength, $"{rows} rows of {dimension} floats, M {m}: only {bytes} bytes");
            }
        }
    }

    /// <summary>A row is on one level more with a chance of 1 in M.</summary>
    private static long FloatsOf(int dimension, int m, int rows) => new GraphLayout
    {
        Metric = MetricType.Cosine,
        Dimension = dimension,
        Rows = rows,
        M = m,
        EfConstruction = 200,
        Levels = 5,
        Seed = 1,
        Entry = 0,
        HasDuplicates = true,
        UpperBytes = 4L * (3 + m) * rows / (m - 1),
    }.TotalBytes;
}
