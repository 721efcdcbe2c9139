using MiniMilvus.Core;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>Segments of several blocks and chunks. The differential tests cover sealed and cold segments, with fewer rows.</summary>
public sealed class BinaryScanTests
{
    private const int Rows = 5000, BatchRows = 250;

    private static readonly FieldId s_bits = new(104);

    [Theory]
    [InlineData(MetricType.Hamming, 1, 0)]
    [InlineData(MetricType.Hamming, 16, 0)]
    [InlineData(MetricType.Hamming, 16, 60)]
    [InlineData(MetricType.Jaccard, 3, 10)]
    [InlineData(MetricType.Jaccard, 100, 95)]
    [Trait("Speed", "Slow")]
    public async Task Hits_are_those_of_scoring_each_row(MetricType metric, int bytes, int percentNull)
    {
        var random = new Random(1);
        var query = RandomBits(random, bytes);

        // Nulls become rarer, so a chunk that was sized for the earlier rows fills up.
        var vectors = Enumerable.Range(0, Rows)
            .Select(row => random.Next(100) < percentNull * (Rows - row) / Rows ? default : RandomBits(random, bytes)).ToArray();
        await using var world = await LoadAsync(vectors, bytes);
        var ranked = Enumerable.Range(0, Rows).Where(row => !vectors[row].IsEmpty)
            .Select(row => (Key: (long)row, Score: Distance(metric, query.Span, vectors[row].Span)))
            .OrderBy(hit => hit.Score).ToList();
        var (inner, outer) = (ranked[20].Score, ranked[1000].Score);

        foreach (var (divisor, k) in new[] { (1, 10), (1, 200), (1, Rows), (3, 10), (3, Rows), (97, 10) })
        {
            var matching = ranked.Where(hit => hit.Key % divisor == 0);
            await CheckAsync(matching, radius: null, rangeFilter: null);
            await CheckAsync(matching.Where(hit => hit.Score >= inner && hit.Score < outer), outer, inner);

            async Task CheckAsync(IEnumerable<(long Key, float Score)> expected, float? radius, float? rangeFilter)
            {
                var found = await world.SearchAsync(100, [], k, change: request => request with
                {
                    VectorField = s_bits,
                    Metric = metric,
                    QueryCount = 1,
                    ByteQueries = [query],
                    Where = World.Where(divisor == 1 ? "" : $"id % {divisor} == 0"),
                    Options = new() { Radius = radius, RangeFilter = rangeFilter },
                });
                Assert.Equal(expected.Take(k), World.Keys(found.Keys).Zip(found.Scores));
            }
        }
    }

    private static async Task<World> LoadAsync(ReadOnlyMemory<byte>[] vectors, int bytes)
    {
        var world = await World.ReadyAsync();
        var field = new FieldSchema { Id = s_bits, Name = "bits", Type = DataType.BinaryVector, Dim = 8 * bytes, IsNullable = true };
        await world.PutAsync(world.Record with { Schema = World.Schema with { Fields = World.Schema.Fields.Add(field) } });
        for (var first = 0; first < Rows; first += BatchRows)
        {
            var batch = vectors[first..(first + BatchRows)];
            var columns = World.Rows([.. Enumerable.Range(first, BatchRows).Select(row => (long)row)]).Columns
                .Add(new BinaryVectorColumn(s_bits, batch, Array.ConvertAll(batch, vector => !vector.IsEmpty)));
            var body = new InsertBody(World.Collection, World.Partition, new SegmentId(1), 1, new RowBatch(World.Id, columns));
            world.Log.Append(world.Channels[0], world.Base + 10 + (ulong)(first / BatchRows), body);
        }

        world.Tick(100);
        return world;
    }

    private static float Distance(MetricType metric, ReadOnlySpan<byte> a, ReadOnlySpan<byte> b) =>
        metric == MetricType.Hamming ? BinaryVector.Hamming(a, b) : BinaryVector.Jaccard(a, b);

    private static ReadOnlyMemory<byte> RandomBits(Random random, int length)
    {
        var bits = new byte[length];
        random.NextBytes(bits);
        return bits;
    }
}
