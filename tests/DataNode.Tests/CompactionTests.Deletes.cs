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
        world.Options = world.Options with { DeletedBytesMin = 1 };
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
    public async Task Deletes_of_a_twentieth_of_the_flushed_rows_are_written_without_a_flush()
    {
        await using var world = new World();
        world.Options = world.Options with { DeletedBytesMin = 1 };
        await using var node = world.Start();
        var shard = await world.CreateCollectionAsync(10);
        var segment = await world.CreateSegmentAsync(shard);
        world.Log.Append(shard, World.Insert(shard, segment, Keys(0, 100)));
        await world.ManualFlushAsync(shard, segment);
        world.Log.Append(shard, World.Delete(shard, Keys(0, 5)));

        var snapshot = await world.UntilAsync(s => !s.DeleteFilesOf(shard).IsEmpty);
        Assert.Equal(5, Assert.Single(snapshot.DeleteFilesOf(shard).Values).Deletes);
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
    public async Task Overdue_purge_starts_without_waiting_for_an_interval_after_a_restart()
    {
        await using var world = new World();
        var shard = await world.CreateCollectionAsync(10);
        await using (world.Start())
        {
            var segment = await world.CreateSegmentAsync(shard);
            world.Log.Append(shard, World.Insert(shard, segment, Keys(0, 10)));
            world.Log.Append(shard, World.Delete(shard, Keys(0, 2)));
            await world.ManualFlushAsync(shard, segment);
        }

        world.Options = world.Options with { Compaction = new() { TriggerInterval = TimeSpan.FromDays(1) } };
        await using var node = world.Start();

        await world.UntilAsync(s => Flushed(s) is [{ Rows: 8 }]);
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Erasure_removes_one_unflushed_dead_row_and_its_key_without_automatic_compaction(bool isExpired)
    {
        await using var world = new World();
        var shard = await world.CreateCollectionAsync(10);
        var (segment, intact) = (await world.CreateSegmentAsync(shard), await world.CreateSegmentAsync(shard));
        world.Log.Append(shard, World.Insert(shard, segment, 50));
        world.Log.Pass(TimeSpan.FromSeconds(61));
        world.Log.Append(shard, World.Insert(shard, segment, Keys(1, 20)));
        var requestedAt = world.Log.Append(shard, World.Insert(shard, intact, 0, 100));
        if (isExpired)
        {
            var record = (await world.View.RefreshAsync(default)).FindCollection(Collection)!;
            record = record with { Properties = record.Properties.Add(TimeToLive.Property, "60") };
            await world.Coordinator.PutAsync(CatalogKeys.Collection(Collection), CatalogCodec.Encode(record));
        }
        else
        {
            requestedAt = world.Log.Append(shard, World.Delete(shard, 50));
        }

        var request = new CompactionRecord(7, Collection, requestedAt, []) { IsErasure = true };
        await world.Coordinator.PutAsync(CatalogKeys.Compaction(Collection, 7), CatalogCodec.Encode(request));
        var asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        world.OnSeal = (_, _) => new ValueTask(Task.FromResult(asked.TrySetResult()));
        await using var node = world.Start();
        await asked.Task.WaitAsync(TimeSpan.FromSeconds(30));
        await world.ManualFlushAsync(shard, segment, intact);

        var snapshot = await world.UntilAsync(s => Flushed(s).Sum(f => f.Rows) == 22 && s.DeleteFilesOf(shard).IsEmpty);
        Assert.Equal(SegmentState.Flushed, snapshot.FindSegment(Collection, intact)!.State);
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

    [Fact]
    public async Task Expired_rows_are_purged_without_further_writes()
    {
        await using var world = Compacting(Eager);
        var shard = await world.CreateCollectionAsync(10);
        var record = (await world.View.RefreshAsync(default)).FindCollection(Collection)!;
        record = record with { Properties = record.Properties.Add(TimeToLive.Property, "60") };
        await world.Coordinator.PutAsync(CatalogKeys.Collection(Collection), CatalogCodec.Encode(record));
        var asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        world.OnSeal = (_, _) => new ValueTask(Task.FromResult(asked.TrySetResult()));
        await using var node = world.Start();
        var segment = await world.CreateSegmentAsync(shard);
        world.Log.Append(shard, World.Insert(shard, segment, 1, 2));
        await world.ManualFlushAsync(shard, segment);

        world.Log.Pass(TimeSpan.FromSeconds(75));
        await asked.Task.WaitAsync(TimeSpan.FromSeconds(30));
        await world.ManualFlushAsync(shard);

        Assert.Empty(Flushed(await world.UntilAsync(s => s.FindSegment(Collection, segment)?.State == SegmentState.Compacted)));
    }
}
