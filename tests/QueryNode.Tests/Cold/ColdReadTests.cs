using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.QueryNode.Tests.Cold;

/// <summary>Reads of cold segments return exactly what an eager node returns.</summary>
public sealed class ColdReadTests
{
    private static readonly FieldId s_sparse = new(104);
    private static readonly ImmutableArray<FieldId> s_output = [World.Meta, World.Id, World.Age, World.Vector, s_sparse, FieldId.Timestamp];
    private static readonly string[] s_filters = ["", "age < 40", "color == \"red\" and age is not null", "id in [3, 7, 120, 399, 9999]"];

    public enum Held { Nothing, SomeSegments, SomeFields }

    [Theory]
    [InlineData(Held.Nothing)]
    [InlineData(Held.SomeSegments)]
    [InlineData(Held.SomeFields)]
    [Trait("Speed", "Slow")]
    public async Task Every_kind_of_read_equals_that_of_an_eager_node(Held held)
    {
        await using var world = await FilledAsync();
        await world.PutAsync(world.Record with { SkippedFields = held == Held.SomeFields ? [World.Meta, s_sparse] : null });
        await using var lazy = await LazyNode.StartAsync(world, held switch
        {
            Held.Nothing => LazyNode.AlwaysCold with { SealedBytesMax = 20_000 },
            Held.SomeSegments => new QueryNodeOptions { SealedBytesMax = 50_000 },
            _ => new QueryNodeOptions(),
        });
        Assert.Empty(lazy.Bucket.Reads);
        await world.KeysAsync(50, node: lazy.Node);
        await lazy.Journal.WaitAsync(LazyNode.Promoted, held switch { Held.Nothing => 0, Held.SomeSegments => 1, _ => 6 });

        Func<SearchRequest, SearchRequest>[] searches =
        [
            r => r, r => r with { Metric = MetricType.Cosine }, r => r with { Options = new() { Radius = 4, RangeFilter = 2 } },
            r => r with { Partitions = [World.Other] }, r => Sparse(r, MetricType.IP), r => Sparse(r, MetricType.BM25),
        ];
        Func<RetrieveRequest, RetrieveRequest>[] queries =
            [r => r, r => r with { CountOnly = true }, r => r with { Offset = 2, Limit = 9 }, r => r with { Partitions = [World.Other] }];
        foreach (var (at, filter) in new ulong[] { 16, 30, 50 }.SelectMany(_ => s_filters, (at, filter) => (at, filter)))
        {
            foreach (var change in searches)
            {
                Task<SearchResult> AskAsync(QueryNodeRole node) => world.SearchAsync(at, [.. World.VectorOf(7), .. World.VectorOf(120, 2)],
                    25, filter, r => change(r.Exact() with { OutputFields = s_output }), node);
                AssertSame(await AskAsync(world.Node), await AskAsync(lazy.Node));
            }

            foreach (var change in queries)
            {
                Task<RetrieveResult> AskAsync(QueryNodeRole node) =>
                    world.RetrieveAsync(at, filter, r => change(r.Exact() with { OutputFields = s_output }), node);
                var (expected, found) = (await AskAsync(world.Node), await AskAsync(lazy.Node));
                Assert.Equal(expected.Count, found.Count);
                AssertSame(expected.Columns, found.Columns);
            }
        }

        Assert.Equal(held == Held.SomeFields, lazy.Resident.Length == 6);
    }

    [Theory]
    [InlineData(MetricType.L2, "")]
    [InlineData(MetricType.BM25, "age > 5 and age < 90")]
    public async Task Iterator_returns_a_key_of_several_cold_segments_once(MetricType metric, string filter)
    {
        await using var world = await FilledAsync();
        await using var lazy = await LazyNode.StartAsync(world, LazyNode.AlwaysCold);
        var (after, pages, seen) = ((SearchPlace?)null, 0, new HashSet<RowId>());
        ImmutableArray<FieldId> partition = [RowId.PartitionField];
        do
        {
            var options = new SearchOptions { IsPage = true, After = after, User = $"{pages}" }; // A new user finds no cached hits.
            Task<SearchResult> AskAsync(QueryNodeRole node) => world.SearchAsync(50, World.VectorOf(1), 20, filter,
                r => (metric == MetricType.L2 ? r : Sparse(r, metric)) with { Options = options, OutputFields = partition }, node);
            var page = await AskAsync(world.Node);
            AssertSame(page, await AskAsync(lazy.Node));
            Assert.All(Enumerable.Range(0, page.Scores.Length), i => Assert.True(seen.Add(page.IdAt(i)), "repeated key"));
            var last = page.Scores.Length - 1;
            after = last < 0 ? null : new SearchPlace(page.Scores[last], page.IdAt(last).Key, page.IdAt(last).Partition);
            pages++;
        }
        while (after is not null);
        Assert.InRange(pages, 4, 30);
    }

    [Fact]
    public async Task Count_and_key_lookup_skip_segments_by_their_records()
    {
        await using var world = await World.StartAsync(run: false);
        world.Insert(10, [1, 2, 3]);
        var record = await world.WriteFilesAsync(1) with { Keys = new KeyRange(1, 3) };
        await world.PutAsync(CatalogKeys.Segment(World.Collection, record.Id), CatalogCodec.Encode(record));
        world.Tick(50);
        await using var lazy = await LazyNode.StartAsync(world);

        Assert.Equal(3, (await world.RetrieveAsync(50, "", r => r with { CountOnly = true }, lazy.Node)).Count);
        Assert.Empty(await world.KeysAsync(50, "id in [0, 4]", node: lazy.Node));
        Assert.Empty(lazy.Bucket.Reads);
        Assert.Equal([3], await world.KeysAsync(50, "id in [3, 4]", node: lazy.Node));
    }

    [Fact]
    public async Task Failure_of_any_one_request_fails_the_search_with_a_retriable_error()
    {
        await using var world = await FilledAsync();
        await using var lazy = await LazyNode.StartAsync(world, LazyNode.AlwaysCold);
        var expected = await world.SearchAsync(50, World.VectorOf(7), node: lazy.Node);
        foreach (var lost in lazy.Bucket.Reads.Select(r => r.Key).Distinct().ToList())
        {
            lazy.Bucket.BeforeRead = key => key == lost ? throw MiniMilvusException.Unavailable("no bucket") : Task.CompletedTask;
            var e = await Assert.ThrowsAsync<MiniMilvusException>(() => world.SearchAsync(50, World.VectorOf(7), node: lazy.Node));
            Assert.Equal((true, 0), (e.IsRetriable, lazy.Node.SealedBytes));
        }

        lazy.Bucket.BeforeRead = _ => Task.CompletedTask;
        AssertSame(expected, await world.SearchAsync(50, World.VectorOf(7), node: lazy.Node));
    }

    [Fact]
    public async Task Small_read_does_not_wait_for_all_segments_of_a_scan()
    {
        var quota = BareShard.PartsOf(new QueryNodeOptions { SealedBytesMax = 80 }).Cold;
        var scan = quota.NewQueue();
        var segments = Enumerable.Range(0, 5).Select(_ => quota.ReserveAsync(10, scan, default)).ToList();
        var lookup = quota.ReserveAsync(1, quota.NewQueue(), default);
        (await segments[0]).Dispose();
        (await segments[1]).Dispose();
        Assert.Same(lookup, await Task.WhenAny(lookup, segments[2]));
    }

    [Fact]
    public async Task Segment_larger_than_the_memory_limit_is_an_error()
    {
        await using var world = await FilledAsync();
        await using var lazy = await LazyNode.StartAsync(world, new QueryNodeOptions { SealedBytesMax = 1000 });
        var e = await Assert.ThrowsAsync<MiniMilvusException>(() => world.SearchAsync(50, World.VectorOf(7), node: lazy.Node));
        Assert.Equal(ErrorReason.CapacityExceeded, e.Reason);
    }

    internal static void AssertSame(SearchResult expected, SearchResult found)
    {
        Assert.Equal(expected.Counts.ToArray(), found.Counts.ToArray());
        Assert.Equal(World.Keys(expected.Keys), World.Keys(found.Keys));
        Assert.Equal(expected.Scores.ToArray(), found.Scores.ToArray());
        AssertSame(expected.Columns, found.Columns);
    }

    private static void AssertSame(ImmutableArray<Column> expected, ImmutableArray<Column> found)
    {
        Assert.Equal(expected.Select(c => (c.Field, c.Count)), found.Select(c => (c.Field, c.Count)));
        Assert.Equal(expected.Select(c => c.Valid), found.Select(c => c.Valid));
        Assert.All(expected.Zip(found), c => Assert.True(c.First.HasSameValues(0, c.Second, 0, c.First.Count)));
    }

    /// <summary>Six flushed segments with overlapping keys and a growing one. Deletes are in a file and in the log.</summary>
    private static async Task<World> FilledAsync()
    {
        var world = await World.StartAsync(run: false);
        var sparse = new FieldSchema { Id = s_sparse, Name = "s", Type = DataType.SparseFloatVector, IsNullable = true };
        await world.PutAsync(world.Record with { Schema = World.Schema with { Fields = World.Schema.Fields.Add(sparse) } });
        for (var segment = 1; segment <= 6; segment++)
        {
            var partition = segment % 2 == 0 ? World.Other : World.Partition;
            world.Insert((ulong)(10 + (2 * segment)), RowsOf(segment, 60 * (segment - 1)), segment: segment, partition: partition);
            world.Insert((ulong)(11 + (2 * segment)), RowsOf(segment, (60 * segment) - 10), segment: segment, partition: partition);
            await world.FlushAsync(segment, partition: partition);
        }

        await world.DeleteFileAsync(1, [.. Enumerable.Range(0, 50).Select(i => (7L * i, 30UL))], world.Log.End);
        await world.CheckpointAsync(world.Log.End, 30);
        world.Delete(40, [3, 120, 121, 200]);
        world.Delete(41, [61, 62, 63], partition: World.Other);
        world.Insert(42, RowsOf(7, 100), segment: 7);
        world.Tick(50);
        world.Run();
        await world.Journal.WaitAsync(6001);
        return world;
    }

    /// <summary>The first segment is older than the sparse field.</summary>
    private static RowBatch RowsOf(int segment, int firstKey)
    {
        long[] keys = [.. Enumerable.Range(firstKey, 50).Select(k => (long)k)];
        var texts = keys.Select(k => Terms(((uint)(k % (segment + 1)), 1 + (k % 3)), ((uint)(10 + (k % 7)), segment))).ToArray();
        var rows = World.Rows(keys, segment);
        return segment == 1 ? rows : new RowBatch(World.Id, rows.Columns.Add(new SparseVectorColumn(s_sparse, texts)));
    }

    private static SearchRequest Sparse(SearchRequest request, MetricType metric) =>
        request with { VectorField = s_sparse, Metric = metric, Queries = default, QueryCount = 1, ByteQueries = [Terms((1, 1), (12, 2))] };

    private static ReadOnlyMemory<byte> Terms(params (uint Index, float Value)[] terms) =>
        terms.SelectMany(t => BitConverter.GetBytes(t.Index).Concat(BitConverter.GetBytes(t.Value))).ToArray();
}
