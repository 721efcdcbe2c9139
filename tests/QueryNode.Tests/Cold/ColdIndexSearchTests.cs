using System.Buffers;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index;
using MiniMilvus.Index.Cold;
using MiniMilvus.Index.Vectors;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.QueryNode.Tests.Cold;

/// <summary>Two segments of clustered synthetic vectors. The reference is a node that scans them.</summary>
public sealed class ColdIndexSearchTests
{
    internal const int Dim = 256;
    private const int Rows = 4000, Clusters = 400;
    private static readonly float[][] s_vectors = [.. Enumerable.Range(0, 2 * Rows).Select(VectorOf)];

    internal static FieldId Wide => new(105);

    [Theory]
    [InlineData(MetricType.L2)]
    [InlineData(MetricType.Cosine)]
    [Trait("Speed", "Slow")]
    public async Task Search_reads_a_small_share_and_returns_exact_scores_of_visible_rows(MetricType metric)
    {
        await using var world = await FilledAsync(metric);
        await using var lazy = await LazyNode.StartAsync(world, LazyNode.AlwaysCold);
        await using var exact = await LazyNode.StartAsync(world, LazyNode.AlwaysCold with { SearchPath = SearchPath.Scan });
        var first = await CompareAsync(50, "");
        world.Delete(60, World.Keys(first.Keys));
        await CompareAsync(60, "");
        await CompareAsync(10, "");
        await CompareAsync(60, "id > 2000");
        Assert.Equal(2, (await CompareAsync(60, "id in [77, 7078]")).Keys.Count);
        world.Delete(70, [.. Enumerable.Range(4, 2 * Rows).Select(k => (long)k)]);
        Assert.Equal(4, (await CompareAsync(70, "")).Keys.Count);

        async Task<SearchResult> CompareAsync(ulong at, string filter)
        {
            lazy.Bucket.Reads.Clear();
            var found = await SearchAsync(world, lazy, at, filter, metric);
            ColdReadTests.AssertSame(await SearchAsync(world, exact, at, filter, metric), found);
            Assert.InRange(lazy.Bucket.Reads.Sum(r => r.Bytes), 1, 2 * Rows * Dim * sizeof(float) / 4);
            return found;
        }
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Neighbors_that_share_a_key_still_give_k_hits()
    {
        await using var world = await FilledAsync(MetricType.L2, keyOf: row => row % 1000 == 0 ? row : -1);
        await using var lazy = await LazyNode.StartAsync(world, LazyNode.AlwaysCold);
        Assert.Equal(5, World.Keys((await SearchAsync(world, lazy, 50)).Keys).Distinct().Count());
    }

    [Theory]
    [InlineData("zeroed")]
    [InlineData("lost")]
    [InlineData("of another column")]
    [Trait("Speed", "Slow")]
    public async Task Damaged_cold_index_changes_no_result_and_is_rebuilt(string damage)
    {
        await using var world = await FilledAsync(MetricType.L2);
        await using var lazy = await LazyNode.StartAsync(world, LazyNode.AlwaysCold);
        var expected = await SearchAsync(world, lazy, 50);
        var index = world.Catalog.Current.SegmentsOf(World.Collection)[new SegmentId(1)].Indexes[0];
        var path = ObjectPaths.ColdIndexOf(index.Path);
        var bytes = (await world.Objects.GetAsync(path, default)).ToArray();
        bytes.AsSpan(index.ColdHeadBytes).Clear();
        if (damage == "of another column")
        {
            var source = new ContiguousVectors(new(MetricType.L2, Dim), s_vectors[..Rows].SelectMany(v => v).ToArray());
            bytes = (await ColdIndexBuilder.BuildAsync(source, columnChecksum: 0, world.Pool, 1, default)).File.ToArray();
        }

        await world.Objects.PutAsync(path, new ReadOnlySequence<byte>(bytes), PutCondition.Always, default);
        if (damage == "lost")
        {
            await world.Objects.DeleteAsync(path, default);
        }

        ColdReadTests.AssertSame(expected, await SearchAsync(world, lazy, 50));
        await lazy.Journal.WaitAsync(6011);
        Assert.Equal(index.Path, Assert.IsType<DiscardIndex>(Assert.Single(world.Coordinator.Commits)).Path);
    }

    private static Task<SearchResult> SearchAsync(
        World world, LazyNode lazy, ulong at, string filter = "", MetricType metric = MetricType.L2) => world.SearchAsync(
        at, VectorOf((2 * Rows) + 5), 5, filter,
        r => r.Exact() with { VectorField = Wide, QueryCount = 1, Metric = metric, OutputFields = [World.Meta] }, lazy.Node);

    private static float[] VectorOf(int row)
    {
        var (center, noise) = (new Random(row % Clusters * 7919), new Random(unchecked(row * 1_640_531_527)));
        return [.. Enumerable.Range(0, Dim).Select(_ => center.NextSingle() - 0.5f + (0.2f * (noise.NextSingle() - 0.5f)))];
    }

    internal static async Task<World> FilledAsync(
        MetricType metric, float[][]? vectors = null, int segments = 2, Func<int, long>? keyOf = null)
    {
        vectors ??= s_vectors;
        keyOf ??= row => row;
        var world = await World.StartAsync(run: false);
        var field = new FieldSchema { Id = Wide, Name = "w", Type = DataType.FloatVector, Dim = Dim };
        await world.PutAsync(world.Record with
        {
            Schema = World.Schema with { Fields = World.Schema.Fields.Add(field) },
            Indexes = [new IndexRecord { Id = 10, Name = "w", Field = Wide, IndexType = "HNSW", Metric = metric }],
        });
        for (var segment = 1; segment <= segments; segment++)
        {
            int[] all = [.. Enumerable.Range((segment - 1) * vectors.Length / segments, vectors.Length / segments)];
            foreach (var (batch, rows) in all.Chunk(Rows * 3 / 4).Index())
            {
                var columns = World.Rows([.. rows.Select(keyOf)]).Columns
                    .Add(new FloatVectorColumn(Wide, Dim, rows.SelectMany(r => vectors[r]).ToArray()));
                world.Insert((ulong)(10 + (40 / segments * (segment - 1)) + batch), new RowBatch(World.Id, columns), segment: segment);
            }

            var record = await world.WriteFilesAsync(segment) with { Keys = new KeyRange(all.Min(keyOf), all.Max(keyOf)) };
            var reader = await SegmentReader.OpenAsync(world.Objects, record.ManifestPath, default);
            var source = ContiguousVectors.Of(metric, await reader.ReadColumnAsync(Wide, default));
            var (file, head) = await ColdIndexBuilder.BuildAsync(source, reader.Indexed(Wide).Checksum, world.Pool, 1, default);
            var path = ObjectPaths.IndexFile(World.Collection, World.Partition, record.Id, 10, 1);
            await world.Objects.PutAsync(ObjectPaths.ColdIndexOf(path), new ReadOnlySequence<byte>(file), PutCondition.Always, default);
            record = record with { Indexes = [new(10, Wide, path, 0) { ColdHeadBytes = head, ColdBytes = file.Length }] };
            await world.PutAsync(CatalogKeys.Segment(World.Collection, record.Id), CatalogCodec.Encode(record));
        }

        world.Tick(50);
        return world;
    }
}
