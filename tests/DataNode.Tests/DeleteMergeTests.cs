using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.DataNode.Channels;
using MiniMilvus.DataNode.Compaction;
using MiniMilvus.DataNode.Deletes;
using MiniMilvus.DataNode.Garbage;
using MiniMilvus.DataNode.Tests.Support;
using MiniMilvus.Segments;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.DataNode.Tests;

/// <summary>S7: delete files are merged, and every read finds the same rows as before, whatever crashes.</summary>
public sealed class DeleteMergeTests
{
    private static readonly CollectionId Collection = new(10);

    /// <summary>Merges delete files as soon as there are a few, and leaves segments alone.</summary>
    private static readonly CompactionOptions Merging = new()
    {
        TriggerInterval = TimeSpan.FromMilliseconds(10),
        SegmentsMin = 30,
        DeletedShare = 1,
        DeleteFilesMin = 3,
        DropTolerance = TimeSpan.Zero,
    };

    /// <summary>As with keys that are texts: no range of keys tells that a file and a segment have nothing in common.</summary>
    [Fact]
    public async Task Files_and_deletes_that_a_load_reads_stay_few_over_many_flushes()
    {
        await using var world = Compacting(Merging with { DeleteFilesMin = 10 });
        await using var node = world.Start();
        var shard = await world.CreateCollectionAsync(10);
        var segment = await world.CreateSegmentAsync(shard);
        const int rows = 50;
        world.Log.Append(shard, World.Insert(shard, segment, [-1, .. Enumerable.Range(0, rows - 2).Select(k => (long)k), long.MaxValue]));
        await world.ManualFlushAsync(shard, segment);
        var deletes = 0;
        for (var flush = 1; flush <= 200; flush++)
        {
            // The same few rows again and again, and keys that no row has.
            long[] keys = [flush % 5, 1000 + flush, 2000 + flush, 3000 + flush];
            world.Log.Append(shard, World.Delete(shard, keys));
            deletes += keys.Length;
            await world.ManualFlushAsync(shard);
            if (flush % 50 == 0)
            {
                // Without merges it would never come: by now there are fifty files more.
                await world.UntilAsync(s => s.DeleteFilesOf(shard).Count < 10 && s.DeleteFilesOf(shard).Values.Sum(f => f.Deletes) < rows);
            }
        }

        Assert.Equal(800, deletes);
        await CompactionTruth.CheckAsync(world, world.View.Current, shard);
    }

    /// <summary>With young deletes too, which no compaction may apply yet: reads at every tick find what the log says.</summary>
    [Theory, InlineData(1, true), InlineData(2, true), InlineData(3, false), InlineData(4, false)]
    public async Task Merged_delete_files_change_no_answer_at_any_time(int seed, bool isOld)
    {
        await using var world = Compacting(Merging);
        world.Options = world.Options with
        {
            Retention = new RetentionOptions { RetentionDuration = isOld ? TimeSpan.FromSeconds(10) : TimeSpan.FromDays(365 * 100) },
        };
        await using var node = world.Start();
        var shard = await world.CreateCollectionAsync(10);
        await WriteAsync(world, shard, seed, segments: 4);
        var snapshot = await world.UntilAsync(s => IsMerged(s, shard));
        Assert.Equal(4, Flushed(snapshot).Count);
        await CompactionTruth.CheckAsync(world, snapshot, shard);
    }

    /// <summary>No sealed segment needs them yet.</summary>
    [Fact]
    public async Task Deletes_of_rows_that_are_still_growing_are_kept()
    {
        await using var world = Compacting(Merging);
        world.Options = world.Options with { DeleteCountMax = 2 };
        await using var node = world.Start();
        var shard = await world.CreateCollectionAsync(10);
        var segment = await world.CreateSegmentAsync(shard);
        world.Log.Append(shard, World.Insert(shard, segment, 1, 2, 3, 4, 5, 6, 7));
        foreach (var key in new[] { 1, 3, 5 })
        {
            world.Log.Append(shard, World.Delete(shard, key, key + 1));
            await world.UntilAsync(s => s.DeleteFilesOf(shard).Values.Sum(f => f.Deletes) == key + 1);
        }

        // Shards are looked at in order: what the next one does not need is gone, so this one has been looked at.
        var next = await world.CreateCollectionAsync(20);
        foreach (var files in new[] { 1, 2 })
        {
            world.Log.Append(next, World.Delete(next, 1, 2));
            await world.UntilAsync(s => s.DeleteFilesOf(next).Count == files);
        }

        world.Log.Append(next, World.Delete(next, 1, 2));
        await world.UntilAsync(s => s.DeleteFilesOf(next).IsEmpty);
        Assert.Equal(6, world.View.Current.DeleteFilesOf(shard).Values.Sum(f => f.Deletes));
        await world.ManualFlushAsync(shard, segment);
        await CompactionTruth.CheckAsync(world, world.View.Current, shard);
    }

    [Theory, InlineData(1), InlineData(2), InlineData(3)]
    public async Task Segments_and_delete_files_are_compacted_beside_each_other(int seed)
    {
        await using var world = Compacting(Merging with { SegmentsMin = 3, DeletedShare = 0.3, DeleteFilesMin = 2 });
        await using var node = world.Start();
        var shard = await world.CreateCollectionAsync(10);
        await WriteAsync(world, shard, seed, segments: 8);
        var snapshot = await world.UntilAsync(s => Flushed(s).Count < 3 && s.DeleteFilesOf(shard).Count < 8);
        await CompactionTruth.CheckAsync(world, snapshot, shard);
    }

    [Fact]
    public async Task Merge_completes_after_a_crash_at_any_step_and_leftovers_are_collected()
    {
        var operations = await CrashedAsync(int.MaxValue, Fault.None);
        Assert.InRange(operations, 3, 50); // a number, the file, the commit
        for (var at = 0; at < operations; at++)
        {
            await CrashedAsync(at, Fault.CrashBefore);
            await CrashedAsync(at, Fault.CrashAfter);
        }
    }

    [Fact]
    public async Task Lost_replies_and_refusals_delay_a_merge_but_change_nothing()
    {
        await using var world = Compacting(Merging);
        var random = new Random(5);
        var faults = Enumerable.Range(0, 10_000)
            .Select(_ => random.Next(3) switch { 0 => Fault.ReplyLost, 1 => Fault.Refused, _ => Fault.None })
            .ToArray();
        await using var node = world.Start((_, n) => faults[n]);
        var shard = await world.CreateCollectionAsync(10);
        await WriteAsync(world, shard, seed: 9, segments: 3);
        await CompactionTruth.CheckAsync(world, await world.UntilAsync(s => IsMerged(s, shard)), shard);
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Damaged_merged_file_is_rewritten_from_the_log_with_every_delete_that_is_needed(bool isMatched)
    {
        await using var world = Compacting(Merging);
        await using var node = world.Start();
        var shard = await world.CreateCollectionAsync(10);
        await WriteAsync(world, shard, seed: 3, segments: 3);
        var merged = (await world.UntilAsync(s => IsMerged(s, shard))).DeleteFilesOf(shard).Values.First(f => f.Matched is not null);
        await world.Objects.DeleteAsync(merged.Path, default);
        merged = merged with { IsDamaged = true, Matched = isMatched ? merged.Matched : 0 };
        await world.Coordinator.PutAsync(CatalogKeys.DeleteFile(Collection, shard, merged.Id), CatalogCodec.Encode(merged));
        var snapshot = await world.UntilAsync(s => s.DeleteFilesOf(shard).Values.All(f => !f.IsDamaged && f.Path != merged.Path));
        await CompactionTruth.CheckAsync(world, snapshot, shard);
    }

    /// <summary>Of each row the first delete that takes it away, by a search from end to end.</summary>
    [Theory, InlineData(1, false), InlineData(2, true)]
    public void Deletes_that_rows_need_are_found_among_all(int seed, bool isText)
    {
        var random = new Random(seed);
        const int deletes = 400;
        var keys = Enumerable.Range(0, deletes).Select(_ => (long)random.Next(60)).ToArray();
        var ticks = Enumerable.Range(0, deletes).Select(i => 1000L + i).ToArray();
        var partitions = Enumerable.Range(0, deletes).Select(_ => random.Next(3) == 0 ? PartitionId.All.Value : random.Next(2)).ToArray();
        var before = ticks.Select(t => random.Next(4) == 0 ? t - random.Next(100) : t).ToArray();
        var batch = new DeleteBatch(Collection, default, default, Keys(keys), ticks, partitions) { Before = before };
        var match = new DeleteMatch(batch);
        var needed = new SortedSet<int>();
        for (var partition = 0; partition < 2; partition++)
        {
            var (rows, born) = (Enumerable.Range(0, 100).Select(_ => (long)random.Next(80)).ToArray(), new long[100]);
            for (var row = 0; row < rows.Length; row++)
            {
                born[row] = random.Next(900, 1500);
                var first = Enumerable.Range(0, deletes).Where(i => keys[i] == rows[row] && before[i] > born[row]
                    && (partitions[i] == PartitionId.All.Value || partitions[i] == partition)).Take(1);
                needed.UnionWith(first);
            }

            var segment = new SegmentRecord
            {
                Id = new SegmentId(1), Collection = Collection, Partition = new PartitionId(partition), Channel = default,
                State = SegmentState.Flushed,
            };
            match.Add(new KeptRows(segment, null!, Keys(rows), born));
        }

        Assert.InRange(needed.Count, 20, 200);
        Assert.Equal(needed.ToArray(), match.NeededIndexes());

        Column Keys(long[] numbers) => isText
            ? new StringColumn(FakeLog.Key, numbers.Select(n => $"key {n}").ToArray())
            : new ScalarColumn<long>(FakeLog.Key, DataType.Int64, numbers);
    }

    private static World Compacting(CompactionOptions options)
    {
        var world = new World();
        world.Options = world.Options with { Compaction = options };
        return world;
    }

    private static List<SegmentRecord> Flushed(CatalogSnapshot snapshot) =>
        [.. snapshot.SegmentsOf(Collection).Values.Where(s => s.State == SegmentState.Flushed)];

    private static bool IsMerged(CatalogSnapshot snapshot, VChannel shard) =>
        snapshot.DeleteFilesOf(shard) is { Count: > 0 and < 3 } files && files.Values.Any(f => f.Matched > 0);

    /// <summary>Segments with inserts and upserts of keys far and near, and delete files behind each.</summary>
    private static async Task WriteAsync(World world, VChannel shard, int seed, int segments)
    {
        var random = new Random(seed);
        for (var s = 0; s < segments; s++)
        {
            var segment = await world.CreateSegmentAsync(shard);
            world.Log.Append(shard, World.Insert(shard, segment, -1, 1000 + s, long.MaxValue - s)); // these stay
            for (var i = 0; i < 3; i++)
            {
                var keys = Keys();
                world.Log.Append(shard, World.Delete(shard, keys), World.Insert(shard, segment, keys[1..])); // an upsert
            }

            await world.ManualFlushAsync(shard, segment);
            for (var i = 0; i < 3; i++)
            {
                world.Log.Append(shard, World.Delete(shard, Keys()));
                await world.ManualFlushAsync(shard);
            }
        }

        long[] Keys() => [.. Enumerable.Range(0, 6).Select(_ => (long)random.Next(40)).Distinct()];
    }

    /// <summary>
    /// One life that crashes once merges have begun, one that goes on. Returns the operations of the first life from there.
    /// </summary>
    private static async Task<int> CrashedAsync(int crashAt, Fault crash)
    {
        await using var world = Compacting(Merging with { IsAutomatic = false });
        VChannel shard;
        await using (world.Start())
        {
            shard = await world.CreateCollectionAsync(10);
            await WriteAsync(world, shard, seed: 8, segments: 2);
        }

        world.Options = world.Options with { Compaction = Merging };
        var count = 0;
        var first = world.Start((step, _) => IsMerge(step) && count++ == crashAt ? crash : Fault.None);
        if (crashAt == int.MaxValue)
        {
            await world.UntilAsync(s => IsMerged(s, shard));
            await first.DisposeAsync();
            return count;
        }

        await first.Ended.ContinueWith(static _ => { }, TaskScheduler.Default).WaitAsync(TimeSpan.FromSeconds(20));
        await first.DisposeAsync();
        await using (world.Start())
        {
            await world.UntilAsync(s => IsMerged(s, shard));
        }

        await CollectAsync(world);
        var snapshot = await world.View.RefreshAsync(default);
        await CompactionTruth.CheckAsync(world, snapshot, shard);
        var named = snapshot.DeleteFilesOf(shard).Values.Select(f => f.Path).Order(StringComparer.Ordinal);
        Assert.Equal(named, (await KeysAsync(world)).Order(StringComparer.Ordinal));
        return count;
    }

    private static bool IsMerge(string step) =>
        step is "ids" or "commit MergeDeletes" or "commit DiscardDeletes" || step.StartsWith("put deletes/", StringComparison.Ordinal);

    private static async Task<List<string>> KeysAsync(World world)
    {
        var keys = new List<string>();
        await foreach (var info in world.Objects.ListAsync("deletes/", default))
        {
            keys.Add(info.Key);
        }

        return keys;
    }

    private static async Task CollectAsync(World world)
    {
        var term = await world.Coordinator.AcquireDataChannelAsync(1, World.PChannel, default);
        var retry = new Retry(world.Time, world.Options.RetryDelayMin, world.Options.RetryDelayMax);
        using var lease = new ChannelLease(World.PChannel, term, world.Coordinator, retry);
        var collector = new GarbageCollector(
            world.View, [lease], world.Objects, new LiveAttempts(), world.Time, new Metrics(new MemoryQuota(1)), NullLogger.Instance,
            world.Options);
        for (var round = 0; round < 3; round++)
        {
            await collector.CollectAsync(lease, default);
        }
    }
}
