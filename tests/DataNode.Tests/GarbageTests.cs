using System.Buffers;
using System.Collections.Immutable;
using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Schema;
using MiniMilvus.DataNode.Channels;
using MiniMilvus.DataNode.Garbage;
using MiniMilvus.DataNode.Tests.Support;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.DataNode.Tests;

/// <summary>D1, S9: a file is deleted only if it was dropped, replaced or abandoned.</summary>
public sealed class GarbageTests
{
    private static readonly IndexRecord Hnsw = new()
    {
        Id = 500, Name = "v", Field = FakeLog.Vector, IndexType = "HNSW", Metric = MetricType.L2,
        Params = ImmutableSortedDictionary<string, string>.Empty
    };

    [Fact]
    public async Task Unreferenced_files_are_deleted_and_all_others_kept()
    {
        await using var world = new World();
        var (shard, segment) = await FlushedAsync(world);
        var growing = await world.CreateSegmentAsync(shard);
        var kept = await KeysAsync(world);
        string[] garbage =
        [
            $"segments/10/1/{segment}/100-7.col", $"segments/10/1/{segment}/manifest-7.json", $"segments/10/1/{segment}/index/500-8.idx",
            $"segments/10/1/{growing}/100-5.col", $"deletes/10/{shard.Name}/9.del", $"segments/10/1/{segment}/index/500-8.idx.cold",
            $"segments/10/1/{segment}/102.graph", "segments/10/77/78/102.graph", // has its index; of a dropped partition
            $"segments/10/1/{segment}/index/500-8.idx.blocks",
        ];
        string[] others =
        [
            "segments/10/1/999/100-3.col", // no record
            "segments/10/1/999/102.graph", "segments/10/77/999999999/102.graph", // the segment, or its partition too, is very new
            $"segments/10/1/{growing}/100-6.col", $"segments/10/1/{growing}/manifest-6.json", // complete, and not replaced yet
            $"segments/10/1/{segment}/100-999999999.col", // of an attempt that is yet to come
            $"segments/10/1/{segment}/note.txt", $"segments/10/1/{growing}/102.graph",
            ObjectPaths.ColdIndexOf(kept.Single(ObjectPaths.IsIndexFile)), $"segments/10/1/{segment}/index/500-999999999.idx.cold",
            "deletes/10/p9_10v0/9.del", "segments/11/1/1/100-3.col", kept.Single(ObjectPaths.IsIndexFile) + ".blocks",
        ];
        foreach (var key in garbage.Concat(others))
        {
            await PutAsync(world, key);
        }

        using var lease = await LeaseAsync(world);
        Assert.Equal(garbage.Length, await Collector(world, lease, new LiveAttempts()).CollectAsync(lease, default));
        Assert.Equal(kept.Concat(others).Order(StringComparer.Ordinal), (await KeysAsync(world)).Order(StringComparer.Ordinal));
        Assert.Equal(0, await Collector(world, lease, new LiveAttempts()).CollectAsync(lease, default));
    }

    [Theory]
    [InlineData(".json")]
    [InlineData(".del")]
    public async Task Unreferenced_files_are_kept_while_a_file_that_they_may_have_replaced_is_missing(string missing)
    {
        await using var world = new World();
        var (shard, segment) = await FlushedAsync(world);
        await world.Objects.DeleteAsync((await KeysAsync(world)).Single(k => k.EndsWith(missing, StringComparison.Ordinal)), default);
        await PutAsync(world, $"segments/10/1/{segment}/manifest-7.json");
        await PutAsync(world, $"deletes/10/{shard.Name}/9.del");
        using var lease = await LeaseAsync(world);
        Assert.Equal(0, await Collector(world, lease, new LiveAttempts()).CollectAsync(lease, default));
    }

    [Fact]
    public async Task Collection_that_only_the_log_knows_keeps_its_files()
    {
        await using var world = new World();
        world.Options = world.Options with { GarbageInterval = TimeSpan.FromMilliseconds(1) };
        var (lost, _) = await FlushedAsync(world);
        var before = await KeysAsync(world);
        await world.Coordinator.RemoveAsync(CatalogKeys.Collection(lost.Collection));
        await world.Coordinator.RemoveAsync(CatalogKeys.Checkpoint(lost));
        await world.Coordinator.RemoveAsync(CatalogKeys.LogCheckpoint(lost.PChannel));
        await using var node = world.Start();
        var other = await world.CreateCollectionAsync(11);
        await world.ManualFlushAsync(other);

        // Three deletions in a row enclose a whole pass.
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        foreach (var garbage in Enumerable.Range(1, 3).Select(i => $"deletes/11/{other.Name}/{i}.del"))
        {
            await PutAsync(world, garbage);
            while ((await KeysAsync(world)).Contains(garbage))
            {
                await Task.Delay(1, limit.Token);
            }
        }

        Assert.Equal(before, await KeysAsync(world));
    }

    [Fact]
    public async Task Discarded_index_file_is_deleted()
    {
        await using var world = new World();
        var (shard, segment) = await FlushedAsync(world);
        var record = world.View.Current.FindSegment(new CollectionId(10), segment)!;
        await world.Coordinator.PutAsync(
            CatalogKeys.Segment(record.Collection, segment), CatalogCodec.Encode(record with { Indexes = [] }));
        using var lease = await LeaseAsync(world);
        Assert.Equal(1, await Collector(world, lease, new LiveAttempts()).CollectAsync(lease, default));
        Assert.DoesNotContain(record.Indexes[0].Path, await KeysAsync(world));
        Assert.Contains(record.ManifestPath, await KeysAsync(world));
        Assert.Equal(shard, record.Channel);
    }

    [Fact]
    public async Task File_of_a_dropped_index_is_deleted_and_its_replacement_kept()
    {
        await using var world = new World();
        var (_, segment) = await FlushedAsync(world);
        var record = world.View.Current.FindSegment(new CollectionId(10), segment)!;
        var dropped = record.Indexes.Single();
        var collection = world.View.Current.FindCollection(record.Collection)!;
        var kept = new SegmentIndexRecord(
            501, dropped.Field, ObjectPaths.IndexFile(record.Collection, record.Partition, segment, 501, 3), 1);
        await PutAsync(world, kept.Path);
        await world.Coordinator.PutAsync(
            CatalogKeys.Segment(record.Collection, segment), CatalogCodec.Encode(record with { Indexes = [dropped, kept] }));
        await world.Coordinator.PutAsync(
            CatalogKeys.Collection(record.Collection), CatalogCodec.Encode(collection with { Indexes = [Hnsw with { Id = 501 }] }));
        using var lease = await LeaseAsync(world);
        Assert.Equal(0, await Collector(world, lease, new LiveAttempts()).CollectAsync(lease, default));
        Assert.Equal(1, await Collector(world, lease, new LiveAttempts()).CollectAsync(lease, default));
        Assert.Equal(kept, Assert.Single((await world.View.RefreshAsync(default)).FindSegment(record.Collection, segment)!.Indexes));
        Assert.DoesNotContain(dropped.Path, await KeysAsync(world));
        Assert.Contains(kept.Path, await KeysAsync(world));
    }

    /// <summary>As where rows are replaced soon after they came, and older ones stay: every load would read all deletes ever.</summary>
    [Fact]
    public async Task Delete_files_of_other_keys_are_not_kept_for_a_segment_that_is_never_compacted()
    {
        await using var world = new World();
        VChannel shard;
        await using (world.Start())
        {
            shard = await world.CreateCollectionAsync(10);
            var segment = await world.CreateSegmentAsync(shard);
            world.Log.Append(shard, World.Insert(shard, segment, 10, 20, 30));
            await world.ManualFlushAsync(shard, segment);
            foreach (var key in new[] { 9, 20, 31, 32, 33 })
            {
                world.Log.Append(shard, World.Delete(shard, key));
                await world.ManualFlushAsync(shard);
            }
        }

        Assert.Equal(5, world.View.Current.DeleteFilesOf(shard).Count);
        using var lease = await LeaseAsync(world);
        await Collector(world, lease, new LiveAttempts()).CollectAsync(lease, default);
        var kept = Assert.Single((await world.View.RefreshAsync(default)).DeleteFilesOf(shard).Values);
        Assert.Equal(new KeyRange(20, 20), kept.Keys);
    }

    [Fact]
    public async Task Segments_of_a_dropped_partition_are_deleted_with_their_files()
    {
        await using var world = new World();
        var (_, segment) = await FlushedAsync(world);
        var collection = world.View.Current.FindCollection(new CollectionId(10))!;
        await world.Coordinator.PutAsync(CatalogKeys.Collection(collection.Id), CatalogCodec.Encode(collection with
        {
            Partitions = [collection.Partitions[0] with { State = DdlState.Dropping }],
        }));
        using var lease = await LeaseAsync(world);
        await Collector(world, lease, new LiveAttempts()).CollectAsync(lease, default); // the drop has not come to its end
        Assert.Equal(SegmentState.Flushed, (await world.View.RefreshAsync(default)).FindSegment(collection.Id, segment)!.State);

        await world.Coordinator.PutAsync(CatalogKeys.Collection(collection.Id), CatalogCodec.Encode(collection with { Partitions = [] }));
        await Collector(world, lease, new LiveAttempts()).CollectAsync(lease, default);
        Assert.Contains(await KeysAsync(world), k => k.StartsWith("segments/", StringComparison.Ordinal)); // a record names them still
        await Collector(world, lease, new LiveAttempts()).CollectAsync(lease, default);
        Assert.DoesNotContain(await KeysAsync(world), k => k.StartsWith("segments/", StringComparison.Ordinal));
    }

    /// <summary>The drop has listed the files before. Of a collection that this node never wrote to nothing is touched.</summary>
    [Fact]
    public async Task Files_written_while_their_collection_was_dropped_are_deleted()
    {
        await using var world = new World();
        var shard = await world.CreateCollectionAsync(10);
        using var lease = await LeaseAsync(world);
        await lease.CommitAsync(new DiscardDeletes(shard, lease.Term, new CollectionId(10), []), default);
        await world.Coordinator.RemoveAsync(CatalogKeys.Collection(new CollectionId(10)));
        await PutAsync(world, "segments/10/1/2/index/500-7.idx");
        await PutAsync(world, $"deletes/10/{shard.Name}/9.del");
        await PutAsync(world, "segments/11/1/2/index/500-7.idx");
        Assert.Equal(2, await Collector(world, lease, new LiveAttempts()).CollectAsync(lease, default));
        Assert.Equal(["segments/11/1/2/index/500-7.idx"], await KeysAsync(world));
    }

    [Fact]
    public async Task Collection_created_during_a_pass_keeps_its_files()
    {
        await using var world = new World();
        var old = await world.CreateCollectionAsync(10);
        await PutAsync(world, $"deletes/10/{old.Name}/9.del");
        using var lease = await LeaseAsync(world);
        using var slow = new Incarnation(world.Coordinator, world.Objects, (_, _) => Fault.None);
        slow.Hold = async _ =>
        {
            slow.Hold = null;
            var shard = await world.CreateCollectionAsync(11);
            await PutAsync(world, "segments/11/1/2/index/500-7.idx");
            await lease.CommitAsync(new DiscardDeletes(shard, lease.Term, new CollectionId(11), []), default);
        };
        await Collector(world, lease, new LiveAttempts(), slow).CollectAsync(lease, default);
        Assert.Equal(["segments/11/1/2/index/500-7.idx"], await KeysAsync(world));
    }

    [Fact]
    public async Task Damaged_file_is_deleted_and_does_not_block_others()
    {
        await using var world = new World();
        var (_, segment) = await FlushedAsync(world);
        var disk = new SimulatedDisk(TimeProvider.System, 1);
        var files = await LocalObjectStore.OpenAsync(disk.Mount(), "", default);
        string[] garbage = [$"segments/10/1/{segment}/index/500-7.idx", $"segments/10/1/{segment}/index/500-8.idx"];
        var kept = await KeysAsync(world);
        foreach (var key in garbage.Concat(kept))
        {
            await files.PutAsync(key, new ReadOnlySequence<byte>(new byte[] { 1 }), PutCondition.Always, default);
        }

        disk.Damage(garbage[0], 3, 0x80); // in the footer
        using var lease = await LeaseAsync(world);
        Assert.Equal(2, await Collector(world, lease, new LiveAttempts(), files).CollectAsync(lease, default));
        Assert.Equal(kept, await files.ListKeysAsync("", default));
    }

    [Fact]
    public async Task Files_of_running_uploads_are_kept_and_all_files_while_an_attempt_is_unknown()
    {
        await using var world = new World();
        var (_, segment) = await FlushedAsync(world);
        var key = $"segments/10/1/{segment}/index/500-7.idx";
        await PutAsync(world, key);
        using var lease = await LeaseAsync(world);
        var live = new LiveAttempts();
        var collector = Collector(world, lease, live);
        using (var attempt = live.Begin())
        {
            Assert.Null(await collector.CollectAsync(lease, default));
            attempt.SetNumber(7);
            Assert.Equal(0, await collector.CollectAsync(lease, default));
            Assert.Contains(key, await KeysAsync(world));
        }

        Assert.Equal(1, await collector.CollectAsync(lease, default));
        Assert.DoesNotContain(key, await KeysAsync(world));
    }

    [Theory]
    [InlineData(100, 0)]
    [InlineData(50, 1)]
    public async Task Files_of_replaced_segments_are_deleted_sooner_when_they_pile_up(int replacedMegabytes, int kept)
    {
        await using var world = new World();
        var (_, segment) = await FlushedAsync(world);
        var record = world.View.Current.FindSegment(new CollectionId(10), segment)!;
        using var lease = await LeaseAsync(world);
        var compacted = record with
        {
            State = SegmentState.Compacted, Bytes = (long)replacedMegabytes << 20,
            CompactedAt = (await lease.NowAsync(default)).Minus(TimeSpan.FromMinutes(1))
        };
        await world.Coordinator.PutAsync(CatalogKeys.Segment(record.Collection, segment), CatalogCodec.Encode(compacted));
        await Collector(world, lease, new LiveAttempts()).CollectAsync(lease, default);
        Assert.Equal(kept, (await KeysAsync(world)).Count(k => k == record.ManifestPath));
    }

    [Fact]
    public async Task Deadline_survives_a_restart_and_causes_one_collection()
    {
        await using var world = new World();
        var (_, segment) = await FlushedAsync(world);
        var record = world.View.Current.FindSegment(new CollectionId(10), segment)!;
        using var lease = await LeaseAsync(world);
        world.Options = world.Options with { GarbageInterval = TimeSpan.FromHours(1) };
        var collector = Collector(world, lease, new LiveAttempts());

        Assert.InRange(await CollectAsync(minutesAgo: 4), TimeSpan.FromMinutes(1), TimeSpan.FromMinutes(6.1));
        Assert.Contains(record.ManifestPath, await KeysAsync(world));
        Assert.Equal(TimeSpan.MaxValue, await CollectAsync(minutesAgo: 11));
        Assert.Empty(await KeysAsync(world));

        await PutAsync(world, record.ManifestPath); // Only another listing could find it.
        await collector.CollectDueAsync(isFullScan: false, default);
        Assert.Single(await KeysAsync(world));

        async Task<TimeSpan> CollectAsync(int minutesAgo)
        {
            var at = (await lease.NowAsync(default)).Minus(TimeSpan.FromMinutes(minutesAgo));
            var compacted = record with { State = SegmentState.Compacted, CompactedAt = at, End = new LogPosition(99, 0) };
            await world.Coordinator.PutAsync(CatalogKeys.Segment(record.Collection, segment), CatalogCodec.Encode(compacted));
            await world.View.RefreshAsync(default);
            return await collector.CollectDueAsync(isFullScan: false, default);
        }
    }

    [Theory]
    [InlineData(true, true, 32, true)]
    [InlineData(false, true, 32, false)]
    [InlineData(true, false, 32, false)]
    [InlineData(true, true, 1000, false)]
    public async Task Local_backlog_waits_only_for_the_index_and_for_backups(bool isLocal, bool isIndexed, long liveMegabytes, bool isDue)
    {
        await using var world = new World();
        var (_, segment) = await FlushedAsync(world);
        var flushed = world.View.Current.FindSegment(new CollectionId(10), segment)!;
        var output = flushed with { Id = new SegmentId(9999), Bytes = liveMegabytes << 20, Indexes = isIndexed ? flushed.Indexes : [] };
        var input = flushed with { State = SegmentState.Compacted, Bytes = 1 << 30, CompactedTo = output.Id, CompactedAt = new(1UL << 50) };
        await world.Coordinator.PutAsync(CatalogKeys.Segment(input.Collection, input.Id), CatalogCodec.Encode(input));
        await world.Coordinator.PutAsync(CatalogKeys.Segment(input.Collection, output.Id), CatalogCodec.Encode(output));
        var view = await world.View.RefreshAsync(default);

        var horizon = new DropTolerance(new(), isLocal, world.Time)
            .HorizonOf(view, SharedFiles.Of(view), input.Collection, World.PChannel, input.CompactedAt.Plus(TimeSpan.FromSeconds(5)));

        Assert.Equal(isDue, GarbageFiles.IsPastDropTolerance(input, horizon.OfFiles(input)));
    }

    [Fact]
    public async Task Data_node_that_lost_the_channel_deletes_nothing()
    {
        await using var world = new World();
        var (_, segment) = await FlushedAsync(world);
        await PutAsync(world, $"segments/10/1/{segment}/index/500-7.idx");
        using var old = await LeaseAsync(world);
        using var next = await LeaseAsync(world);
        var before = await KeysAsync(world);
        var error = await Assert.ThrowsAsync<MiniMilvusException>(
            () => Collector(world, old, new LiveAttempts()).CollectAsync(old, default));
        Assert.Equal(ErrorKind.Fenced, error.Kind);
        Assert.Equal(before, await KeysAsync(world));
    }

    [Fact]
    public async Task Running_data_node_collects_garbage_periodically()
    {
        await using var world = new World();
        world.Options = world.Options with { GarbageInterval = TimeSpan.FromMilliseconds(1) };
        var (_, segment) = await FlushedAsync(world);
        var before = await KeysAsync(world);
        var garbage = $"segments/10/1/{segment}/index/500-7.idx";
        await PutAsync(world, garbage);
        var gone = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var node = world.Start((step, _) =>
        {
            if (step.Contains("delete", StringComparison.OrdinalIgnoreCase))
            {
                gone.TrySetResult();
            }

            return Fault.None;
        });
        await gone.Task.WaitAsync(TimeSpan.FromSeconds(20));
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(20));
        while ((await KeysAsync(world)).Contains(garbage))
        {
            await Task.Delay(1, limit.Token); // the step is told of before it happens
        }

        Assert.Equal(before, await KeysAsync(world));
    }

    private static async Task<(VChannel Shard, SegmentId Segment)> FlushedAsync(World world)
    {
        await using var node = world.Start();
        var shard = await world.CreateCollectionAsync(10, Hnsw);
        var segment = await world.CreateSegmentAsync(shard);
        world.Log.Append(shard, World.Insert(shard, segment, 1, 2, 3));
        world.Log.Append(shard, World.Delete(shard, 2));
        await world.ManualFlushAsync(shard, segment);
        await world.UntilAsync(s => s.FindSegment(new CollectionId(10), segment)?.Indexes.IsEmpty == false);
        return (shard, segment);
    }

    internal static async Task<ChannelLease> LeaseAsync(World world) =>
        new(World.PChannel, await world.Coordinator.AcquireDataChannelAsync(1, World.PChannel, default), world.Coordinator,
            new Retry(world.Time, world.Options.RetryDelayMin, world.Options.RetryDelayMax));

    internal static GarbageCollector Collector(World world, ChannelLease lease, LiveAttempts live, IObjectStore? files = null) =>
        new(world.View, [lease], files ?? world.Objects, live, world.Time, new Metrics(new MemoryQuota(1)), NullLogger.Instance,
            world.Options);

    private static Task PutAsync(World world, string key) =>
        world.Objects.PutAsync(key, new ReadOnlySequence<byte>(new byte[] { 1 }), PutCondition.Always, default).AsTask();

    private static async Task<List<string>> KeysAsync(World world)
    {
        var keys = new List<string>();
        await foreach (var info in world.Objects.ListAsync("", default))
        {
            keys.Add(info.Key);
        }

        return keys;
    }
}
