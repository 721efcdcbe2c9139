using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.QueryNode.Growing;
using MiniMilvus.QueryNode.Recall;
using MiniMilvus.QueryNode.Search;
using MiniMilvus.QueryNode.Tests.Cold;

namespace MiniMilvus.QueryNode.Tests;

public sealed class RecallTests
{
    private static readonly long[] s_keys = [.. Enumerable.Range(0, 1000).Select(i => (long)i)];
    private readonly HeldPool _pool = new();

    [Theory]
    [InlineData(100, null)]
    [InlineData(70, null)]
    [InlineData(100, 1f)]
    public async Task Low_recall_equals_an_independent_computation_despite_later_writes(int ageEnd, float? radius)
    {
        await using var world = await IndexedAsync();
        using var sampler = world.Node.MeasureRecall(_pool, new LastQuery());
        var (live, recalls) = (s_keys.ToHashSet(), new List<double>());
        for (ulong tick = 11; tick < 51; tick += 2)
        {
            var added = 5000 + (long)tick;
            var query = World.VectorOf(added);
            var result = await world.SearchAsync(tick, [.. World.VectorOf(1), .. World.VectorOf(2), .. query],
                filter: ageEnd < 100 ? $"age < {ageEnd}" : "", change: r => r with { Options = new() { Probes = 1, Radius = radius } });
            var exact = live.Where(key => ageEnd == 100 || (key % 100 < ageEnd && key % 10 != 9))
                .Select(key => (Key: key, Distance: World.VectorOf(key).Zip(query, (a, b) => (a - b) * (a - b)).Sum()))
                .Where(row => !(row.Distance >= radius)).OrderBy(row => row.Distance).Take(10).Select(row => row.Key).ToList();
            if (exact.Count > 0)
            {
                recalls.Add((double)World.Keys(result.Keys).TakeLast(result.Counts[2]).Intersect(exact).Count() / exact.Count);
            }

            world.Delete(tick + 1, [-1, .. exact.Take(3)]);
            world.Insert(tick + 2, [added], segment: 2);
            world.Tick(tick + 2);
            live = [.. live.Except(exact.Take(3)), added];
            await world.KeysAsync(tick + 2, "id == 0");
            Assert.True(_pool.Run());
            world.Time.Advance(TimeSpan.FromSeconds(1));
        }

        var measured = Assert.Single(sampler.Report());
        Assert.InRange(recalls.Average(), 0.1, 0.85);
        Assert.Equal(recalls.Count, measured.Samples);
        Assert.Equal(recalls.Average(), measured.Recall, 1e-9);
    }

    [Theory]
    [InlineData(MetricType.L2, new long[] { 0, 3, 4 }, 3)]
    [InlineData(MetricType.IP, new long[] { 0, 3, 4 }, 3)]
    [InlineData(MetricType.Cosine, new long[] { 0, 4, 5 }, 2)]
    [InlineData(MetricType.L2, new long[] { 2, 3, 4 }, 2)]
    [InlineData(MetricType.L2, new long[] { 0 }, 1)]
    public void Tied_rows_are_interchangeable_but_do_not_replace_a_closer_row(MetricType metric, long[] returned, int correct)
    {
        using var view = TiedRows();
        using var query = new SampledQuery(Request() with { Metric = metric }, 0, ResultOf(returned), view);

        Assert.Equal(correct / 3.0, query.MeasureRecall(() => false, default));
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(1, 2000)]
    [InlineData(5, 20)]
    public async Task Scans_stay_within_one_percent_and_reach_every_collection(int collections, int lookupMilliseconds)
    {
        await using var world = await World.StartAsync(run: false);
        var (time, step, busy) = (new ManualTime(), TimeSpan.FromMilliseconds(lookupMilliseconds), TimeSpan.Zero);
        using var view = TiedRows();
        using var sampler = new RecallSampler(_pool, _ =>
        {
            time.Advance(step); // Makes the scan take time.
            busy += step;
            return world.Record;
        }, long.MaxValue, time, new Random(1), world.Journal);
        var began = time.GetTimestamp();
        for (var round = 0; round < 10_000; round++)
        {
            // The first collection is always searched first, and 20 times as often as the others.
            for (var id = 0; id < (round % 20 == 0 ? collections : 1); id++)
            {
                sampler.Offer(Request(), world.Record with { Id = new(id) }, view, ResultOf([0]));
            }

            _pool.Run();
            time.Advance(10 * step);
        }

        Assert.InRange(busy / time.GetElapsedTime(began), 0.003, 0.01);
        Assert.Equal(collections, sampler.Report().Count(field => field.Samples is >= 5 and <= 100));
        time.Advance(TimeSpan.FromHours(25));
        Assert.Empty(sampler.Report());
    }

    [Fact]
    public async Task Unsampled_search_allocates_nothing()
    {
        await using var world = await World.StartAsync(run: false);
        var (time, request, result) = (new ManualTime(), Request(), ResultOf([0]));
        using var view = TiedRows();
        using var sampler = new RecallSampler(_pool, _ => world.Record, long.MaxValue, time, new LastQuery(), world.Journal);
        Allocated();
        Assert.True(_pool.Run());
        time.Advance(TimeSpan.FromMilliseconds(75)); // Only the field still pauses, which is the longer path.

        Assert.Equal(0, Enumerable.Range(0, 10).Min(_ => Allocated()));
        Assert.False(_pool.Run());

        long Allocated()
        {
            var before = GC.GetAllocatedBytesForCurrentThread();
            sampler.Offer(request, world.Record, view, result);
            return GC.GetAllocatedBytesForCurrentThread() - before;
        }
    }

    [Fact]
    public async Task Release_abandons_the_scan_and_frees_its_segments()
    {
        await using var world = await IndexedAsync();
        using var sampler = world.Node.MeasureRecall(_pool, new LastQuery());
        await world.SearchAsync(11, World.VectorOf(1));
        Assert.True(_pool.Run());
        world.Time.Advance(TimeSpan.FromSeconds(1));
        await world.SearchAsync(11, World.VectorOf(1));

        await world.PutAsync(world.Record with { IsLoaded = false });

        Assert.True(_pool.Run());
        Assert.Null(_pool.Result);
        Assert.Empty(sampler.Report());
        await LazyNode.UntilAsync(() => world.Node.SealedBytes == 0);
    }

    [Fact]
    public async Task Search_of_a_cold_segment_is_not_sampled()
    {
        await using var world = await IndexedAsync();
        await using var lazy = await LazyNode.StartAsync(world, LazyNode.AlwaysCold);
        using var sampler = lazy.Node.MeasureRecall(_pool, new LastQuery());

        await world.SearchAsync(11, World.VectorOf(1), node: lazy.Node);

        Assert.False(_pool.Run());
    }

    [Theory]
    [InlineData(7, true)]
    [InlineData(6, false)]
    public async Task Field_is_sampled_only_if_it_fits_in_memory(int rowsMax, bool isSampled)
    {
        await using var world = await World.StartAsync(run: false);
        using var view = TiedRows();
        using var sampler = new RecallSampler(
            _pool, _ => world.Record, rowsMax * World.Dim * sizeof(float), new ManualTime(), new LastQuery(), world.Journal);

        sampler.Offer(Request(), world.Record, view, ResultOf([0]));

        Assert.Equal(isSampled, _pool.Run());
    }

    [Fact]
    public async Task Large_field_is_not_scanned_right_after_a_start()
    {
        await using var world = await World.StartAsync(run: false);
        var (time, wide) = (new ManualTime(), Request() with { Queries = new float[1 << 20] }); // Seven rows then count as 28 MiB.
        using var view = TiedRows();
        using var sampler = new RecallSampler(_pool, _ => null, long.MaxValue, time, new LastQuery(), world.Journal);

        sampler.Offer(wide, world.Record, view, ResultOf([0]));
        Assert.False(_pool.Run());

        time.Advance(TimeSpan.FromSeconds(1));
        sampler.Offer(wide, world.Record, view, ResultOf([0]));
        Assert.True(_pool.Run());
    }

    private static async Task<World> IndexedAsync()
    {
        var world = await World.StartAsync(options: new() { SearchPath = Index.SearchPath.Walk }, run: false);
        await world.PutAsync(world.Record with { Indexes = [world.Record.Indexes[0] with { IndexType = "IVF_FLAT" }] });
        world.Insert(10, s_keys);
        world.Tick(11);
        await world.IndexAsync(await world.FlushAsync(1), "lists");
        world.Run();
        await world.Journal.WaitAsync(6001);
        return world;
    }

    /// <summary>Key 0 has two rows and is the closest, keys 1 to 4 have equal vectors, and key 5 is the farthest.</summary>
    private static ReadView TiedRows()
    {
        long[] keys = [0, 0, 1, 2, 3, 4, 5];
        float[] vectors = [.. keys.SelectMany(key => UnitVector(key == 0 ? 0 : key < 5 ? 0.5f : 1))];
        var segment = GrowingSegment.Create(new(1), World.Partition, World.Schema, _ => new GrowingSearch(MetricType.L2, new()), new());
        segment.Append(new RowBatch(World.Id,
            [new ScalarColumn<long>(World.Id, DataType.Int64, keys), new FloatVectorColumn(World.Vector, World.Dim, vectors)]), new(1), 1);
        using var empty = ReadView.Of([], [], ignoreGrowing: false, ReadPoint.Exactly(new(1)), World.Schema, filter: null);
        return empty.Over([segment]);
    }

    private static float[] UnitVector(float angle) => [MathF.Cos(angle), MathF.Sin(angle), .. new float[World.Dim - 2]];

    private static SearchRequest Request() => new()
    {
        Collection = World.Collection, Channels = [], VectorField = World.Vector, Metric = MetricType.L2, TopK = 3,
        Queries = UnitVector(0), QueryCount = 1, Point = ReadPoint.AtLeast(default),
    };

    private static SearchResult ResultOf(long[] keys) =>
        new([keys.Length], new ScalarColumn<long>(World.Id, DataType.Int64, keys), [], [], default, default);

    /// <summary>Wins every coin toss, and picks the last of three queries.</summary>
    private sealed class LastQuery() : Random(0)
    {
        public override int Next(int maxValue) => maxValue == 3 ? 2 : 0;
    }

    /// <summary>Holds one job until the test runs it.</summary>
    private sealed class HeldPool : IComputePool
    {
        private Action? _job;

        public object? Result { get; private set; }

        public Task<T> RunAsync<T>(Func<T> work, CancellationToken ct)
        {
            Assert.Null(_job);
            _job = () => Result = work();
            return Task.FromResult<T>(default!);
        }

        public bool Run()
        {
            var job = Interlocked.Exchange(ref _job, null);
            job?.Invoke();
            return job is not null;
        }
    }
}
