using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>What searches and queries return, and what they cost.</summary>
public sealed class SearchTests
{
    [Fact]
    public async Task A_range_of_cosines_up_to_one_has_the_vector_itself()
    {
        await using var world = await World.ReadyAsync();
        long[] keys = [.. Enumerable.Range(1, 100).Select(i => (long)i)];
        world.Insert(10, keys);
        world.Tick(11);
        foreach (var key in keys)
        {
            var found = await world.SearchAsync(
                11, World.VectorOf(key), 1,
                change: r => r with { Metric = MetricType.Cosine, Options = new() { Radius = 0.5f, RangeFilter = 1 } });
            Assert.Equal([key], World.Keys(found.Keys));
        }
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Search_over_twenty_thousand_fresh_rows_computes_under_thirty_percent_of_the_distances()
    {
        await using var world = await World.ReadyAsync();
        const int rows = 20_000;
        for (var first = 0; first < rows; first += 500)
        {
            world.Insert(10 + (ulong)first, [.. Enumerable.Range(first, 500).Select(i => (long)i)]);
        }

        var at = 10UL + rows;
        world.Tick(at);
        await world.GraphsBuiltAsync(at, world.Options.GraphStepRows - 1);
        long distances = 0;
        var found = 0;
        for (var i = 0; i < 20; i++)
        {
            var query = World.VectorOf(1_000_000 + i);
            var result = await world.SearchAsync(at, query);
            distances = Math.Max(distances, result.Cost.DistancesComputed);
            Assert.Equal(rows, result.Cost.RowsVisible);
            found += World.Keys(result.Keys).Intersect(Nearest(query, Enumerable.Range(0, rows).Select(k => (long)k), 10)).Count();
        }

        Assert.True(distances < 0.3 * rows, $"{distances} distances");
        Assert.True(found >= 0.95 * 200, $"recall {found / 200.0}");
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Filtered_search_finds_the_nearest_matching_rows()
    {
        string[] filters =
        [
            "id >= 0", "age < 50", "age < 10", "age == 1", "id in [17, 4001]", "color == 'blue' and age < 20", "not (age < 90)", "id < 0",
        ];
        await using var world = await World.ReadyAsync(options: new QueryNodeOptions { GraphStepRows = 256 });
        var rows = Enumerable.Range(0, 5000).Select(k => (long)k).ToArray();
        for (var first = 0; first < rows.Length; first += 250)
        {
            world.Insert(10 + (ulong)first, rows[first..(first + 250)], segment: first < 2500 ? 1 : 2);
        }

        world.Delete(9000, [17, 18, 19]);
        world.Tick(9001);
        var passing = new Dictionary<string, long[]>();
        foreach (var filter in filters)
        {
            passing[filter] = [.. await world.KeysAsync(9001, filter)];
            Assert.DoesNotContain(17, passing[filter]);
        }

        await world.GraphsBuiltAsync(9001, 511);
        await world.FlushAsync(1);
        await world.Journal.WaitAsync(6003);
        foreach (var filter in filters)
        {
            Assert.Equal(passing[filter], await world.KeysAsync(9001, filter));
            await AssertNearestAsync(world, filter, passing[filter]);
        }
    }

    private static async Task AssertNearestAsync(World world, string filter, long[] passing)
    {
        var (found, wanted) = (0, 0);
        for (var i = 0; i < 10; i++)
        {
            var query = World.VectorOf(70_000 + i);
            var keys = World.Keys((await world.SearchAsync(9001, query, 10, filter)).Keys);
            Assert.Equal(Math.Min(10, passing.Length), keys.Count);
            Assert.Empty(keys.Except(passing));
            found += keys.Intersect(Nearest(query, passing, 10)).Count();
            wanted += keys.Count;
        }

        Assert.True(found >= 0.95 * wanted, $"{filter}: recall {found} of {wanted}");
    }

    [Fact]
    public async Task Search_returns_the_best_scores_first_and_each_key_once()
    {
        await using var world = await World.ReadyAsync();
        // The same keys inserted twice, without an upsert: both rows exist, results show each key once.
        world.Insert(10, [1, 2, 3, 4]);
        world.Insert(20, [1, 2, 3, 4], segment: 2);
        var found = await world.SearchAsync(20, [.. World.VectorOf(3), .. World.VectorOf(1)], 3);
        Assert.Equal(new[] { 3, 3 }, found.Counts.ToArray());
        var keys = World.Keys(found.Keys);
        Assert.Equal(3, keys.Take(3).Distinct().Count());
        Assert.Equal(3, keys[0]);
        Assert.Equal(1, keys[3]);
        Assert.Equal(found.Scores.Take(3).Order(), found.Scores.Take(3));
        Assert.Equal(8, (await world.RetrieveAsync(20, change: r => r with { CountOnly = true })).Count);
        Assert.Equal([1, 2, 3, 4], await world.KeysAsync(20));
        var all = await world.SearchAsync(20, World.VectorOf(1), 100);
        Assert.Equal(4, all.Counts[0]);
    }

    /// <summary>Q5: a handoff, a compaction or a restart changes the order of segments, and no answer.</summary>
    [Theory]
    [InlineData(3)]
    [InlineData(25)]
    public async Task Ties_are_broken_by_key_across_segments(int k)
    {
        await using var world = await World.ReadyAsync();
        foreach (var (segment, first) in new[] { (1, 500), (2, 0), (3, 1000) })
        {
            var keys = Enumerable.Range(first, 500).Select(i => (long)i).ToArray();
            var rows = new RowBatch(
                World.Id, [.. World.Rows(keys).Columns.Where(c => c.Field != World.Vector),
                    new FloatVectorColumn(World.Vector, World.Dim, new float[500 * World.Dim])]);
            world.Log.Append(world.Channels[0], world.Base + 10 + (ulong)segment,
                new InsertBody(World.Collection, World.Partition, new SegmentId(segment), 1, rows));
        }

        world.Tick(20);
        Assert.Equal(Enumerable.Range(0, k).Select(i => (long)i), World.Keys((await world.SearchAsync(20, new float[World.Dim], k)).Keys));
    }

    [Fact]
    public async Task Range_search_returns_only_scores_in_its_range()
    {
        await using var world = await World.ReadyAsync();
        var rows = Enumerable.Range(0, 300).Select(k => (long)k).ToArray();
        world.Insert(10, rows);
        var query = World.VectorOf(-1);
        var distances = rows.Select(k => Distance(query, k)).Order().ToArray();
        var (near, far) = (distances[20], distances[40]);
        var found = await world.SearchAsync(10, query, 10, change: r => r with { Options = new() { Radius = far, RangeFilter = near } });
        Assert.Equal(10, found.Scores.Length);
        Assert.All(found.Scores, s => Assert.True(s >= near && s < far));
        Assert.Equal(near, found.Scores[0], 5);
        var all = await world.SearchAsync(10, query, 100, change: r => r with { Options = new() { Radius = far, RangeFilter = near } });
        Assert.Equal(20, all.Scores.Length);
        var inner = await world.SearchAsync(10, query, 100,
            change: r => r with { Metric = MetricType.IP, Options = new() { Radius = 0.5f } });
        Assert.NotEmpty(inner.Scores);
        Assert.All(inner.Scores, s => Assert.True(s > 0.5f));
    }

    [Fact]
    public async Task Range_behind_very_many_nearer_rows_is_found_whole()
    {
        await using var world = await World.ReadyAsync();
        var rows = Enumerable.Range(0, 5000).Select(k => (long)k).ToArray();
        world.Insert(10, rows);
        var query = World.VectorOf(-1);
        var distances = rows.Select(k => Distance(query, k)).Order().ToArray();
        var found = await world.SearchAsync(
            10, query, 100, change: r => r with { Options = new() { Radius = distances[4900], RangeFilter = distances[4880] } });
        Assert.Equal(distances[4880..4900], found.Scores, (a, b) => Math.Abs(a - b) < 1e-4);
        Assert.InRange(found.Cost.DistancesComputed, 1, 6 * rows.Length);
    }

    [Fact]
    public async Task Query_pages_through_keys_in_order()
    {
        await using var world = await World.ReadyAsync();
        world.Insert(10, [5, 3, 9]);
        world.Insert(20, [1, 7, 3], segment: 2, version: 1);
        await world.FlushAsync(1);
        await world.Journal.WaitAsync(6003);
        Assert.Equal([1, 3, 5, 7, 9], await world.KeysAsync(20));
        Assert.Equal([3, 5], await world.KeysAsync(20, change: r => r with { Offset = 1, Limit = 2 }));
        Assert.Equal([9], await world.KeysAsync(20, change: r => r with { Offset = 4, Limit = 2 }));
        Assert.Equal([3, 9], await world.KeysAsync(20, "id in [9, 3, 4]"));
        Assert.Empty(await world.KeysAsync(20, change: r => r with { Limit = 0 }));
        // The newest row of key 3 is the one with version 1.
        var newest = await world.RetrieveAsync(20, "id == 3");
        Assert.Contains("\"version\":1", System.Text.Encoding.UTF8.GetString(((Core.Rows.JsonColumn)newest.Columns[3]).Values.Span[0].Span),
            StringComparison.Ordinal);
        Assert.Equal(World.VectorOf(3, 1), ((Core.Rows.FloatVectorColumn)newest.Columns[2]).Row(0).ToArray());
        var ages = (await world.RetrieveAsync(20)).Columns[1];
        Assert.Equal([false, false, false, false, true], Enumerable.Range(0, 5).Select(ages.IsNull));
    }

    [Fact]
    public async Task Invalid_requests_are_refused()
    {
        await using var world = await World.ReadyAsync();
        Assert.Equal(ErrorKind.Invalid,
            (await Assert.ThrowsAsync<MiniMilvusException>(() => world.SearchAsync(1, new float[World.Dim], filter: "age =="))).Kind);
        Assert.Equal(
            ErrorKind.Invalid, (await Assert.ThrowsAsync<MiniMilvusException>(() => world.SearchAsync(1, new float[World.Dim], 0))).Kind);
        Assert.Equal(
            ErrorKind.Invalid, (await Assert.ThrowsAsync<MiniMilvusException>(
                () => world.SearchAsync(1, new float[World.Dim], change: r => r with { Queries = new float[3] }))).Kind);
        Assert.Equal(ErrorKind.Invalid,
            (await Assert.ThrowsAsync<MiniMilvusException>(() => world.RetrieveAsync(1, change: r => r with { Offset = -1 }))).Kind);
    }

    private static float Distance(float[] query, long key) => World.VectorOf(key).Zip(query, (a, b) => (a - b) * (a - b)).Sum();

    private static IEnumerable<long> Nearest(float[] query, IEnumerable<long> keys, int k) =>
        keys.OrderBy(key => Distance(query, key)).ThenBy(key => key).Take(k);

    [Fact]
    public async Task Query_with_a_limit_returns_the_smallest_keys_whatever_the_row_order()
    {
        await using var world = await World.ReadyAsync(options: new QueryNodeOptions { GraphStepRows = 1 << 20 });
        const int rows = 70_000; // more than are kept before they are cut
        var random = new Random(3);
        var keys = Enumerable.Range(0, rows).Select(k => (long)k).ToArray();
        random.Shuffle(keys);
        for (var first = 0; first < rows; first += 5000)
        {
            world.Insert(10 + (ulong)first, keys[first..(first + 5000)], segment: first < 35_000 ? 1 : 2);
        }

        world.Insert(rows + 10, [3, 4, 5], segment: 2); // once more: each key is returned once
        world.Tick(rows + 11);
        Assert.Equal(
            Enumerable.Range(2, 20).Select(k => (long)k), await world.KeysAsync(rows + 11, change: r => r with { Limit = 20, Offset = 2 }));
    }

    [Fact]
    public async Task Query_beyond_the_row_maximum_is_rejected_not_truncated() // Q6
    {
        await using var world = await World.ReadyAsync(options: new QueryNodeOptions { RetrieveRowsMax = 3 });
        world.Insert(10, [1, 2, 3, 4]);
        world.Tick(11);
        foreach (var (offset, limit) in ((long, long?)[])[(0, null), (0, 4), (0, 1_000_001), (2, 2)])
        {
            var error = await Assert.ThrowsAsync<MiniMilvusException>(
                () => world.KeysAsync(11, change: r => r with { Offset = offset, Limit = limit }));
            Assert.Contains("QueryNode:RetrieveRowsMax", error.Message, StringComparison.Ordinal);
        }

        Assert.Equal([1L, 2, 3], await world.KeysAsync(11, change: r => r with { Limit = 3 }));
        Assert.Equal([2L, 3, 4], await world.KeysAsync(11, "id > 1", r => r with { Limit = 100 }));
        Assert.Equal([1L, 2, 3], await world.KeysAsync(11, change: r => r with { Limit = 100, PageBytes = 1 << 20 }));
    }

    [Fact]
    public async Task Answer_larger_than_a_message_is_refused_before_it_is_built()
    {
        await using var world = await World.ReadyAsync(options: new QueryNodeOptions { ResultBytesMax = 4096 });
        world.Insert(10, [.. Enumerable.Range(0, 200).Select(k => (long)k)]);
        world.Tick(20);
        Assert.Equal(200, (await world.KeysAsync(20, change: r => r with { OutputFields = [World.Id] })).Count);
        Refused(await Assert.ThrowsAsync<MiniMilvusException>(() => world.KeysAsync(20)));
        Assert.Equal(50, (await world.KeysAsync(20, change: r => r with { Limit = 50 })).Count);

        float[] queries = [.. Enumerable.Range(0, 40).SelectMany(k => World.VectorOf(k))];
        Assert.Equal(200, (await world.SearchAsync(20, queries, 5)).Scores.Length);
        Refused(await Assert.ThrowsAsync<MiniMilvusException>(() => world.SearchAsync(20, queries, 20)));

        static void Refused(MiniMilvusException e)
        {
            Assert.Equal((ErrorKind.Invalid, ErrorReason.MessageTooLarge), (e.Kind, e.Reason));
            Assert.Contains("expected a result of at most 4096 bytes", e.Message, StringComparison.Ordinal);
        }
    }

    /// <summary>Each row's document is counted, and sent, as often as it is found.</summary>
    [Fact]
    public async Task Answer_whose_documents_fit_no_message_is_refused_before_it_is_built()
    {
        await using var world = await World.ReadyAsync();
        var document = new JsonColumn(World.Meta, new ReadOnlyMemory<byte>[] { new byte[1 << 20] });
        var rows = new RowBatch(World.Id, [.. World.Rows([1]).Columns.Select(c => c.Field == World.Meta ? document : c)]);
        world.Log.Append(
            world.Channels[0], world.Base + 10, new InsertBody(World.Collection, World.Partition, new SegmentId(1), 1, rows));
        world.Tick(20);
        Assert.Equal(511, (await SearchAsync(511)).Scores.Length);
        var refused = await Assert.ThrowsAsync<MiniMilvusException>(() => SearchAsync(512));
        Assert.Equal((ErrorKind.Invalid, ErrorReason.MessageTooLarge), (refused.Kind, refused.Reason));

        Task<SearchResult> SearchAsync(int queries) => world.SearchAsync(
            20, [.. Enumerable.Range(0, queries).SelectMany(k => World.VectorOf(k))], 1,
            change: r => r with { OutputFields = [World.Meta] });
    }

    [Fact]
    public async Task Iterator_pages_see_the_snapshot_of_the_first_page()
    {
        await using var world = await World.ReadyAsync();
        world.Insert(10, [1, 2, 3, 4]);
        world.Tick(20);
        world.Delete(30, [3]);
        world.Insert(31, [3, 5], version: 1);
        world.Tick(40);
        Assert.Equal([1, 2, 3, 4, 5], await world.KeysAsync(40)); // Now the node has applied all of it.
        Assert.Equal([1, 2, 3, 4], await world.KeysAsync(20, change: r => r.Exact()));
        Assert.Equal([1, 2, 3, 4, 5], await world.KeysAsync(20));
        Assert.Equal([4], await world.KeysAsync(20, "id > 3", r => r.Exact()));
    }
}
