using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Time;
using MiniMilvus.QueryNode.Loading;
using MiniMilvus.QueryNode.Tests.Cold;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>A store without a cache: its segments are resident after a load, evicted when idle, and loaded again by a read (Q10).</summary>
public sealed class LocalEvictionTests
{
    private const string FirstKeys = "id < 4";

    [Fact]
    public async Task Idle_segment_frees_its_memory_and_the_next_search_uses_its_index_again()
    {
        await using var world = await LoadedAsync();
        var (before, bytes) = (await SearchAsync(), world.Node.SealedBytes);
        await EvictAsync(world);
        Assert.Equal((0, 100), (world.Files.Mapped, StatusOf(world).ProgressPercent));

        var after = await SearchAsync();
        Assert.Equal(World.Keys(before.Keys), World.Keys(after.Keys));
        Assert.Equal((before.Cost, bytes), (after.Cost, world.Node.SealedBytes));

        Task<SearchResult> SearchAsync() => world.SearchAsync(50, World.VectorOf(7),
            change: r => r with { Options = new() { Probes = 1 } });
    }

    [Fact]
    public async Task Deletes_during_an_eviction_are_applied_from_files_and_from_the_buffer()
    {
        await using var world = await LoadedAsync();
        await EvictAsync(world);
        world.Delete(60, [1]);
        await LazyNode.UntilAsync(() => world.Node.GrowingBytes > 0);
        await world.DeleteFileAsync(1, [(1, 60)], world.Log.End);
        await world.CheckpointAsync(world.Log.End, 60);
        await LazyNode.UntilAsync(() => world.Node.GrowingBytes == 0);
        world.Delete(70, [2]);

        Assert.Equal([0, 3], await world.KeysAsync(70, FirstKeys));
        Assert.NotEqual(0, world.Node.SealedBytes);
    }

    [Fact]
    public async Task Segment_without_live_rows_is_evicted_at_once_and_loaded_only_for_a_read_of_the_past()
    {
        await using var world = await LoadedAsync(new QueryNodeOptions { SegmentIdleTimeout = TimeSpan.FromDays(1000) });
        world.Delete(60, [.. Enumerable.Range(1, 299).Select(k => (long)k)]);
        world.Delete(70, [0]);
        await LazyNode.UntilAsync(() =>
        {
            world.Time.Advance(EvictionPolicy.EmptyTimeout);
            return world.Node.SealedBytes == 0;
        });

        Assert.Empty(await world.KeysAsync(70));
        Assert.Equal((2, 0), (world.Files.Opened, world.Files.Mapped));
        var cut = new ReadCut(ReadCut.None.Confirmed.Add(world.Record.Channels[0], new Timestamp(world.Base + 69)));
        Assert.Equal([0], await world.KeysAsync(70, change: r => r with { Point = r.Point with { Cut = cut } }));
        Assert.Equal(2, world.Files.Mapped);
    }

    [Fact]
    public async Task File_lost_during_an_eviction_is_reported_and_replayed_from_the_log()
    {
        await using var world = await LoadedAsync();
        await EvictAsync(world);
        await world.Objects.DeleteAsync((await world.Objects.ListAsync("segments/5/50/1/102-", default).SingleAsync()).Key, default);

        Assert.True((await Assert.ThrowsAsync<MiniMilvusException>(() => world.KeysAsync(50, FirstKeys))).IsRetriable);
        await AdvanceUntilAsync(world, () => world.Journal.Count(6001) == 2);
        Assert.Equal([0, 1, 2, 3], await world.KeysAsync(50, FirstKeys));
        Assert.IsType<ReportDamage>(Assert.Single(world.Coordinator.Commits));
    }

    [Fact]
    public async Task Segment_that_cannot_be_loaded_again_is_read_cold()
    {
        await using var world = await LoadedAsync();
        await EvictAsync(world);
        world.Files.IsAway = key => key.EndsWith(".idx", StringComparison.Ordinal);

        Assert.Equal([7], World.Keys((await world.SearchAsync(50, World.VectorOf(7), 1)).Keys));
        Assert.Equal((1, 0), (world.Journal.Count(6005), world.Node.SealedBytes));
    }

    [Fact]
    public async Task Read_does_not_wait_for_a_stalled_load_beyond_the_load_wait()
    {
        await using var world = await LoadedAsync();
        await EvictAsync(world);
        var stalled = world.Pool.Gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var reading = world.KeysAsync(50, FirstKeys);
        try
        {
            await world.Pool.Arrived;
            world.Pool.Gate = null;
            await AdvanceUntilAsync(world, () => reading.IsCompleted);
        }
        finally
        {
            stalled.SetResult();
        }

        Assert.Equal([0, 1, 2, 3], await reading);
    }

    [Fact]
    public async Task Segment_that_does_not_fit_is_read_from_its_files_after_a_handoff_and_a_restart()
    {
        await using var world = await World.ReadyAsync(options: new QueryNodeOptions { SealedBytesMax = 150_000 });
        for (var segment = 1; segment <= 3; segment++)
        {
            world.Insert((ulong)(10 * segment), [.. Enumerable.Range(1000 * segment, 1000).Select(key => (long)key)], segment: segment);
            await world.FlushAsync(segment);
            await world.Journal.WaitAsync(6003, segment);
        }

        Assert.Equal(1500, (await world.KeysAsync(30, "color == 'red'")).Count);
        Assert.Equal(0, world.Node.GrowingBytes); // Q13
        Assert.Contains(StatusOf(world).Segments, segment => segment.Bytes == 0);

        using var restarted = world.NewNode();
        _ = world.RunNode(restarted);
        world.Tick(40);
        await world.Journal.WaitAsync(6001);
        Assert.Equal(1500, (await world.KeysAsync(40, "color == 'red'", node: restarted)).Count); // Q14
    }

    [Fact]
    public async Task Prewarm_loads_an_evicted_segment()
    {
        await using var world = await LoadedAsync();
        await EvictAsync(world);
        var at = Timestamp.FromUnixMilliseconds(world.Time.GetUtcNow().ToUnixTimeMilliseconds());
        await world.PutAsync(world.Record with { Prewarm = new PrewarmRecord(at, TimeSpan.Zero) });

        await LazyNode.UntilAsync(() => StatusOf(world).Prewarm == new PrewarmProgress(at, 100, null));
        Assert.Equal(2, world.Files.Mapped);
    }

    [Fact]
    public async Task Timeout_of_zero_keeps_every_field_and_partition_resident()
    {
        await using var world = await LoadedAsync(new QueryNodeOptions { SegmentIdleTimeout = TimeSpan.Zero });
        await world.PutAsync(world.Record with
        {
            SkippedFields = [World.Vector], Partitions = [.. world.Record.Partitions.Select(p => p with { IsReleased = true })],
        });
        world.Time.Advance(TimeSpan.FromDays(30));

        // The loader evicts before it reports on a prewarm, which would then have to load the files again.
        var at = Timestamp.FromUnixMilliseconds(world.Time.GetUtcNow().ToUnixTimeMilliseconds());
        await world.PutAsync(world.Record with { Prewarm = new PrewarmRecord(at, TimeSpan.Zero) });
        await LazyNode.UntilAsync(() => StatusOf(world).Prewarm == new PrewarmProgress(at, 100, null));
        Assert.Equal((2, 2), (world.Files.Opened, world.Files.Mapped));
    }

    private static async Task<World> LoadedAsync(QueryNodeOptions? options = null)
    {
        options ??= LazyNode.TimesOut;
        var world = await World.StartAsync(options: options, run: false, loadWait: TimeSpan.FromSeconds(30));
        world.Insert(10, [.. Enumerable.Range(0, 300).Select(k => (long)k)]);
        await world.IndexAsync(await world.FlushAsync(1), "lists");
        await world.CheckpointAsync(world.Log.End, 10);
        world.Tick(50);
        world.Run();
        await world.Journal.WaitAsync(6001);
        Assert.Equal(2, world.Files.Mapped);
        return world;
    }

    private static LoadStatus StatusOf(World world) => world.Node.GetLoadStatusAsync(World.Collection, default).AsTask().Result;

    private static Task EvictAsync(World world) => AdvanceUntilAsync(world, () => world.Node.SealedBytes == 0);

    private static Task AdvanceUntilAsync(World world, Func<bool> condition) => LazyNode.UntilAsync(() =>
    {
        world.Time.Advance(TimeSpan.FromMinutes(1));
        return condition();
    });
}
