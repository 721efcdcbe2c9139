using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.DataNode.Tests.Support;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.DataNode.Tests;

/// <summary>Segments whose rows are deleted as fast as they are written.</summary>
public sealed partial class CompactionTests
{
    [Fact]
    public async Task Deletes_of_a_mostly_deleted_segment_are_written_without_waiting_for_its_flush()
    {
        await using var world = new World();
        world.Options = world.Options with { DeleteCountMax = 20 };
        var released = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var node = world.Start();
        node.Life.HoldCommit = commit => commit is CommitFlush ? released.Task : Task.CompletedTask;
        var shard = await world.CreateCollectionAsync(10);
        var segment = await world.CreateSegmentAsync(shard);
        world.Log.Append(shard, World.Insert(shard, segment, Keys(0, 10)));
        world.Log.Append(shard, World.Delete(shard, Keys(0, 5)));
        world.Log.Append(shard, World.Flush(shard, segment));

        var snapshot = await world.UntilAsync(s => !s.DeleteFilesOf(shard).IsEmpty);
        released.SetResult();

        Assert.Equal(5, Assert.Single(snapshot.DeleteFilesOf(shard).Values).Deletes);
    }

    [Fact]
    public async Task Deletes_of_a_fifth_of_the_flushed_rows_are_written_without_a_flush()
    {
        await using var world = new World();
        world.Options = world.Options with { DeletedBytesMin = 1 };
        await using var node = world.Start();
        var shard = await world.CreateCollectionAsync(10);
        var segment = await world.CreateSegmentAsync(shard);
        world.Log.Append(shard, World.Insert(shard, segment, Keys(0, 100)));
        await world.ManualFlushAsync(shard, segment);
        world.Log.Append(shard, World.Delete(shard, Keys(0, 20)));

        var snapshot = await world.UntilAsync(s => !s.DeleteFilesOf(shard).IsEmpty);
        Assert.Equal(20, Assert.Single(snapshot.DeleteFilesOf(shard).Values).Deletes);
    }

    [Fact]
    public async Task Channel_acquired_after_the_last_catalog_change_is_compacted()
    {
        await using var world = Compacting(Eager with { IsAutomatic = false });
        await using (world.Start())
        {
            await WrittenAsync(world, seed: 8, segments: 3);
        }

        world.Options = world.Options with { Compaction = Eager };
        world.Coordinator.AcquireReplyDelay = 20 * Eager.TriggerInterval;
        await using var node = world.Start();

        Assert.Equal(3, Flushed(await world.UntilAsync(s => Flushed(s).Count == 1))[0].CompactedFrom.Length);
    }

    [Fact]
    public async Task Segment_is_not_rewritten_while_recent_deletes_cover_most_of_the_rest()
    {
        await using var world = Compacting(Eager with { IsAutomatic = false });
        var shard = await world.CreateCollectionAsync(10);
        var (dying, worn) = (await world.CreateSegmentAsync(shard), await world.CreateSegmentAsync(shard));
        await using (world.Start())
        {
            world.Log.Append(shard, World.Insert(shard, dying, Keys(0, 10)));
            world.Log.Append(shard, World.Insert(shard, worn, Keys(100, 10)));
            world.Log.Append(shard, World.Delete(shard, [.. Keys(0, 3), .. Keys(100, 3)]));
            await world.ManualFlushAsync(shard, dying, worn);
            world.Log.Append(shard, World.Delete(shard, Keys(3, 7)));
            await world.ManualFlushAsync(shard);
        }

        var recent = world.View.Current.DeleteFilesOf(shard).Values.MaxBy(f => f.Until)! with { MaxTick = Timestamp.Max };
        await world.Coordinator.PutAsync(CatalogKeys.DeleteFile(Collection, shard, recent.Id), CatalogCodec.Encode(recent));
        world.Options = world.Options with { Compaction = Eager with { SmallProportion = 0 } };
        await using var node = world.Start();

        var snapshot = await world.UntilAsync(s => s.FindSegment(Collection, worn)!.State == SegmentState.Compacted);
        var first = snapshot.SegmentsOf(Collection).Values.Where(s => !s.CompactedFrom.IsEmpty).MinBy(s => s.Id.Value)!;
        Assert.Equal(worn, Assert.Single(first.CompactedFrom));
    }

    [Fact]
    public async Task Segment_is_compacted_although_there_are_always_more_delete_files_to_merge()
    {
        await using var world = Compacting(Eager with { SmallProportion = 0, DeletedShare = 0.5, DeleteFilesMin = 2 });
        await using var node = world.Start();
        var shard = await world.CreateCollectionAsync(10);
        var segment = await world.CreateSegmentAsync(shard);
        world.Log.Append(shard, World.Insert(shard, segment, Keys(0, 10)));
        await world.ManualFlushAsync(shard, segment);
        var deletes = 0;
        node.Life.HoldCommit = commit => commit is MergeDeletes && !IsCompacted(world.View.Current) ? DeleteAsync() : Task.CompletedTask;
        await DeleteAsync();
        await DeleteAsync();

        await world.UntilAsync(IsCompacted);

        bool IsCompacted(CatalogSnapshot snapshot) => snapshot.FindSegment(Collection, segment)!.State == SegmentState.Compacted;

        Task DeleteAsync()
        {
            world.Log.Append(shard, World.Delete(shard, Interlocked.Increment(ref deletes) % 10));
            return world.ManualFlushAsync(shard);
        }
    }

    private static long[] Keys(int first, int count) => [.. Enumerable.Range(first, count).Select(k => (long)k)];
}
