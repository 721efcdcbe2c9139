using System.Buffers;
using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Rows;
using MiniMilvus.DataNode.Channels;
using MiniMilvus.DataNode.Garbage;
using MiniMilvus.DataNode.Tests.Support;
using MiniMilvus.Segments;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.DataNode.Tests;

/// <summary>
/// Files of flushed segments and of deletes that are damaged or lost: the log has what was in them as long as it reaches.
/// </summary>
public sealed class RepairTests
{
    private static readonly CollectionId Collection = new(10);

    [Theory, InlineData(false), InlineData(true)]
    public async Task Damaged_segment_files_are_rewritten_from_the_log_with_the_same_rows(bool isLost)
    {
        await using var world = new World();
        await using var node = world.Start();
        var (segment, record) = await FlushedAsync(world);
        var index = new SegmentIndexRecord(5, FakeLog.Vector, "index", 1);
        var before = await ReadAsync(world, record);
        await DamageAsync(world, before.Column, isLost);
        await world.Coordinator.PutAsync(
            CatalogKeys.Segment(Collection, segment), CatalogCodec.Encode(record with { IsDamaged = true, Indexes = [index] }));

        var repaired = (await world.UntilAsync(
            s => s.FindSegment(Collection, segment) is { IsDamaged: false } now && now.ManifestPath != record.ManifestPath))
            .FindSegment(Collection, segment)!;
        var after = await ReadAsync(world, repaired);
        Assert.Equal((before.Keys, before.Vectors, before.Ticks), (after.Keys, after.Vectors, after.Ticks));
        Assert.Equal(record with { ManifestPath = repaired.ManifestPath, Indexes = [] }, repaired with { Indexes = [] });
        Assert.Equal(index, Assert.Single(repaired.Indexes));
    }

    [Fact]
    public async Task Repair_is_done_again_when_the_log_was_lost_in_the_middle_and_has_come_back()
    {
        await using var world = new World();
        await using var node = world.Start();
        var (segment, record) = await FlushedAsync(world);
        var taken = 0;
        node.Life.HoldCommit = async commit =>
        {
            if (commit is CommitFlush && Interlocked.Exchange(ref taken, 1) == 0)
            {
                await world.Coordinator.AcquireDataChannelAsync(99, World.PChannel, default);
            }
        };
        await DamageAsync(world, (await ReadAsync(world, record)).Column, isLost: true);
        await world.Coordinator.PutAsync(CatalogKeys.Segment(Collection, segment), CatalogCodec.Encode(record with { IsDamaged = true }));
        await world.UntilAsync(
            s => s.FindSegment(Collection, segment) is { IsDamaged: false } now && now.ManifestPath != record.ManifestPath);
        Assert.Equal(1, taken);
    }

    [Fact]
    public async Task Segment_with_unusable_files_is_rewritten_and_then_indexed()
    {
        await using var world = new World();
        await using var node = world.Start();
        var (segment, record) = await FlushedAsync(world);
        await DamageAsync(world, (await ReadAsync(world, record)).Column, isLost: false);
        var collection = world.View.Current.FindCollection(Collection)!;
        var hnsw = new IndexRecord
        {
            Id = 500, Name = "v", Field = FakeLog.Vector, IndexType = "HNSW", Params = ImmutableSortedDictionary<string, string>.Empty
        };
        await world.Coordinator.PutAsync(CatalogKeys.Collection(Collection), CatalogCodec.Encode(collection with { Indexes = [hnsw] }));

        var indexed = await world.UntilAsync(s => s.FindSegment(Collection, segment) is { IsDamaged: false, Indexes.Length: 1 });
        Assert.NotEqual(record.ManifestPath, indexed.FindSegment(Collection, segment)!.ManifestPath);
    }

    [Fact]
    public async Task Damaged_files_beyond_the_log_are_left_unchanged_and_do_not_block_other_repairs()
    {
        await using var world = new World();
        await using var node = world.Start();
        var (lost, first) = await FlushedAsync(world);
        world.Log.TruncatedUntil = first.End;
        var (segment, second) = await FlushedAsync(world, first.Channel);
        foreach (var record in new[] { first, second })
        {
            await DamageAsync(world, (await ReadAsync(world, record)).Column, isLost: true);
            await world.Coordinator.PutAsync(
                CatalogKeys.Segment(Collection, record.Id), CatalogCodec.Encode(record with { IsDamaged = true }));
        }

        var repaired = await world.UntilAsync(
            s => s.FindSegment(Collection, segment) is { IsDamaged: false } now && now.ManifestPath != second.ManifestPath);
        Assert.Equal(first with { IsDamaged = true, Indexes = [] }, repaired.FindSegment(Collection, lost)! with { Indexes = [] });
        Assert.False(node.Ended.IsCompleted);
    }

    /// <summary>
    /// The delete is in no file any more once the segment has been rid of the row. What that segment becomes together with a younger one
    /// says that it lacks all deletes; made again from the log it must not have the row all the same (S8).
    /// </summary>
    [Fact]
    public async Task Segment_that_is_rewritten_from_the_log_brings_back_no_row_whose_delete_is_gone()
    {
        await using var world = new World();
        world.Options = world.Options with
        {
            Compaction = new CompactionOptions
            {
                TriggerInterval = TimeSpan.FromMilliseconds(10), SegmentsMin = 2, LargestToRest = double.MaxValue,
                DropTolerance = TimeSpan.Zero,
            },
        };
        VChannel shard;
        await using (world.Start())
        {
            shard = await world.CreateCollectionAsync(10);
            var first = await world.CreateSegmentAsync(shard);
            world.Log.Append(shard, World.Insert(shard, first, 1, 2, 3));
            world.Log.Append(shard, World.Delete(shard, 2));
            await world.ManualFlushAsync(shard, first);
            await world.UntilAsync(s => Flushed(s) is [{ Rows: 2 }]);
        }

        // A reader that still needs the log holds the records of what was compacted.
        await world.Coordinator.PutAsync(CatalogKeys.Readers(World.PChannel) + "5", "0/0"u8.ToArray());
        var term = await world.Coordinator.AcquireDataChannelAsync(1, World.PChannel, default);
        var retry = new Retry(world.Time, world.Options.RetryDelayMin, world.Options.RetryDelayMax);
        using (var lease = new ChannelLease(World.PChannel, term, world.Coordinator, retry))
        {
            await new GarbageCollector(world.View, [lease], world.Objects, new LiveAttempts(), world.Time,
                new Metrics(new MemoryQuota(1)), NullLogger.Instance, world.Options).CollectAsync(lease, default);
        }

        Assert.Empty((await world.View.RefreshAsync(default)).DeleteFilesOf(shard));
        await using var node = world.Start();
        var second = await world.CreateSegmentAsync(shard);
        world.Log.Append(shard, World.Insert(shard, second, 4, 5));
        await world.ManualFlushAsync(shard, second);
        var output = Flushed(await world.UntilAsync(s => Flushed(s) is [{ Rows: 4 }]))[0];

        var damaged = CatalogCodec.Encode(output with { IsDamaged = true });
        await world.Coordinator.PutAsync(CatalogKeys.Segment(Collection, output.Id), damaged);
        var repaired = await world.UntilAsync(s =>
            s.FindSegment(Collection, output.Id) is { IsDamaged: false } now && now.ManifestPath != output.ManifestPath);
        var stored = await Truth.StoredAsync(world.Objects, repaired.FindSegment(Collection, output.Id)!);
        Assert.Equal([1L, 3, 4, 5], stored.Select(r => r.Key));
        await CompactionTruth.CheckAsync(world, repaired, shard);

        static List<SegmentRecord> Flushed(CatalogSnapshot snapshot) =>
            [.. snapshot.SegmentsOf(Collection).Values.Where(s => s.State == SegmentState.Flushed)];
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Damaged_delete_files_are_rewritten_from_the_log_byte_for_byte(bool isLost)
    {
        await using var world = new World();
        world.Options = world.Options with { DeleteCountMax = 2 }; // The transaction is cut between two files.
        await using var node = world.Start();
        var shard = await world.CreateCollectionAsync(Collection.Value);
        world.Log.Append(shard, World.Delete(shard, 1, 2), World.Delete(shard, 3, 4));
        await world.ManualFlushAsync(shard);
        Assert.Equal(2, world.View.Current.DeleteFilesOf(shard).Count);
        for (var round = 0; round < 2; round++)
        {
            foreach (var (id, file) in world.View.Current.DeleteFilesOf(shard))
            {
                var whole = (await world.Objects.GetAsync(file.Path, default)).ToArray();
                await DamageAsync(world, file.Path, isLost);
                await world.Coordinator.PutAsync(
                    CatalogKeys.DeleteFile(Collection, shard, id), CatalogCodec.Encode(file with { IsDamaged = true }));

                var repaired = (await world.UntilAsync(s => s.DeleteFilesOf(shard)[id].Path != file.Path)).DeleteFilesOf(shard)[id];
                Assert.Equal(file with { Path = repaired.Path }, repaired);
                Assert.Equal(whole, (await world.Objects.GetAsync(repaired.Path, default)).ToArray());
            }
        }
    }

    [Fact]
    public async Task Damaged_delete_file_beyond_the_log_is_named_and_keeps_its_record()
    {
        using var errors = new FirstError();
        await using var world = new World { Loggers = errors };
        await using var node = world.Start();
        var shard = await world.CreateCollectionAsync(Collection.Value);
        world.Log.Append(shard, World.Delete(shard, 1, 2));
        await world.ManualFlushAsync(shard);
        var file = Assert.Single(world.View.Current.DeleteFilesOf(shard).Values);
        world.Log.TruncatedUntil = file.Until;
        await DamageAsync(world, file.Path, isLost: true);
        await world.Coordinator.PutAsync(
            CatalogKeys.DeleteFile(Collection, shard, file.Id), CatalogCodec.Encode(file with { IsDamaged = true }));

        var error = await errors.Text.WaitAsync(TimeSpan.FromSeconds(30));
        Assert.Contains(file.Path, error, StringComparison.Ordinal);
        Assert.Contains($"expected a position from {file.Until} on", error, StringComparison.Ordinal);
        Assert.Equal(file with { IsDamaged = true }, (await world.View.RefreshAsync(default)).DeleteFilesOf(shard)[file.Id]);
        Assert.False(node.Ended.IsCompleted);
    }

    private static async Task<(SegmentId Segment, SegmentRecord Record)> FlushedAsync(World world, VChannel? channel = null)
    {
        var shard = channel ?? await world.CreateCollectionAsync(Collection.Value);
        var segment = await world.CreateSegmentAsync(shard);
        world.Log.Append(shard, World.Insert(shard, segment, 1, 2, 3));
        world.Log.Append(shard, World.Insert(shard, segment, 4, 5));
        await world.ManualFlushAsync(shard, segment);
        return (segment, world.View.Current.FindSegment(Collection, segment)!);
    }

    private static async Task<(string Column, string Keys, string Vectors, string Ticks)> ReadAsync(World world, SegmentRecord record)
    {
        var reader = await SegmentReader.OpenAsync(world.Objects, record.ManifestPath, default);
        var vectors = (FloatVectorColumn)await reader.ReadColumnAsync(FakeLog.Vector, default);
        var keys = (ScalarColumn<long>)await reader.ReadColumnAsync(FakeLog.Key, default);
        return (reader.Manifest.Files.First(f => f.Field == FakeLog.Vector).Path,
            string.Join(' ', keys.Values.ToArray()), string.Join(' ', vectors.Values.ToArray()),
            string.Join(' ', (await reader.ReadTicksAsync(default)).ToArray()));
    }

    private static async Task DamageAsync(World world, string path, bool isLost)
    {
        var bytes = (await world.Objects.GetAsync(path, default)).ToArray();
        await world.Objects.DeleteAsync(path, default);
        if (!isLost)
        {
            bytes[100] ^= 1;
            await world.Objects.PutAsync(path, new ReadOnlySequence<byte>(bytes), PutCondition.Always, default);
        }
    }
}
