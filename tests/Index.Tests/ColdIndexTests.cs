using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Cold;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Tests;

public sealed class ColdIndexTests
{
    private const int Dimension = 100;
    private const uint Checksum = 0xC0FFEE;
    private const double All = double.PositiveInfinity;

    [Theory]
    [InlineData(MetricType.L2, 0)]
    [InlineData(MetricType.L2, 1000)]
    [InlineData(MetricType.IP, 0)]
    [InlineData(MetricType.Cosine, 0)]
    [Trait("Speed", "Slow")]
    public async Task Few_ranges_and_candidates_contain_the_nearest_rows_despite_an_outlier(MetricType metric, float offset)
    {
        float[] values = Embeddings(1, 4000, offset);
        values[0] = 1e9f;
        Built built = await BuildAsync(Data.Flat(metric, Dimension, values));
        int hits = 0, selected = 0, bytes = 0;
        foreach (float[] query in Embeddings(2, 30, offset).Chunk(Dimension))
        {
            ColdProbe probe = built.Open().Probe(query, 10, 1);
            Assert.InRange(probe.Ranges.Count, 1, 4);
            Assert.False(probe.IsExhaustive);
            long[] keys = built.Search(query, 10, 1);
            hits += Data.Naive(built.Source, query, 10).Count(n => keys.Contains(n.Key));
            (selected, bytes) = (selected + keys.Length, bytes + probe.Ranges.Sum(r => r.Bytes));
        }

        Assert.InRange(hits / 300.0, 0.95, 1);
        Assert.InRange(selected / 30, 10, 60);
        Assert.InRange(bytes / 30, 1, built.File.Length / 2);
    }

    [Theory]
    [InlineData(MetricType.L2)]
    [InlineData(MetricType.IP)]
    public void Estimates_are_unbiased_and_have_the_stated_deviation(MetricType metric)
    {
        var layout = new ColdLayout(new VectorSpace(metric, 256), 1, 1, 0);
        var (code, estimator, record) = (new ResidualCode(layout), new ResidualQuery(layout), new byte[layout.RecordBytes]);
        float[] centroid = Data.Uniform(1, 1, 256), residual = new float[256];
        var errors = new List<float>();
        foreach (float[] pair in Data.Uniform(2, 500, 512).Chunk(512))
        {
            code.Rotate(pair.AsSpan(256), 1, residual);
            code.Encode(0, residual, centroid, record);
            float[] row = [.. centroid.Zip(residual, (c, r) => c + r)], query = [.. row.Zip(pair, (x, noise) => x + (3 * noise))];
            estimator.Prepare(query, centroid);
            var (distance, deviation) = estimator.Estimate(
                new(0, BitConverter.ToSingle(record, 4), BitConverter.ToSingle(record, 8)), record.AsSpan(ResidualCode.PrefixBytes));
            errors.Add((distance - layout.Space.Distance(query, row)) / deviation);
        }

        Assert.InRange(errors.Average(), -0.15, 0.15);
        Assert.InRange(Math.Sqrt(errors.Average(e => e * e)), 0.85, 1.15);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(200)]
    public async Task Exhaustive_scan_offers_exactly_the_allowed_non_null_rows(int present)
    {
        bool[] valid = [.. Enumerable.Range(0, 300).Select(row => row < present)];
        Built built = await BuildAsync(new ContiguousVectors(new(MetricType.Cosine, Dimension), Embeddings(1, 300)) { Valid = valid });
        var (allowed, candidates) = (new BitSet(300), new ColdCandidates(300, All));
        allowed.SetRange(150, 100);
        ColdProbe probe = built.Open().Probe(Embeddings(2, 1), 1, All);
        Assert.True(probe.IsExhaustive);
        Assert.Equal(present / 4, probe.Scan(built.Read(probe), allowed, 1L << 40, [candidates]));
        Assert.Equal(Enumerable.Range(150, present / 4).Select(row => (1L << 40) + row), candidates.Select().Order());
    }

    [Fact]
    public async Task Batched_queries_get_the_same_candidates_as_single_ones()
    {
        Built built = await BuildAsync(Data.Flat(MetricType.IP, Dimension, Embeddings(1, 1000)));
        float[] queries = Embeddings(2, 3);
        ColdCandidates[] candidates = [new(10, 1), new(10, 1), new(10, 1)];
        ColdProbe probe = built.Open().Probe(queries, 10, 1);
        Assert.InRange(probe.Scan(built.Read(probe), null, 0, candidates), 400, 600);
        Assert.Equal(queries.Chunk(Dimension).Select(query => built.Search(query, 10, 1)), candidates.Select(c => c.Select()));
    }

    [Fact]
    public void Candidates_are_bounded_and_independent_of_order_and_repeats()
    {
        ColdCandidates ascending = new(10, 1), concurrent = new(10, 1);
        for (int key = 0; key < 5000; key++) ascending.Offer(key, key / 300, 1);
        Parallel.For(0, 10_000, i => concurrent.Offer(4999 - (i / 2), (4999 - (i / 2)) / 300, 1));
        Assert.Equal(Enumerable.Range(0, 100).Select(key => (long)key), ascending.Select());
        Assert.Equal(ascending.Select(), concurrent.Select());
    }

    [Theory]
    [InlineData(MetricType.L2)]
    [InlineData(MetricType.IP)]
    [InlineData(MetricType.Cosine)]
    [Trait("Speed", "Slow")]
    public async Task Extreme_and_identical_vectors_still_yield_k_candidates(MetricType metric)
    {
        foreach (float scale in new[] { 0, float.Epsilon, 1, 1e25f, float.MaxValue, float.NaN })
        {
            float[] varied = Array.ConvertAll(Data.Uniform(1, 100, Dimension), x => x * scale);
            foreach (float[] values in new[] { varied, Array.ConvertAll(varied, _ => scale) })
            {
                Built built = await BuildAsync(Data.Flat(metric, Dimension, values));
                Assert.InRange(built.Search(values[..Dimension], 5, 1).Length, 5, 80);
            }
        }
    }

    [Fact]
    public async Task File_depends_on_neither_workers_nor_stored_width()
    {
        float[] values = Array.ConvertAll(Embeddings(1, 500), x => (float)(Half)x);
        var narrow = NarrowVectorColumn.Of(new FloatVectorColumn(default, Dimension, values), DataType.Float16Vector);
        Built wide = await BuildAsync(ContiguousVectors.Of(MetricType.Cosine, narrow.ToFloats()));
        Assert.Equal(wide.File, (await BuildAsync(ContiguousVectors.Of(MetricType.Cosine, narrow), workers: 3)).File);
    }

    [Fact]
    public void Tour_makes_neighboring_centroids_adjacent()
    {
        int[] hours = [0, 5, 2, 7, 4, 1, 6, 3];
        float[] circle = [.. hours.SelectMany(h => new[] { float.CosPi(h / 4f), float.SinPi(h / 4f) })];
        int[] tour = CentroidTour.Of(Data.Flat(MetricType.L2, 2, circle));
        Assert.All(tour.Zip(tour[1..], (a, b) => Math.Abs(hours[a] - hours[b])), step => Assert.True(step is 1 or 7));
    }

    [Theory]
    [InlineData(64, 513, true)]
    [InlineData(64, 512, false)]
    [InlineData(63, 5000, false)]
    [InlineData(64, 0, false)]
    public void Small_columns_and_low_dimensions_are_not_served(int dimension, int rows, bool expected) =>
        Assert.Equal(expected, ColdIndexBuilder.Serves(Data.Flat(MetricType.L2, dimension, new float[rows * dimension])));

    [Fact]
    public async Task Damage_and_mismatches_are_rejected_before_any_offer()
    {
        Built built = await BuildAsync(Data.Flat(MetricType.L2, 2, Data.Uniform(1, 16, 2)));
        var (head, space, candidates) = (built.File[..built.HeadBytes], built.Source.Space, new ColdCandidates(1, 1));
        ColdProbe probe = built.Open().Probe(new float[2], 1, All);
        for (int at = 0; at < built.File.Length - sizeof(uint); at++)
        {
            built.File[at] ^= 1;
            Assert.Throws<InvalidDataException>(
                () => at < head.Length ? built.Open() : probe.Scan(built.Read(probe), null, 0, [candidates]));
            built.File[at] ^= 1;
        }

        Assert.Throws<InvalidDataException>(() => probe.Scan([built.Read(probe)[0][..^1]], null, 0, [candidates]));
        Assert.Empty(candidates.Select());
        Assert.Throws<InvalidDataException>(() => ColdIndex.Open(head.AsMemory(..^1), space, 16, Checksum));
        Assert.Throws<InvalidDataException>(() => ColdIndex.Open(head, new(MetricType.IP, 2), 16, Checksum));
        Assert.Throws<InvalidDataException>(() => ColdIndex.Open(head, space, 17, Checksum));
        Assert.Throws<InvalidDataException>(() => ColdIndex.Open(head, space, 16, Checksum + 1));
    }

    [Fact]
    public async Task Golden_file_is_written_and_searched()
    {
        Built built = await BuildAsync(Data.Flat(MetricType.L2, 2, [3, 4, 3, 0]));
        byte[] golden = File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "Golden", "cold-index-1.bin"));
        Assert.Equal(golden, built.File);
        Assert.Equal([1], built.Search([3, 1], 1, 1));
    }

    /// <summary>Vectors of intrinsic dimension 8.</summary>
    private static float[] Embeddings(int seed, int rows, float offset = 0)
    {
        float[][] map = [.. Data.Uniform(9, Dimension, 8).Chunk(8)];
        return [.. Data.Uniform(seed, rows, 8).Chunk(8).SelectMany(row => map.Select(axis => offset + InnerProduct.Compute(row, axis)))];
    }

    private static async Task<Built> BuildAsync(VectorSource source, int workers = 1)
    {
        var (file, headBytes) = await ColdIndexBuilder.BuildAsync(source, Checksum, new Threads(), workers, default);
        return new Built(source, file.ToArray(), headBytes);
    }

    private sealed record Built(VectorSource Source, byte[] File, int HeadBytes)
    {
        public ColdIndex Open() => ColdIndex.Open(File.AsMemory(..HeadBytes), Source.Space, Source.Count, Checksum);

        public ReadOnlyMemory<byte>[] Read(ColdProbe probe) => [.. probe.Ranges.Select(r => File.AsMemory((int)r.Offset, r.Bytes))];

        public long[] Search(float[] query, int k, double effort)
        {
            var (probe, candidates) = (Open().Probe(query, k, effort), new ColdCandidates(k, effort));
            probe.Scan(Read(probe), null, 0, [candidates]);
            return candidates.Select();
        }
    }
}
