using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.QueryNode.Tests;

public sealed class ByteVectorTests
{
    private static readonly FieldId s_sparse = new(104);

    [Fact]
    public async Task Rows_come_in_the_order_of_their_inner_products_and_each_key_once()
    {
        await using var world = await World.ReadyAsync();
        var field = new FieldSchema { Id = s_sparse, Name = "s", Type = DataType.SparseFloatVector };
        await world.PutAsync(world.Record with { Schema = World.Schema with { Fields = World.Schema.Fields.Add(field) } });
        Insert(world, 10, (1, Sparse((1, 1), (7, 2))), (2, Sparse((7, 1))), (3, Sparse((2, 5))), (4, Sparse()), (5, Sparse((7, 9))));
        Insert(world, 11, (2, Sparse((7, 4))));
        world.Delete(12, [5]);
        world.Tick(13);

        var found = await SearchAsync(world, 10, r => r);
        Assert.Equal([2, 1], World.Keys(found.Keys)); // 3 and 4 have nothing in common with the query.
        Assert.Equal([12f, 6f], found.Scores.ToArray());
        Assert.Equal([2], World.Keys((await SearchAsync(world, 1, r => r)).Keys));
        Assert.Equal([1], World.Keys((await SearchAsync(world, 10, r => r with { Where = World.Where("id != 2") })).Keys));
        Assert.Equal([2, 1], World.Keys((await SearchAsync(world, 10,
            r => r with { Options = new() { Radius = 2, RangeFilter = 12 } })).Keys));
        Assert.Equal([2], World.Keys((await SearchAsync(world, 10, r => r with { Options = new() { Radius = 6 } })).Keys));
    }

    [Fact]
    public async Task Texts_are_ranked_by_rare_tokens_and_length_over_all_segments()
    {
        await using var world = await World.ReadyAsync();
        var function = new TextFunction("f", "", "t");
        var field = new FieldSchema { Id = s_sparse, Name = "s", Type = DataType.SparseFloatVector, Function = function };
        var index = new IndexRecord { Id = 10, Name = "s", Field = s_sparse, IndexType = "AUTOINDEX", Metric = MetricType.BM25 };
        await world.PutAsync(world.Record with
        {
            Schema = World.Schema with { Fields = World.Schema.Fields.Add(field) },
            Indexes = world.Record.Indexes.Add(index with { Params = index.Params.Add("bm25_k1", "2").Add("bm25_b", "0.5") }),
        });
        // Token 1 is in each text, 7 in two of four; 8 tokens, 2 a text.
        Insert(world, 10, (1, Sparse((1, 1), (7, 2))), (2, Sparse((1, 1), (7, 1))));
        Insert(world, 11, (3, Sparse((1, 1))), (4, Sparse((1, 2))), (5, Sparse((7, 100))));
        world.Delete(12, [5]); // Counts no more, purged or not.
        world.Tick(13);

        var found = await SearchAsync(world, 10, r => r with { Metric = MetricType.BM25, ByteQueries = [Sparse((7, 1), (9, 1))] });
        Assert.Equal([1, 2], World.Keys(found.Keys));
        var rarity = Math.Log(1 + ((4 - 2 + 0.5) / (2 + 0.5)));
        double Expected(double count, double length) => rarity * count * 3 / (count + (2 * (0.5 + (0.5 * length / 2))));
        Assert.Equal([(float)Expected(2, 3), (float)Expected(1, 2)], found.Scores.ToArray());
        found = await SearchAsync(
            world, 10, r => r with { Metric = MetricType.BM25, ByteQueries = [Sparse((7, 1))], Where = World.Where("id == 2") });
        Assert.Equal([(float)Expected(1, 2)], found.Scores.ToArray());
        found = await SearchAsync(world, 10, r => r with { Metric = MetricType.BM25, ByteQueries = [Sparse((1, 1))] });
        Assert.Equal(4, World.Keys(found.Keys)[0]);
    }

    [Fact]
    public async Task Binary_vectors_are_nearest_by_the_bits_that_differ()
    {
        await using var world = await World.ReadyAsync();
        var field = new FieldSchema { Id = s_sparse, Name = "b", Type = DataType.BinaryVector, Dim = 16 };
        await world.PutAsync(world.Record with { Schema = World.Schema with { Fields = World.Schema.Fields.Add(field) } });
        ReadOnlyMemory<byte>[] vectors = [new byte[] { 0b1, 0b1 }, new byte[] { 0b11, 0b111 }, new byte[] { 0, 0 }];
        var columns = World.Rows([1, 2, 3]).Columns.Add(new BinaryVectorColumn(s_sparse, vectors));
        var body = new InsertBody(World.Collection, World.Partition, new SegmentId(1), 1, new RowBatch(World.Id, columns));
        world.Log.Append(world.Channels[0], world.Base + 10, body);
        world.Tick(13);

        ReadOnlyMemory<byte> query = new byte[] { 0b11, 0b1 };
        var near = await SearchAsync(world, 10, r => r with { Metric = MetricType.Hamming, ByteQueries = [query] });
        Assert.Equal([1, 2, 3], World.Keys(near.Keys));
        Assert.Equal([1f, 2f, 3f], near.Scores.ToArray());
        near = await SearchAsync(world, 2,
            r => r with { Metric = MetricType.Jaccard, ByteQueries = [query], Options = new() { Radius = 1 } });
        Assert.Equal([1, 2], World.Keys(near.Keys));
        Assert.Equal([1 - (2f / 3), 1 - (3f / 5)], near.Scores.ToArray());
        near = await SearchAsync(world, 3, r => r with { Metric = MetricType.Jaccard, ByteQueries = [new byte[2]] });
        Assert.Equal([1f, 1f, 1f], near.Scores.ToArray()); // Vectors without a bit are not alike either, as in Milvus.
    }

    [Fact]
    public async Task A_long_scan_gives_way_to_others_after_every_so_many_rows()
    {
        await using var world = await World.ReadyAsync(options: new QueryNodeOptions { SliceFloats = 64 });
        var field = new FieldSchema { Id = s_sparse, Name = "s", Type = DataType.SparseFloatVector };
        await world.PutAsync(world.Record with { Schema = World.Schema with { Fields = World.Schema.Fields.Add(field) } });
        for (var i = 0; i < 10; i++)
        {
            Insert(world, 10 + (ulong)i, (1, Sparse((7, i % 4))), (2 + i, Sparse((9, i))));
        }

        world.Tick(20);
        var before = world.Pool.Jobs;
        var found = await world.SearchAsync(20, [], 2, change: r => r with
        {
            VectorField = s_sparse, Metric = MetricType.IP, QueryCount = 2, ByteQueries = [Sparse((7, 1)), Sparse((9, 1))],
        });
        Assert.True(world.Pool.Jobs - before > 20, $"{world.Pool.Jobs - before} jobs for 2 × 10 inserts");
        Assert.Equal([1, 2], found.Counts.ToArray());
        Assert.Equal([1, 11, 10], World.Keys(found.Keys));
        Assert.Equal([3f, 9f, 8f], found.Scores.ToArray());
    }

    [Fact]
    public async Task Pages_of_an_iterator_have_each_key_once()
    {
        await using var world = await World.ReadyAsync();
        var field = new FieldSchema { Id = s_sparse, Name = "s", Type = DataType.SparseFloatVector };
        await world.PutAsync(world.Record with { Schema = World.Schema with { Fields = World.Schema.Fields.Add(field) } });
        Insert(world, 10, (1, Sparse((7, 2))), (2, Sparse((7, 3))), (3, Sparse((7, 3))), (4, Sparse((8, 1))));
        Insert(world, 11, (2, Sparse((7, 1))), (5, Sparse((7, 1))));
        world.Tick(13);

        var found = new List<long>();
        SearchPlace? after = null;
        for (var page = 0; page < 5; page++)
        {
            var result = await SearchAsync(world, 1, r => r with { Options = new() { IsPage = true, After = after } });
            found.AddRange(World.Keys(result.Keys));
            after = result.Scores.IsEmpty ? after : new SearchPlace(result.Scores[0], new PrimaryKey(found[^1]));
        }

        Assert.Equal([2, 3, 1, 5], found);
    }

    private static Task<SearchResult> SearchAsync(World world, int k, Func<SearchRequest, SearchRequest> change) =>
        world.SearchAsync(13, [], k, change: r => change(r with
        {
            VectorField = s_sparse, Metric = MetricType.IP, QueryCount = 1, ByteQueries = [Sparse((7, 3), (9, 1))],
        }));

    private static void Insert(World world, ulong tick, params (long Key, ReadOnlyMemory<byte> Vector)[] rows)
    {
        var columns = World.Rows([.. rows.Select(r => r.Key)]).Columns.Add(
            new SparseVectorColumn(s_sparse, rows.Select(r => r.Vector).ToArray()));
        var body = new InsertBody(World.Collection, World.Partition, new SegmentId(1), 1, new RowBatch(World.Id, columns));
        world.Log.Append(world.Channels[0], world.Base + tick, body);
    }

    private static ReadOnlyMemory<byte> Sparse(params (uint Index, float Value)[] elements) => elements
        .SelectMany(e => BitConverter.GetBytes(e.Index).Concat(BitConverter.GetBytes(e.Value))).ToArray();
}
