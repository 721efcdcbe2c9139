using System.Collections.Concurrent;
using System.Numerics.Tensors;
using MiniMilvus.Core.Schema;
using static MiniMilvus.QueryNode.Tests.Cold.ColdIndexSearchTests;

namespace MiniMilvus.QueryNode.Tests.Cold;

/// <summary>Cold searches of many small segments, each with one synthetic topic unless the rows are shuffled.</summary>
[Trait("Speed", "Slow")]
public sealed class ManySegmentsTests
{
    private const int Segments = 40, Rows = 200, ClusterRows = 8, K = 5;
    private static readonly float[][] s_vectors = Generate();
    private static readonly float[][] s_queries = [.. s_vectors.Where((_, row) => row % 801 == 0)];

    [Theory]
    [InlineData(false, Segments * 2 / 3)]
    [InlineData(true, Segments)]
    public async Task Segment_costs_its_head_and_at_most_one_range_unless_it_has_a_candidate(bool isShuffled, int rangesMax)
    {
        float[][] vectors = [.. s_vectors];
        new Random(1).Shuffle(vectors.AsSpan(0, isShuffled ? vectors.Length : 0));
        await using var world = await FilledAsync(MetricType.L2, vectors, Segments);
        await using var lazy = await LazyNode.StartAsync(world, LazyNode.AlwaysCold);
        world.Delete(60, [-1, Segments * Rows]); // Outside every key range.
        var hits = 0;
        foreach (var query in s_queries)
        {
            lazy.Bucket.Reads.Clear();
            hits += (await KeysAsync(world, lazy, 60, query)).Intersect(Ranked(vectors, query).Take(K)).Count();
            Assert.InRange(Reads(lazy, ".cold") - Segments, 1, rangesMax);
            Assert.InRange(Reads(lazy, ".json"), 1, Segments / 3);
            Assert.InRange(lazy.Bucket.Reads.Count, 1, Segments + rangesMax + (10 * K));
            Assert.InRange(lazy.Bucket.Reads.Sum(r => r.Bytes), 1, vectors.Length * query.Length * sizeof(float) / 10);
        }

        Assert.InRange(hits, 0.98 * K * s_queries.Length, K * s_queries.Length);
    }

    [Fact]
    public async Task Deletes_are_loaded_only_for_segments_with_a_chosen_list()
    {
        await using var world = await FilledAsync(MetricType.L2, s_vectors, Segments);
        await using var lazy = await LazyNode.StartAsync(world, LazyNode.AlwaysCold);
        long[] firstKeys = [.. Enumerable.Range(0, Segments).Select(segment => (long)segment * Rows)];
        world.Delete(60, firstKeys);
        Assert.Equal(Ranked(s_vectors, s_vectors[0]).Except(firstKeys).Take(K), await KeysAsync(world, lazy, 60, s_vectors[0]));
        Assert.Equal(Reads(lazy, ".cold") - Segments, Reads(lazy, ".json"));
        Assert.InRange(Reads(lazy, ".json"), 1, Segments * 2 / 3);
    }

    [Fact]
    public async Task Distant_segments_are_probed_for_a_query_whose_nearest_lists_are_deleted()
    {
        await using var world = await FilledAsync(MetricType.L2, s_vectors, Segments);
        await using var lazy = await LazyNode.StartAsync(world, LazyNode.AlwaysCold);
        var ranked = Ranked(s_vectors, s_vectors[0]);
        world.Delete(60, ranked[..^K]);
        Assert.Equal(ranked[^K..], await KeysAsync(world, lazy, 60, s_vectors[0]));
        Assert.All(lazy.Bucket.Reads, read => Assert.InRange(read.Bytes, 1, Rows * s_vectors[0].Length * sizeof(float) / 2));
    }

    [Theory]
    [InlineData(4_000)] // Less than one head.
    [InlineData(40_000)]
    public async Task Concurrent_batches_finish_within_a_quota_for_few_heads(int quota)
    {
        await using var world = await FilledAsync(MetricType.L2, s_vectors, Segments);
        await using var lazy = await LazyNode.StartAsync(world, LazyNode.AlwaysCold with { SealedBytesMax = 16 * quota });
        world.Delete(60, [0]);
        var reserved = new ConcurrentQueue<(string Key, long Bytes)>();
        lazy.Bucket.BeforeRead = async key =>
        {
            await Task.Yield();
            reserved.Enqueue((key, lazy.Node.SealedBytes));
        };
        await KeysAsync(world, lazy, 60, s_vectors[0]);
        // All heads together take 190,000 bytes.
        Assert.InRange(reserved.Where(r => Path.GetExtension(r.Key) == ".cold").Max(r => r.Bytes), 1, 100_000);
        await Task.WhenAll(s_queries.Chunk(2).Select(async batch => Assert.Equal(
            batch.SelectMany(query => Ranked(s_vectors, query).Except([0L]).Take(K)), await KeysAsync(world, lazy, 60, batch))));
    }

    private static int Reads(LazyNode lazy, string extension) => lazy.Bucket.Reads.Count(r => Path.GetExtension(r.Key) == extension);

    private static async Task<IReadOnlyList<long>> KeysAsync(World world, LazyNode lazy, ulong at, params float[][] queries) => World.Keys(
        (await world.SearchAsync(at, [.. queries.SelectMany(q => q)], K, "",
            r => r with { VectorField = Wide, QueryCount = queries.Length, OutputFields = [] }, lazy.Node)).Keys);

    private static long[] Ranked(float[][] vectors, float[] query) =>
        [.. vectors.Index().OrderBy(row => TensorPrimitives.Distance(row.Item, query)).Select(row => (long)row.Index)];

    private static float[][] Generate()
    {
        var random = new Random(1);
        return [.. Around(new float[Dim], 1, Segments)
            .SelectMany(topic => Around(topic, 0.5f, Rows / ClusterRows)).SelectMany(cluster => Around(cluster, 0.1f, ClusterRows))];

        IEnumerable<float[]> Around(float[] center, float width, int count) =>
            Enumerable.Range(0, count).Select(_ => Array.ConvertAll(center, x => x + (width * (random.NextSingle() - 0.5f))));
    }
}
