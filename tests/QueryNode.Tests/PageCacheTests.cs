using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.QueryNode.Search;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>Hits that are kept for later pages save scans, and change no page (Q20).</summary>
public sealed class PageCacheTests
{
    private const int Rows = 600, Size = 10, At = 30;

    private static readonly Dictionary<string, Func<SearchRequest, SearchRequest>> s_differences = new()
    {
        ["user"] = r => r with { Options = r.Options with { User = "other" } },
        ["vector"] = r => r with { Queries = World.VectorOf(-6) },
        ["filter"] = r => r with { Where = World.Where("age < 50") },
        ["metric"] = r => r with { Metric = MetricType.IP },
        ["radius"] = r => r with { Options = r.Options with { Radius = 3 } },
        ["partition"] = r => r with { Partitions = [World.Partition] },
        ["timestamp"] = r => r with { Point = r.Point with { Timestamp = Before(r) } },
        ["cut"] = r => r with { Point = r.Point with { Cut = new(ReadCut.None.Confirmed.Add(r.Channels[0], Before(r))) } },
    };

    public static IEnumerable<object[]> Differences => s_differences.Keys.Select(name => new object[] { name });

    [Theory]
    [InlineData("", 4)]
    [InlineData("color == 'red'", 3)]
    [InlineData("id < 100", 2)]
    public async Task All_pages_take_few_scans_despite_writes(string filter, int scansExpected)
    {
        await using var world = await FilledAsync();
        var expected = World.Keys((await world.SearchAsync(At, World.VectorOf(-5), Rows, filter)).Keys);
        var (found, scans) = (new List<long>(), 0);
        for (SearchPlace? after = null; found.Count < expected.Count;)
        {
            var page = await PageAsync(world, after, r => r with { Where = World.Where(filter) });
            found.AddRange(World.Keys(page.Keys));
            scans += page.Cost.DistancesComputed > 0 ? 1 : 0;
            after = EndOf(page);

            var tick = (ulong)(At + (2 * found.Count));
            world.Delete(tick, [.. expected.Skip(found.Count).Take(1)]);
            world.Insert(tick + 1, [Rows + found.Count], segment: 2 + (found.Count / 100));
            await world.KeysAsync(tick + 1, "id == 0");
        }

        Assert.Equal(expected, found);
        Assert.Equal(scansExpected, scans);
    }

    [Theory]
    [MemberData(nameof(Differences))]
    public async Task Hits_serve_no_other_user_or_query(string difference)
    {
        await using var world = await FilledAsync();
        var after = await EndOfSecondPageAsync(world);
        Assert.Equal(0, (await PageAsync(world, after)).Cost.DistancesComputed);
        Assert.NotEqual(0, (await PageAsync(world, after, s_differences[difference])).Cost.DistancesComputed);
    }

    [Theory]
    [InlineData("", 1, true), InlineData("", Size, false), InlineData("id >= 0", 1, false)]
    public async Task First_page_looks_ahead_only_if_that_is_cheap_beside_its_scan(string filter, int size, bool looksAhead)
    {
        await using var world = await FilledAsync();
        SearchRequest Sized(SearchRequest request) => request with { TopK = size, Where = World.Where(filter) };
        var second = await PageAsync(world, EndOf(await PageAsync(world, after: null, Sized)), Sized);
        Assert.Equal(looksAhead, second.Cost.DistancesComputed == 0);
    }

    [Fact]
    public async Task Encoded_filters_select_their_own_rows_and_pages()
    {
        await using var world = await FilledAsync();
        var after = await EndOfSecondPageAsync(world, Encoded("id >= 0"));
        Assert.Equal(0, (await PageAsync(world, after, Encoded("id >= 0"))).Cost.DistancesComputed);

        string[] filters = ["id % 2 == 0", "id % 2 == 1", $"id in [{string.Join(',', Enumerable.Range(100, 500))}]"];
        foreach (var filter in filters.SelectMany(text => Enumerable.Repeat(text, 3))) // The third use finds a compiled filter.
        {
            var parsed = ReadFilter.Of(FilterExpression.Parse(filter, World.Schema));
            var expected = World.Keys((await PageAsync(world, after, r => s_differences["user"](r) with { Where = parsed })).Keys);
            Assert.Equal(Size, expected.Count);
            Assert.Equal(expected, World.Keys((await PageAsync(world, after, Encoded(filter))).Keys));
        }

        static Func<SearchRequest, SearchRequest> Encoded(string text) =>
            request => request with { Where = World.Where(text) };
    }

    [Fact]
    public async Task Pages_may_be_repeated_and_read_in_any_order()
    {
        await using var world = await FilledAsync();
        var all = await world.SearchAsync(At, World.VectorOf(-5), Rows);
        var (keys, random) = (World.Keys(all.Keys), new Random(1));
        for (var round = 0; round < 200; round++)
        {
            var (last, size) = (random.Next(Rows), random.Next(1, 4));
            var after = new SearchPlace(all.Scores[last], round % 2 == 0 ? new PrimaryKey(keys[last]) : null);
            var page = await PageAsync(world, round % 5 == 0 ? null : after, r => r with { TopK = size });
            Assert.Equal(keys.Skip(round % 5 == 0 ? 0 : last + 1).Take(size), World.Keys(page.Keys));
        }
    }

    [Fact]
    public async Task Ties_beyond_any_heap_are_ordered_by_key()
    {
        await using var world = await World.ReadyAsync();
        long[] keys = [.. Enumerable.Range(0, 3000).Select(key => (long)key).Reverse()];
        world.Insert(10, keys);
        world.Tick(At);
        var found = new List<long>();
        for (SearchPlace? after = null; found.Count < keys.Length;)
        {
            var page = await PageAsync(world, after, r => r with { TopK = 100, Metric = MetricType.IP, Queries = new float[World.Dim] });
            found.AddRange(World.Keys(page.Keys));
            after = EndOf(page);
        }

        Assert.Equal(keys.Order(), found);
    }

    [Fact]
    public async Task Page_after_a_compaction_has_the_fields_of_its_rows()
    {
        await using var world = await FilledAsync();
        var input = await world.FlushAsync(1);
        await world.Journal.WaitAsync(6003);
        var expected = World.Keys((await world.SearchAsync(At, World.VectorOf(-5), 3 * Size)).Keys).Skip(2 * Size).ToList();
        var after = await EndOfSecondPageAsync(world);

        await world.FlipAsync(await world.WriteCompactedAsync(7, [1]), input);
        await world.Journal.WaitAsync(6003, 2);
        var page = await PageAsync(world, after);

        Assert.Equal(expected, World.Keys(page.Keys));
        Assert.Equal(expected.Select(key => (int)(key % 100)).Where(age => age % 10 != 9), AgesOf(page));
    }

    [Fact]
    public async Task Page_omits_the_rows_that_a_new_time_to_live_has_expired()
    {
        await using var world = await FilledAsync();
        var later = 5000UL << Timestamp.LogicalBits;
        world.Tick(later);
        SearchRequest AtLater(SearchRequest request) => request with { Point = request.Point with { Timestamp = new(world.Base + later) } };
        var after = await EndOfSecondPageAsync(world, AtLater);

        await world.PutAsync(world.Record with { Properties = world.Record.Properties.SetItem(TimeToLive.Property, "1") });
        Assert.Empty((await PageAsync(world, after, AtLater)).Scores);
    }

    [Fact]
    public async Task Nothing_is_kept_under_memory_pressure()
    {
        await using var world = await FilledAsync();
        world.IsMemoryFull = true;
        Assert.Equal(Size, (await PageAsync(world, after: null)).Scores.Length);
        Assert.Equal(0, world.Node.PageBytes);
    }

    [Fact]
    public async Task Cache_stays_within_its_quota_and_drops_idle_iterators()
    {
        await using var world = await World.StartAsync(run: false);
        var (memory, time) = (new MemoryBudget(64 * 100_000), new ManualTime());
        var cache = new PageCache(memory, time);
        using var view = ReadView.Of([], [], false, ReadPoint.Exactly(new(At)), World.Schema, null);
        for (var iterator = 0; iterator < 50; iterator++)
        {
            cache.Keep(KeyOf(iterator), new HitsAhead(RequestOf(iterator), new Hit[iterator == 49 ? 5000 : 200], world.Record, view));
            Assert.NotNull(cache.Find(KeyOf(0)));
            Assert.InRange(memory.ReservedBytes, 1, 100_000);
        }

        Assert.Equal((false, true, false), (Has(1), Has(48), Has(49)));
        time.Advance(PageCache.IdleMax / 2);
        Assert.True(Has(0));
        time.Advance(PageCache.IdleMax / 2);
        cache.Trim();
        Assert.Equal((true, false), (Has(0), Has(48)));
        time.Advance(PageCache.IdleMax);
        cache.Trim();
        Assert.Equal(0, memory.ReservedBytes);

        bool Has(int iterator) => cache.Find(KeyOf(iterator)) is not null;
        PageKey KeyOf(int iterator) => new(RequestOf(iterator), view);
        SearchRequest RequestOf(int iterator) => new()
        {
            Collection = World.Collection,
            Channels = world.Channels,
            VectorField = World.Vector,
            Metric = MetricType.L2,
            TopK = 200,
            Queries = World.VectorOf(iterator),
            QueryCount = 1,
            Point = ReadPoint.AtLeast(view.At),
        };
    }

    private static async Task<World> FilledAsync()
    {
        var world = await World.ReadyAsync();
        world.Insert(10, [.. Enumerable.Range(0, Rows).Select(key => (long)key)]);
        world.Tick(At);
        await world.KeysAsync(At, "id == 0");
        return world;
    }

    private static Task<SearchResult> PageAsync(World world, SearchPlace? after, Func<SearchRequest, SearchRequest>? change = null) =>
        world.SearchAsync(At, World.VectorOf(-5), Size, change: request =>
        {
            var page = request.Exact() with { Options = request.Options with { IsPage = true, After = after } };
            return change?.Invoke(page) ?? page;
        });

    /// <summary>With so few rows, the second page is the first that looks ahead.</summary>
    private static async Task<SearchPlace> EndOfSecondPageAsync(World world, Func<SearchRequest, SearchRequest>? change = null) =>
        EndOf(await PageAsync(world, EndOf(await PageAsync(world, after: null, change)), change));

    private static SearchPlace EndOf(SearchResult page) => new(page.Scores[^1], RowBatch.KeyOf(page.Keys, page.Keys.Count - 1));

    private static IEnumerable<int> AgesOf(SearchResult page) =>
        ((ScalarColumn<int>)page.Columns[1]).Values.ToArray().Where((_, row) => !page.Columns[1].IsNull(row));

    private static Timestamp Before(SearchRequest request) => new(request.Point.Timestamp.Value - 1);
}
