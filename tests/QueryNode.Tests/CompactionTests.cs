using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>A compaction's output takes the place of what it was made of: Q2-Q4, Q7, S8.</summary>
public sealed class CompactionTests
{
    [Fact]
    public async Task Compacted_segment_replaces_its_inputs_and_receives_missing_deletes()
    {
        await using var world = await World.ReadyAsync();
        var (first, second) = await TwoAsync(world);
        world.Delete(20, [1]);
        var applied = world.Log.End;
        world.Delete(30, [4]);
        await world.DeleteFileAsync(1, [(1, 20)], applied);
        await world.DeleteFileAsync(2, [(4, 30)], world.Log.End, from: applied);
        await world.CheckpointAsync(world.Log.End, 30);
        world.Delete(40, [5]);
        world.Tick(41);
        Assert.Equal([2, 3, 6], await world.KeysAsync(41));

        await world.FlipAsync(
            await world.WriteCompactedAsync(10, [1, 2], purged: [1], purgedUntil: 20, deletesUntil: applied), first, second);
        await world.Journal.WaitAsync(6003, 3);
        Assert.Equal([2, 3, 6], await world.KeysAsync(41));
        Assert.Equal([10], await ShownAsync(world));
        world.Delete(50, [6]);
        world.Tick(51);
        Assert.Equal([2, 3], await world.KeysAsync(51));

        using var fresh = world.NewNode();
        _ = world.RunNode(fresh);
        await world.Journal.WaitAsync(6001);
        Assert.Equal([2, 3], await world.KeysAsync(51, node: fresh));
    }

    [Theory, InlineData(6), InlineData(5)]
    public async Task Output_of_evicted_inputs_is_skipped_only_if_all_were_empty(int deleted)
    {
        await using var world = await World.ReadyAsync(options: Cold.LazyNode.TimesOut);
        var (first, second) = await TwoAsync(world);
        world.Delete(20, [.. Enumerable.Range(1, deleted).Select(k => (long)k)]);
        var live = await world.KeysAsync(20);
        await Cold.LazyNode.UntilAsync(() =>
        {
            world.Time.Advance(TimeSpan.FromMinutes(1));
            return world.Node.SealedBytes == 0;
        });
        await world.FlipAsync(await world.WriteCompactedAsync(10, [1, 2]), first, second);
        await world.Journal.WaitAsync(6003, 3);

        world.Files.IsAway = _ => live.Count == 0;
        Assert.Equal(live, await world.KeysAsync(20));
    }

    [Fact]
    public async Task Compacted_segment_replaces_an_input_that_is_still_growing_here()
    {
        await using var world = await World.ReadyAsync();
        world.Insert(10, [1, 2, 3]);
        world.Tick(11);
        Assert.Equal([1, 2, 3], await world.KeysAsync(11));
        // Flushed and compacted between two views of the catalog, and compacted once more.
        var flushed = await world.WriteFilesAsync(1);
        var once = await world.WriteCompactedAsync(10, [1]);
        var twice = await world.WriteCompactedAsync(20, [10]);
        await world.PutAllAsync(
            (CatalogKeys.Segment(World.Collection, flushed.Id), CatalogCodec.Encode(
                flushed with { State = SegmentState.Compacted, CompactedTo = once.Id })),
            (CatalogKeys.Segment(World.Collection, once.Id), CatalogCodec.Encode(
                once with { State = SegmentState.Compacted, CompactedTo = twice.Id })),
            (CatalogKeys.Segment(World.Collection, twice.Id), CatalogCodec.Encode(twice)));
        await world.Journal.WaitAsync(6003);
        Assert.Equal([20], await ShownAsync(world));
        world.Insert(20, [9]); // The log still gives rows of the segment to who is late.
        world.Tick(21);
        Assert.Equal([1, 2, 3], await world.KeysAsync(21));
        Assert.Equal(3, (await world.RetrieveAsync(21, change: r => r with { CountOnly = true })).Count);
    }

    [Fact]
    public async Task Compacted_segment_waits_for_the_indexes_of_its_inputs()
    {
        await using var world = await World.ReadyAsync();
        var (first, second) = await TwoAsync(world);
        await world.IndexAsync(first);
        await world.Journal.WaitAsync(6006);
        var output = await world.WriteCompactedAsync(10, [1, 2]);
        await world.FlipAsync(output, first, second);
        await PassAsync(world);
        Assert.Equal([1, 2, 30], await ShownAsync(world));
        await world.IndexAsync(output);
        await world.Journal.WaitAsync(6003, 4);
        Assert.Equal([10, 30], await ShownAsync(world));
        Assert.True((await world.Node.GetLoadStatusAsync(World.Collection, default)).Segments.Single(s => s.Id.Value == 10).IsIndexed);
    }

    [Fact]
    public async Task Compacted_segment_waits_until_its_purged_rows_are_invisible()
    {
        await using var world = await World.ReadyAsync();
        var (first, second) = await TwoAsync(world);
        // Deleted at 100 says the catalog; the log that is read here has not come to it.
        var output = await world.WriteCompactedAsync(10, [1, 2], purged: [1, 4], purgedUntil: 100, deletesUntil: new LogPosition(0, 1));
        await world.FlipAsync(output, first, second);
        await PassAsync(world, waited: world.Options.RetryDelay);
        Assert.Equal([1, 2, 3, 4, 5, 6, 30], await world.KeysAsync(12));
        Assert.Equal([1, 2, 30], await ShownAsync(world));
        world.Delete(100, [1, 4]);
        world.Tick(101);
        Assert.Equal([2, 3, 5, 6, 30], await world.KeysAsync(101));
        await world.Time.ArmedAsync(2 * world.Options.RetryDelay);
        world.Time.Advance(2 * world.Options.RetryDelay);
        await world.Journal.WaitAsync(6003, 4);
        Assert.Equal([2, 3, 5, 6, 30], await world.KeysAsync(101));
        Assert.Equal([10, 30], await ShownAsync(world));
    }

    [Fact]
    public async Task No_read_runs_below_the_purge_timestamp_of_a_loaded_segment()
    {
        await using var world = await World.StartAsync(run: false);
        world.Insert(10, [1, 2, 3]);
        world.Insert(11, [4, 5, 6], segment: 2);
        var (first, second) = (await world.FlushAsync(1), await world.FlushAsync(2));
        await world.FlipAsync(
            await world.WriteCompactedAsync(10, [1, 2], purged: [1], purgedUntil: 100, deletesUntil: new LogPosition(0, 1)), first, second);
        world.Tick(50);
        world.Run();
        await world.Journal.WaitAsync(6001);
        var read = world.SearchAsync(10, World.VectorOf(2));
        world.Tick(120);
        var answer = await read.WaitAsync(TimeSpan.FromSeconds(30));
        Assert.True(answer.Snapshot >= new Timestamp(world.Base + 100), $"{answer.Snapshot}");

        Assert.Equal(new Timestamp(world.Base + 100), (await CountAtCutAsync(100)).Snapshot);
        Assert.Equal(ErrorReason.RowsPurged, (await Assert.ThrowsAsync<MiniMilvusException>(() => CountAtCutAsync(99))).Reason);

        async Task<RetrieveResult> CountAtCutAsync(ulong tick) => await world.Node.RetrieveAsync(new RetrieveRequest
        {
            Collection = World.Collection, Channels = [first.Channel], CountOnly = true,
            Point = new(new Timestamp(world.Base + 120), new(ReadCut.None.Confirmed.Add(first.Channel, new Timestamp(world.Base + tick)))),
        }, default);
    }

    [Fact]
    public async Task Shard_reloads_if_the_successor_of_a_segment_is_unknown()
    {
        await using var world = await World.ReadyAsync();
        var (first, second) = await TwoAsync(world);
        await world.CheckpointAsync(world.Log.End, 11);
        // Compacted twice, and all but the last output forgotten, in one look.
        await world.WriteCompactedAsync(10, [1, 2]);
        var last = await world.WriteCompactedAsync(20, [10]);
        await world.ForgetAsync(last, first.Id, second.Id);
        await world.Journal.WaitAsync(6002);
        await world.Time.ArmedAsync(world.Options.RetryDelay);
        world.Time.Advance(world.Options.RetryDelay);
        world.Tick(12);
        await world.Journal.WaitAsync(6001, 2);
        Assert.Equal([1, 2, 3, 4, 5, 6], await world.KeysAsync(12));
        Assert.Equal([20], await ShownAsync(world));
    }

    [Fact]
    public async Task A_segment_answers_on_when_what_lies_between_it_and_its_successor_is_forgotten()
    {
        await using var world = await World.ReadyAsync();
        var (first, second) = await TwoAsync(world);
        await world.IndexAsync(first);
        await world.Journal.WaitAsync(6006);
        // The output has no index, so its inputs go on answering. Before it gets one it is compacted, too.
        var once = await world.WriteCompactedAsync(10, [1, 2]);
        await world.FlipAsync(once, first, second);
        await PassAsync(world);
        var twice = await world.WriteCompactedAsync(20, [10]);
        await world.FlipAsync(twice, once);
        await world.DeleteKeyAsync(CatalogKeys.Segment(World.Collection, once.Id));
        await world.IndexAsync(twice);
        await world.Journal.WaitAsync(6003, 4);
        Assert.Equal([20, 30], await ShownAsync(world));
        Assert.Equal([1, 2, 3, 4, 5, 6, 30], await world.KeysAsync(12));
        Assert.Equal(0, world.Journal.Count(6002));
    }

    private static async Task<(SegmentRecord First, SegmentRecord Second)> TwoAsync(World world)
    {
        world.Insert(10, [1, 2, 3]);
        world.Insert(11, [4, 5, 6], segment: 2);
        world.Tick(11);
        var records = (await world.FlushAsync(1), await world.FlushAsync(2));
        await world.Journal.WaitAsync(6003, 2);
        return records;
    }

    /// <summary>Returns when the node has looked at everything below segment 30.</summary>
    private static async Task PassAsync(World world, TimeSpan? waited = null)
    {
        world.Insert(12, [30], segment: 30);
        world.Tick(12);
        await world.FlushAsync(30);
        if (waited is { } delay)
        {
            await world.Time.ArmedAsync(delay);
            world.Time.Advance(delay);
        }

        await world.Journal.WaitAsync(6003, 3);
    }

    private static async Task<IEnumerable<long>> ShownAsync(World world) =>
        (await world.Node.GetLoadStatusAsync(World.Collection, default)).Segments.Select(s => s.Id.Value).Order();
}
