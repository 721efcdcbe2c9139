using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Messages;
using MiniMilvus.DataNode.Tests.Support;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.DataNode.Tests;

public sealed class MemoryTests
{
    private const long MessageBytes = 10 * ((8 * 4) + 8);

    [Fact]
    public async Task Slow_object_store_pauses_reading_and_bounds_the_buffers()
    {
        await using var world = new World();
        world.Options = world.Options with { BufferBytesMax = 20 * MessageBytes, SealPressureBytes = long.MaxValue };
        var shard = await world.CreateCollectionAsync(10);
        await using var node = world.Start();
        var stuck = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var open = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        node.Life.Hold = async what =>
        {
            if (what.StartsWith("put", StringComparison.Ordinal))
            {
                stuck.TrySetResult();
                await open.Task;
            }
        };
        var segments = new List<SegmentId>();
        long key = 1;
        for (var s = 0; s < 20; s++)
        {
            segments.Add(await world.CreateSegmentAsync(shard));
            for (var m = 0; m < 10; m++)
            {
                world.Log.Append(shard, World.Insert(shard, segments[^1], [.. Enumerable.Range(0, 10).Select(_ => key++)]));
            }

            world.Log.Append(shard, World.Flush(shard, segments[^1]));
        }

        await stuck.Task.WaitAsync(TimeSpan.FromSeconds(30));
        var flush = world.Log.Append(shard, new ManualFlushBody(new CollectionId(10), []));
        open.SetResult();
        await world.UntilAsync(s => World.IsFlushed(s, shard, flush));

        Assert.InRange(node.Role.BufferedBytesPeak, 10 * MessageBytes, 21 * MessageBytes);
        await Truth.CheckAsync(world, world.View.Current);
    }

    [Fact]
    public async Task Growing_buffers_over_budget_are_evicted_and_replayed_at_their_flush()
    {
        await using var world = new World();
        var asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        world.OnSeal = (_, _) =>
        {
            asked.TrySetResult();
            return default;
        };
        // Three segments of 40 messages each, and room for 50 messages: nothing is sealed until all rows are in the log.
        world.Options =
            world.Options with { BufferBytesMax = 50 * MessageBytes, SealPressureBytes = 30 * MessageBytes, FlushConcurrency = 1 };
        var shard = await world.CreateCollectionAsync(10);
        SegmentId[] segments = [await world.CreateSegmentAsync(shard), await world.CreateSegmentAsync(shard),
            await world.CreateSegmentAsync(shard)];
        long key = 1;
        for (var m = 0; m < 120; m++)
        {
            long[] keys = [.. Enumerable.Range(0, 10).Select(_ => key++)];
            if (m % 5 == 0)
            {
                world.Log.Append(shard, World.Delete(shard, keys[0] - 1), World.Insert(shard, segments[m % 3], keys));
            }
            else
            {
                world.Log.Append(shard, World.Insert(shard, segments[m % 3], keys));
            }
        }

        await using var node = world.Start();
        await world.ManualFlushAsync(shard, segments);

        await asked.Task.WaitAsync(TimeSpan.FromSeconds(30));
        // One segment more than the budget at most: the one that is read again.
        Assert.InRange(node.Role.BufferedBytesPeak, 50 * MessageBytes, 95 * MessageBytes);
        await Truth.CheckAsync(world, world.View.Current);
        Assert.All(segments, s => Assert.Equal(400, world.View.Current.FindSegment(new CollectionId(10), s)!.Rows));
    }

    [Fact]
    public async Task Running_flush_of_a_full_segment_does_not_seal_its_successor()
    {
        await using var world = new World();
        var (seals, uploads) = (0, 0);
        world.OnSeal = (_, _) =>
        {
            Interlocked.Increment(ref seals);
            return default;
        };
        world.Options = world.Options with { SealPressureBytes = 15 * MessageBytes };
        var shard = await world.CreateCollectionAsync(10);
        await using var node = world.Start();
        var bothUpload = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        node.Life.Hold = async what =>
        {
            if (what.StartsWith("put", StringComparison.Ordinal))
            {
                _ = Interlocked.Increment(ref uploads) == 2 && bothUpload.TrySetResult();
                await bothUpload.Task;
            }
        };
        foreach (var keys in Enumerable.Range(0, 200).Select(key => (long)key).Chunk(100))
        {
            var segment = await world.CreateSegmentAsync(shard);
            world.Log.Append(shard, World.Insert(shard, segment, keys));
            world.Log.Append(shard, World.Flush(shard, segment));
        }

        await world.ManualFlushAsync(shard);

        Assert.True(node.Role.BufferedBytesPeak >= world.Options.SealPressureBytes);
        Assert.Equal(0, seals);
    }

    /// <summary>D6: the shared read starts at the rows of the dropped collection, which have been truncated.</summary>
    [Fact]
    public async Task Evicted_segment_is_flushed_although_the_read_that_it_shares_fails()
    {
        await using var world = new World();
        world.Options = world.Options with { BufferBytesMax = 20 * MessageBytes, SealPressureBytes = long.MaxValue, FlushConcurrency = 1 };
        var segments = new List<(VChannel Shard, SegmentId Id, LogPosition Start)>();
        for (var id = 10; id < 40; id++)
        {
            var (shard, start) = (await world.CreateCollectionAsync(id), world.Log.End);
            segments.Add((shard, await world.CreateSegmentAsync(shard), start));
            var rows = segments.Count <= 2 ? 20 : 10; // The largest buffers are evicted first.
            world.Log.Append(shard, World.Insert(shard, segments[^1].Id, [.. Enumerable.Range(0, rows).Select(key => (long)key)]));
        }

        var (doomed, kept, blocker, idle) = (segments[0], segments[1], segments[^1], await world.CreateCollectionAsync(1));
        await using var node = world.Start();
        var inLine = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var isBlocked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        node.Life.Hold = what =>
            what.StartsWith("put", StringComparison.Ordinal) && isBlocked.TrySetResult() ? inLine.Task : Task.CompletedTask;
        world.Log.Append(blocker.Shard, World.Flush(blocker.Shard, blocker.Id));
        await isBlocked.Task.WaitAsync(TimeSpan.FromMinutes(1)); // It has the only slot, so the next two flushes wait in line.
        Array.ForEach([doomed, kept], segment => world.Log.Append(segment.Shard, World.Flush(segment.Shard, segment.Id)));
        await world.ManualFlushAsync(idle);
        var dropping = world.View.Current.FindCollection(doomed.Shard.Collection)! with { State = DdlState.Dropping };
        await world.Coordinator.PutAsync(CatalogKeys.Collection(dropping.Id), CatalogCodec.Encode(dropping));
        world.Log.TruncatedUntil = kept.Start;
        inLine.SetResult();

        await world.UntilAsync(s => s.FindSegment(kept.Shard.Collection, kept.Id) is { State: SegmentState.Flushed, Rows: 20 });
        Assert.False(node.Ended.IsCompleted);
    }

    /// <summary>Found by the simulation (seed 947).</summary>
    [Theory, InlineData(true), InlineData(false)]
    public async Task Evicted_rows_of_a_dropped_collection_or_partition_are_not_missed(bool isCollection)
    {
        await using var world = new World();
        world.Options = world.Options with { BufferBytesMax = 5 * MessageBytes, SealPressureBytes = long.MaxValue };
        var (doomed, other) = (await world.CreateCollectionAsync(10), await world.CreateCollectionAsync(11));
        var segment = await world.CreateSegmentAsync(doomed);
        for (var m = 0; m < 20; m++)
        {
            world.Log.Append(doomed, World.Insert(doomed, segment, [.. Enumerable.Range(m * 10, 10).Select(k => (long)k)]));
        }

        await using var node = world.Start();
        await world.ManualFlushAsync(other); // All rows have been read.
        var record = world.View.Current.FindCollection(new CollectionId(10))!;
        await world.Coordinator.PutAsync(CatalogKeys.Collection(record.Id), CatalogCodec.Encode(isCollection
            ? record with
            {
                State = DdlState.Dropping
            } : record with { Partitions = [record.Partitions[0] with { State = DdlState.Dropping }] }));
        world.Log.TruncatedUntil = world.Log.End;
        world.Log.Append(doomed, World.Flush(doomed, segment));

        var kept = await world.CreateSegmentAsync(other);
        world.Log.Append(other, World.Insert(other, kept, 1, 2, 3));
        await world.ManualFlushAsync(other, kept);
        Assert.False(node.Ended.IsCompleted);
        Assert.Equal(SegmentState.Growing, world.View.Current.FindSegment(new CollectionId(10), segment)!.State);
        Assert.Equal(3, world.View.Current.FindSegment(new CollectionId(11), kept)!.Rows);
    }
}
