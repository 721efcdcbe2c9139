using System.Runtime.InteropServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.QueryNode.Search;

namespace MiniMilvus.QueryNode.Tests;

public sealed class VectorListTests
{
    private static readonly FieldId s_lists = new(104);

    [Fact]
    public async Task Rows_come_in_the_order_of_the_sums_of_their_nearest_vectors_and_empty_lists_never()
    {
        await using var world = await ReadyAsync();
        Insert(world, 10, (1, [1, 0, 0, 1]), (2, [1, 0]), (3, []), (4, [-1, 0, -1, -1]), (5, [9, 9]));
        Insert(world, 11, (2, [3, 0]));
        world.Delete(12, [5]);
        world.Tick(13);

        var found = await SearchAsync(world, MetricType.MaxSimIP, [1, 0, 0, 1]);
        Assert.Equal([2, 1, 4], World.Keys(found.Keys));
        Assert.Equal([3f, 2f, -1f], found.Scores.ToArray());
        Assert.Empty(found.Elements);
        found = await SearchAsync(world, MetricType.MaxSimL2, [1, 0, 0, 1]);
        Assert.Equal([1, 2, 4], World.Keys(found.Keys));
        Assert.Equal([0f, 0 + 2, 4 + 2], found.Scores.ToArray()); // 2 by its nearer row.
        found = await SearchAsync(world, MetricType.MaxSimIP, [1, 0, 0, 1], r => r with { Where = World.Where("id == 1") });
        Assert.Equal([1], World.Keys(found.Keys));
        found = await SearchAsync(world, MetricType.MaxSimIP, [1, 0, 0, 1],
            r => r with { Options = new() { Radius = 0, RangeFilter = 2 } });
        Assert.Equal([1, 2], World.Keys(found.Keys)); // 2 by its older row.
    }

    [Fact]
    public async Task Each_vector_of_a_list_is_a_hit_of_its_own_in_a_search_by_element()
    {
        await using var world = await ReadyAsync();
        Insert(world, 10, (1, [1, 0, 5, 0]), (2, [3, 0, 1, 0]), (3, []));
        world.Tick(13);

        var found = await SearchAsync(world, MetricType.IP, [1, 0], r => r with { TopK = 3, Options = new() { IsByElement = true } });
        Assert.Equal([1, 2, 1], World.Keys(found.Keys));
        Assert.Equal([1, 0, 0], found.Elements.ToArray());
        Assert.Equal([5f, 3f, 1f], found.Scores.ToArray());
    }

    [Fact]
    public async Task A_long_scan_of_lists_gives_way_to_others()
    {
        await using var world = await ReadyAsync(new QueryNodeOptions { SliceFloats = 6400 });
        // Only the later rows are long.
        Insert(world, 10, [.. Enumerable.Range(-20, 71).Select(i => ((long)i, Enumerable.Repeat((float)i, i <= 0 ? 0 : 6400).ToArray()))]);
        world.Tick(13);
        var before = world.Pool.Jobs;
        var found = await SearchAsync(world, MetricType.MaxSimIP, [1, 0]);
        Assert.Equal([50, 49], World.Keys(found.Keys).Take(2));
        Assert.True(world.Pool.Jobs - before > 20, $"{world.Pool.Jobs - before} jobs for 50 lists");
    }

    [Fact]
    public async Task Range_up_to_the_largest_cosine_has_the_rows_that_are_equal_to_the_query()
    {
        await using var world = await ReadyAsync();
        Insert(world, 10, [.. Enumerable.Range(1, 40).Select(i => ((long)i, new[] { i, 0.1f, 0.3f, i }))]);
        world.Tick(13);
        for (var i = 1; i <= 40; i++)
        {
            var found = await SearchAsync(
                world, MetricType.MaxSimCosine, [i, 0.1f, 0.3f, i],
                    r => r with { Where = World.Where($"id == {i}"), Options = new() { Radius = 0, RangeFilter = 2 } });
            Assert.Equal([i], World.Keys(found.Keys));
        }
    }

    [Fact]
    public void Parts_that_find_nothing_do_not_sort_the_hits_of_others()
    {
        const int count = 1000;
        var request = new SearchRequest
        {
            Collection = World.Collection, Channels = [], VectorField = default, Metric = MetricType.IP, TopK = count, Queries = default,
            QueryCount = 1, Point = ReadPoint.AtLeast(default),
        };
        var (best, first) = (new TopHits(request, ceiling: default), new TopHits(request, ceiling: default));
        for (var i = 0; i < count; i++)
        {
            first.Offer(new Hit(new FoundRow(default, i, new PrimaryKey(i), default), i));
        }

        best.Merge(first);
        Assert.Equal(0, best.Threshold);
        var before = GC.GetAllocatedBytesForCurrentThread();
        for (var part = 0; part < count; part++)
        {
            best.Merge(new TopHits(request, ceiling: default, best.Threshold));
        }

        // To sort them takes a set of their keys.
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 1 << 20);
    }

    private static async Task<World> ReadyAsync(QueryNodeOptions? options = null)
    {
        var world = await World.ReadyAsync(options: options ?? new QueryNodeOptions());
        var field = new FieldSchema
        {
            Id = s_lists,
            Name = "s[v]",
            Type = DataType.BinaryVector,
            DeclaredType = DataType.ArrayOfVector,
            ElementType = DataType.FloatVector,
            Dim = 2,
        };
        await world.PutAsync(world.Record with { Schema = World.Schema with { Fields = World.Schema.Fields.Add(field) } });
        return world;
    }

    private static Task<SearchResult> SearchAsync(
        World world, MetricType metric, float[] query, Func<SearchRequest, SearchRequest>? change = null) =>
        world.SearchAsync(13, [], 10, change: r => (change ?? (same => same))(r with
        {
            VectorField = s_lists,
            Metric = metric,
            QueryCount = 1,
            ByteQueries = [Bytes(query)],
        }));

    private static void Insert(World world, ulong tick, params (long Key, float[] Vectors)[] rows)
    {
        var columns = World.Rows([.. rows.Select(r => r.Key)]).Columns.Add(
            new BinaryVectorColumn(s_lists, rows.Select(r => Bytes(r.Vectors)).ToArray()));
        var body = new InsertBody(World.Collection, World.Partition, new SegmentId(1), 1, new RowBatch(World.Id, columns));
        world.Log.Append(world.Channels[0], world.Base + tick, body);
    }

    private static ReadOnlyMemory<byte> Bytes(float[] vectors) => MemoryMarshal.AsBytes<float>(vectors).ToArray();
}
