using MiniMilvus.Core.Query;
using MiniMilvus.QueryNode.Tests.Cold;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>Each shard has one segment with its number plus one. Segment 1 has 20,000 rows, and the eight others have 600.</summary>
public sealed class EvictionOrderTests
{
    private const int Shards = 9, LargeRows = 20_000, HandedOff = 6003, Stopped = 6009;
    private static readonly QueryNodeOptions s_lazy = new() { ShardsKeptOpen = 0 };

    /// <summary>The large segment's files that are mapped twice.</summary>
    private static readonly int s_secondMappings = OperatingSystem.IsWindows() ? 0 : 2;

    [Theory]
    [InlineData("shards")]
    [InlineData("mappings")]
    [InlineData("memory")]
    public async Task Small_segments_displace_each_other_but_not_a_large_one(string space)
    {
        await using var world = await StartAsync(space switch
        {
            "shards" => s_lazy with { IdleShardsMax = 3 },
            "mappings" => s_lazy with { MappingsMax = 7 + s_secondMappings },
            _ => s_lazy with { SealedBytesMax = 330_000 },
        });
        for (var shard = 0; shard < Shards; shard++)
        {
            await LoadAsync(world, shard);
            world.Time.Advance(TimeSpan.FromSeconds(11));
        }

        await AdvanceUntilAsync(world, () => ResidentOf(world).Length <= 3);
        Assert.Equal([1, Shards - 1, Shards], ResidentOf(world));
    }

    [Fact]
    public async Task Large_segment_gives_way_to_a_small_one_only_after_a_long_pause()
    {
        await using var world = await StartAsync(s_lazy with { MappingsMax = 5 + s_secondMappings });
        await LoadAsync(world, 0);

        world.Time.Advance(TimeSpan.FromMinutes(3));
        await ReadAsync(world, 1);
        Assert.Equal([1], ResidentOf(world));

        world.Time.Advance(TimeSpan.FromHours(6));
        await ReadAsync(world, 1);
        Assert.Equal([2], ResidentOf(world));
    }

    [Fact]
    public async Task Idle_segments_stay_until_writes_need_their_memory()
    {
        await using var world = await StartAsync(new());
        var hours = 0;
        await AdvanceUntilAsync(world, () => ++hours == 50, seconds: 3600);
        Assert.Equal(Shards, ResidentOf(world).Length);

        world.IsMemoryFull = true;
        await AdvanceUntilAsync(world, () => world.Node.SealedBytes == 0);
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(1440, true)]
    public async Task Interim_index_displaces_only_idle_segments(int minutes, bool isEvicted)
    {
        await using var world = await StartAsync(s_lazy with { SealedBytesMax = 600_000, GraphStepRows = 16 });
        for (var shard = 0; shard < Shards; shard++)
        {
            await ReadAsync(world, shard);
        }

        world.Time.Advance(TimeSpan.FromMinutes(minutes));
        world.Insert(60, [.. Enumerable.Range(-320, 320).Select(key => (long)key)], shard: 1, segment: 20);
        await LazyNode.UntilAsync(() => world.Node.Metrics is { GrowingRows: 320, RowsWaitingForGraph: 0 });
        await world.FlushAsync(20, shard: 1);
        await world.Journal.WaitAsync(HandedOff);

        Assert.Equal(isEvicted, ResidentOf(world).Length <= Shards);
    }

    [Fact]
    public async Task Start_loads_the_largest_shards_if_not_all_may_open()
    {
        await using var world = await StartAsync(new() { ShardsKeptOpen = 1 });

        Assert.Equal([1], ResidentOf(world));
    }

    [Fact]
    public async Task Segment_timeout_of_zero_overrides_the_limits_on_shards()
    {
        await using var world = await StartAsync(s_lazy with { IdleShardsMax = 0, SegmentIdleTimeout = TimeSpan.Zero });
        var hours = 0;
        await AdvanceUntilAsync(world, () => ++hours == 50, seconds: 3600);

        Assert.Equal((Shards, 0), (ResidentOf(world).Length, world.Journal.Count(Stopped)));
    }

    [Fact]
    public async Task Idle_filter_index_of_one_shard_gives_way_to_that_of_another()
    {
        await using var world = await StartAsync(s_lazy with { SealedBytesMax = 500_000 });
        using var scanned = new CounterTotal(world.Node.Metrics.RowsScanned);
        await ReadAsync(world, 0);
        var rowBytes = world.Node.SealedBytes;
        await ScanAsync(0, "age == 1 or color == 'green' or version == 1");
        await LazyNode.UntilAsync(() => world.Node.SealedBytes - rowBytes >= world.Options.SealedBytesMax / 4);
        Assert.Equal(600, await ScanAsync(1, "age == 1"));

        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        while (await ScanAsync(1, "age == 1") > 0)
        {
            world.Time.Advance(TimeSpan.FromSeconds(5));
            await Task.Delay(1, limit.Token);
        }

        Assert.Equal([1, 2], ResidentOf(world));

        async Task<long> ScanAsync(int shard, string filter)
        {
            var before = scanned.Value;
            await world.KeysAsync(50, filter, r => r with { Channels = [world.Channels[shard]] });
            return scanned.Value - before;
        }
    }

    private static async Task<World> StartAsync(QueryNodeOptions options)
    {
        var world = await World.StartAsync(Shards, options, run: false, loadWait: TimeSpan.FromSeconds(30));
        world.Files.MapsViews = true;
        for (var shard = 0; shard < Shards; shard++)
        {
            var keys = Enumerable.Range(shard * LargeRows, shard == 0 ? LargeRows : 600);
            world.Insert(10 + (ulong)shard, [.. keys.Select(key => (long)key)], shard, segment: shard + 1);
            await world.FlushAsync(shard + 1, shard);
        }

        world.Tick(50);
        for (var shard = 0; shard < Shards; shard++)
        {
            await world.CheckpointAsync(world.Log.End, 20, shard);
        }

        world.Run();
        await LazyNode.UntilAsync(() => world.Node.IsSettled(World.Collection));
        return world;
    }

    private static async Task ReadAsync(World world, int shard) => Assert.Equal(
        [shard * LargeRows], await world.KeysAsync(50, change: r => r with { Channels = [world.Channels[shard]], Limit = 1 }));

    /// <summary>
    /// Reads a cold segment and waits for its load to end. The read can return while the loader still holds the segment, and an eviction
    /// at that moment frees no space.
    /// </summary>
    private static async Task LoadAsync(World world, int shard)
    {
        var loads = world.Journal.Count(LazyNode.Promoted);
        await ReadAsync(world, shard);
        await world.Journal.WaitAsync(LazyNode.Promoted, loads + 1);
    }

    private static LoadStatus StatusOf(World world) => world.Node.GetLoadStatusAsync(World.Collection, default).AsTask().Result;

    private static long[] ResidentOf(World world) => [.. StatusOf(world).Segments.Where(s => s.Bytes > 0).Select(s => s.Id.Value).Order()];

    private static Task AdvanceUntilAsync(World world, Func<bool> condition, double seconds = 0.1) => LazyNode.UntilAsync(() =>
    {
        world.Time.Advance(TimeSpan.FromSeconds(seconds));
        return condition();
    });
}
