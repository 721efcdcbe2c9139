using System.Buffers;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.QueryNode.Loading;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.QueryNode.Tests.Cold;

/// <summary>Segment 1 has the keys 0 to 999, and segment 2, in another partition, 1000 to 1999.</summary>
public sealed class ResidencyTests
{
    private const string FirstKeys = "id < 4";
    private static readonly QueryNodeOptions s_oneFits = new() { SealedBytesMax = 200_000 };

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Segment_is_loaded_after_its_first_use_and_evicted_when_idle(bool hasDisk)
    {
        await using var world = await FilledAsync();
        await using var lazy = await LazyNode.StartAsync(world, LazyNode.TimesOut, hasDisk ? NewDisk() : null);
        Assert.Equal([0, 1, 2, 3], await KeysAsync(world, lazy, 50));
        await lazy.Journal.WaitAsync(LazyNode.Promoted);
        Assert.Equal([1], lazy.Resident);

        lazy.Bucket.Reads.Clear();
        world.Delete(60, [1]);
        Assert.Equal([0, 2, 3], await KeysAsync(world, lazy, 60));
        Assert.Empty(lazy.Bucket.Reads);

        await AdvanceUntilAsync(world, () => lazy.Node.SealedBytes == 0);
        Assert.Equal([0, 2, 3], await KeysAsync(world, lazy, 60));
        Assert.Equal(hasDisk, lazy.Bucket.Reads.IsEmpty);
    }

    [Fact]
    public async Task Reads_that_follow_a_cold_read_share_one_load_instead_of_copying_the_segment()
    {
        await using var world = await FilledAsync();
        await using var lazy = await LazyNode.StartAsync(world);
        using var coldReads = new CounterTotal(lazy.Node.Metrics.ColdReads);
        var stalled = lazy.Pool.Gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var first = KeysAsync(world, lazy, 50);
        await lazy.Pool.Arrived;
        lazy.Pool.Gate = null;

        var others = await Task.WhenAll(Enumerable.Range(0, 30).Select(_ => KeysAsync(world, lazy, 50)));
        stalled.SetResult();

        Assert.All([.. others, await first], keys => Assert.Equal([0, 1, 2, 3], keys));
        Assert.Equal(1, coldReads.Value);
    }

    [Fact]
    public async Task Segment_displaces_only_one_that_has_fallen_out_of_use()
    {
        await using var world = await FilledAsync();
        await using var lazy = await LazyNode.StartAsync(world, s_oneFits);
        await KeysAsync(world, lazy, 50);
        await lazy.Journal.WaitAsync(LazyNode.Promoted);
        for (var i = 0; i < 20; i++)
        {
            world.Time.Advance(TimeSpan.FromSeconds(3));
            await KeysAsync(world, lazy, 50, i % 2 == 0 ? World.Other : World.Partition);
        }

        Assert.Equal(1, lazy.Journal.Count(LazyNode.Promoted));
        for (var i = 0; i < 200 && lazy.Resident is [1]; i++)
        {
            world.Time.Advance(TimeSpan.FromSeconds(1));
            await KeysAsync(world, lazy, 50, World.Other);
        }

        await lazy.Journal.WaitAsync(LazyNode.Promoted, 2);
        Assert.Equal([2], lazy.Resident);
    }

    [Fact]
    public async Task Prewarm_loads_the_loaded_fields_and_partitions_and_keeps_them_for_its_time_to_live()
    {
        await using var world = await FilledAsync();
        await using var lazy = await LazyNode.StartAsync(world, LazyNode.TimesOut);
        var began = world.Time.GetUtcNow();
        await world.PutAsync(Released(world.Record, World.Other) with { SkippedFields = [World.Meta] });
        Assert.Null(await PrewarmAsync(world, lazy, TimeSpan.FromMinutes(30)));
        Assert.Equal([1], lazy.Resident);
        Assert.DoesNotContain(lazy.Bucket.Reads, r => r.Key.Contains("/103-", StringComparison.Ordinal));

        await world.PutAsync(Released(world.Record, World.Partition));
        await LazyNode.UntilAsync(() => lazy.Resident is [2]);
        await world.PutAsync(world.Record with { SkippedFields = null });
        await lazy.Journal.WaitAsync(LazyNode.Promoted, 3);
        Assert.Contains(lazy.Bucket.Reads, r => r.Key.Contains("/103-", StringComparison.Ordinal));

        await AdvanceUntilAsync(world, () => lazy.Resident is []);
        Assert.True(world.Time.GetUtcNow() - began >= TimeSpan.FromMinutes(30));
    }

    [Fact]
    public async Task Prewarm_of_more_than_fits_fails_and_the_collection_stays_readable()
    {
        await using var world = await FilledAsync();
        await using var lazy = await LazyNode.StartAsync(world, s_oneFits, NewDisk(), diskBytes: 50_000);
        Assert.Contains("Cache:DiskBytesMax", await PrewarmAsync(world, lazy, TimeSpan.Zero), StringComparison.Ordinal);
        Assert.Equal(2000, (await world.KeysAsync(50, node: lazy.Node)).Count);
    }

    /// <summary>Both segments fit only if their vectors take no memory.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Cached_files_count_as_memory_unless_they_are_mapped(bool canMap)
    {
        await using var world = await FilledAsync();
        await using var lazy = await LazyNode.StartAsync(
            world, new QueryNodeOptions { SealedBytesMax = 240_000 }, canMap ? NewDisk() : new CopyingDisk(NewDisk()));
        Assert.Equal(canMap, await PrewarmAsync(world, lazy, TimeSpan.Zero) is null);
        await lazy.Journal.WaitAsync(LazyNode.Promoted);
        Assert.Equal(canMap ? 2 : 1, lazy.Resident.Length);
        Assert.Equal(2000, (await world.KeysAsync(50, node: lazy.Node)).Count);
    }

    [Fact]
    public async Task Read_keeps_a_segment_that_is_evicted_under_it()
    {
        await using var world = await FilledAsync();
        await using var lazy = await LazyNode.StartAsync(world, LazyNode.TimesOut, NewDisk());
        await PrewarmAsync(world, lazy, TimeSpan.Zero);
        lazy.Pool.Gate = new TaskCompletionSource();
        var search = world.SearchAsync(50, World.VectorOf(5), 1, node: lazy.Node);
        await lazy.Pool.Arrived;
        await AdvanceUntilAsync(world, () => lazy.Resident is []);
        Assert.NotEqual(0, lazy.Node.SealedBytes);

        lazy.Pool.Gate.SetResult();
        Assert.Equal([5], World.Keys((await search).Keys));
        Assert.Equal(0, lazy.Node.SealedBytes);
    }

    /// <summary>Q10: the load must notice the new delete file.</summary>
    [Fact]
    public async Task Deletes_that_leave_the_buffer_during_a_load_are_applied()
    {
        await using var world = await FilledAsync();
        await world.PutAsync(Released(world.Record, World.Other));
        await world.DeleteFileAsync(1, [(0, 40)], world.Log.End);
        await using var lazy = await LazyNode.StartAsync(world);
        var (arrived, resume) = (new TaskCompletionSource(), new TaskCompletionSource());
        lazy.Bucket.BeforeRead = key => key.EndsWith(".del", StringComparison.Ordinal) && arrived.TrySetResult()
            ? resume.Task
            : Task.CompletedTask;
        var prewarm = PrewarmAsync(world, lazy, TimeSpan.Zero);
        await arrived.Task;

        world.Delete(60, [1]);
        await LazyNode.UntilAsync(() => lazy.Node.GrowingBytes > 0);
        await world.DeleteFileAsync(2, [(1, 60)], world.Log.End);
        await world.CheckpointAsync(world.Log.End, 60);
        await LazyNode.UntilAsync(() => lazy.Node.GrowingBytes == 0);
        world.Delete(70, [2]);
        resume.SetResult();
        await prewarm;
        Assert.Equal([3], await KeysAsync(world, lazy, 70));
    }

    /// <summary>Q10: the catalog keeps no delete that only a compacted segment needs.</summary>
    [Fact]
    public async Task Cold_input_of_a_compaction_keeps_its_deletes_until_it_is_replaced()
    {
        await using var world = await FilledAsync();
        await using var lazy = await LazyNode.StartAsync(world, LazyNode.AlwaysCold);
        world.Delete(60, [1]);
        Assert.Equal([0, 2, 3], await KeysAsync(world, lazy, 60));
        var input = world.Catalog.Current.SegmentsOf(World.Collection)[new SegmentId(1)];
        var output = await world.WriteCompactedAsync(10, [1], [1], purgedUntil: 70, world.Log.End);
        await world.PutAllAsync(
            (CatalogKeys.Segment(World.Collection, output.Id), CatalogCodec.Encode(output)),
            (CatalogKeys.Segment(World.Collection, input.Id),
                CatalogCodec.Encode(input with { State = SegmentState.Compacted, CompactedTo = output.Id })),
            (CatalogKeys.Checkpoint(input.Channel),
                CatalogCodec.Encode(new ChannelCheckpoint(input.Channel, world.Log.End, output.PurgedUntil, new Term(1)))));
        await world.Time.ArmedAsync(world.Options.RetryDelay); // The output waits for tick 70.
        Assert.Equal([0, 2, 3], await KeysAsync(world, lazy, 60));

        world.Tick(70);
        await AdvanceUntilAsync(world, () => lazy.Node.GrowingBytes == 0);
        Assert.Equal([2, 10], lazy.Status.Segments.Select(s => s.Id.Value).Order());
        Assert.Equal([0, 2, 3], await KeysAsync(world, lazy, 70));
    }

    [Theory]
    [InlineData("segments/5/50/1/102-")]
    [InlineData("segments/5/50/1/manifest")]
    [InlineData("deletes/")]
    public async Task Damage_that_a_read_finds_is_reported_and_replayed_from_the_log(string prefix)
    {
        await using var world = await FilledAsync();
        var delete = world.Delete(60, [1]);
        await world.DeleteFileAsync(1, [(1, 60)], world.Log.End, from: delete.Position);
        await world.CheckpointAsync(world.Log.End, 60);
        world.Tick(61);
        var key = (await world.Objects.ListAsync(prefix, default).SingleAsync()).Key;
        var bytes = (await world.Objects.GetAsync(key, default)).ToArray();
        bytes[130] ^= 1;
        await world.Objects.PutAsync(key, new ReadOnlySequence<byte>(bytes), PutCondition.Always, default);
        await using var lazy = await LazyNode.StartAsync(world, disk: NewDisk());

        Assert.True((await Assert.ThrowsAsync<MiniMilvusException>(() => KeysAsync(world, lazy, 60))).IsRetriable);
        await AdvanceUntilAsync(world, () => lazy.Journal.Count(6001) == 2);
        Assert.Equal([0, 2, 3], await KeysAsync(world, lazy, 60));
        Assert.Contains(world.Coordinator.Commits, c => c is ReportDamage or ReportDamagedDeletes);
    }

    [Fact]
    public async Task Cached_files_are_not_served_after_their_paths_are_reused()
    {
        var disk = NewDisk();
        foreach (var first in (long[])[0, 1])
        {
            await using var world = await World.StartAsync(run: false);
            world.Insert(10 + (ulong)first, [first, first + 1, first + 2]);
            await world.FlushAsync(1);
            await world.DeleteFileAsync(1, [(first + 1, 40)], world.Log.End);
            world.Tick(50);
            await using var lazy = await LazyNode.StartAsync(world, disk: disk);
            Assert.Equal([first, first + 2], await KeysAsync(world, lazy, 50));
            await lazy.Journal.WaitAsync(LazyNode.Promoted);
        }
    }

    private static IDisk NewDisk() => new SimulatedDisk(TimeProvider.System, 1).Mount();

    private static async Task<World> FilledAsync()
    {
        var world = await World.StartAsync(run: false);
        world.Insert(10, [.. Enumerable.Range(0, 1000).Select(k => (long)k)]);
        world.Insert(11, [.. Enumerable.Range(1000, 1000).Select(k => (long)k)], segment: 2, partition: World.Other);
        await world.FlushAsync(1);
        await world.FlushAsync(2, partition: World.Other);
        await world.CheckpointAsync(world.Log.End, 11);
        world.Tick(50);
        return world;
    }

    private static Task<IReadOnlyList<long>> KeysAsync(World world, LazyNode lazy, ulong at, PartitionId? partition = null) =>
        world.KeysAsync(at, FirstKeys, r => r with { Partitions = [partition ?? World.Partition] }, lazy.Node);

    private static CollectionRecord Released(CollectionRecord record, PartitionId only) =>
        record with { Partitions = [.. record.Partitions.Select(p => p with { IsReleased = p.Id == only })] };

    /// <returns>The failure, if any.</returns>
    private static async Task<string?> PrewarmAsync(World world, LazyNode lazy, TimeSpan timeToLive)
    {
        var at = Timestamp.FromUnixMilliseconds(world.Time.GetUtcNow().ToUnixTimeMilliseconds());
        await world.PutAsync(world.Record with { Prewarm = new PrewarmRecord(at, timeToLive) });
        await LazyNode.UntilAsync(() => lazy.Status.Prewarm is { } seen && seen.At == at && seen is not { Percent: < 100, Failure: null });
        return lazy.Status.Prewarm!.Failure;
    }

    private static Task AdvanceUntilAsync(World world, Func<bool> condition) => LazyNode.UntilAsync(() =>
    {
        world.Time.Advance(2 * EvictionPolicy.Hysteresis);
        return condition();
    });

    /// <summary>Its files have the default view, which is a copy on the heap.</summary>
    private sealed class CopyingDisk(IDisk disk) : PassingDisk(disk)
    {
        public override async ValueTask<IDiskFile> OpenAsync(string path, DiskOpenMode mode, CancellationToken ct) =>
            new UnmappedFile(await base.OpenAsync(path, mode, ct));

        private sealed class UnmappedFile(IDiskFile file) : PassingFile(file);
    }
}
