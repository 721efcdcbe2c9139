using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Time;
using MiniMilvus.DataNode.Channels;
using MiniMilvus.DataNode.Garbage;
using MiniMilvus.DataNode.Planning;
using MiniMilvus.DataNode.Tests.Support;
using MiniMilvus.Segments;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.DataNode.Tests;

/// <summary>S8, S9, Q7: segments become one, in one step, with every delete that is old enough and none lost.</summary>
public sealed partial class CompactionTests
{
    private static readonly CollectionId Collection = new(10);
    private static readonly CompactionOptions Eager = new()
    {
        TriggerInterval = TimeSpan.FromMilliseconds(10),
        SegmentsMin = 2,
        LargestToRest = double.MaxValue,
        DropTolerance = TimeSpan.Zero,
    };

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public async Task Compaction_changes_no_answer_above_the_purge_timestamp(int seed)
    {
        await using var world = Compacting(Eager);
        await using var node = world.Start();
        var shard = await WrittenAsync(world, seed, segments: 5);
        var snapshot = await world.UntilAsync(s => Flushed(s).Count <= 1);
        await CompactionTruth.CheckAsync(world, snapshot, shard);
        Assert.Contains(snapshot.SegmentsOf(Collection).Values, s => s.State == SegmentState.Compacted);
        Assert.True(snapshot.SegmentsOf(Collection).Values.Max(s => s.PurgedUntil) > Timestamp.Zero);
    }

    [Fact]
    public async Task Counting_reads_each_delete_file_once_and_counts_each_row_once()
    {
        await using var world = new World();
        await using var node = world.Start();
        var shard = await world.CreateCollectionAsync(10);
        var segment = await world.CreateSegmentAsync(shard);
        world.Log.Append(shard, World.Insert(shard, segment, 1, 2, 3, 10_000));
        await world.ManualFlushAsync(shard, segment);
        for (var file = 1; file <= 20; file++)
        {
            world.Log.Append(shard, World.Delete(shard, [2, .. Enumerable.Range(100 * file, 10).Select(k => (long)k)]));
            await world.ManualFlushAsync(shard);
        }

        using var files = new CountingObjectStore(world.Objects);
        var dead = DeadRows.None;
        var record = world.View.Current.FindSegment(Collection, segment)!;
        var deletes = world.View.Current.DeleteFilesOf(shard).Values.OrderBy(f => f.From).ToList();
        Assert.Equal(20, deletes.Count);
        for (var known = 1; known <= deletes.Count; known++)
        {
            dead = await dead.CountAsync(files, world, record, deletes[..known], default);
        }

        Assert.Equal(deletes.Count, files.TotalsOf("deletes/10").Gets);
        Assert.Equal(1, dead.Total);
    }

    [Fact]
    public async Task Row_deleted_within_the_retention_time_survives_compaction()
    {
        await using var world = Compacting(Eager);
        world.Options = world.Options with { Retention = new RetentionOptions { RetentionDuration = TimeSpan.FromDays(365 * 100) } };
        await using var node = world.Start();
        var shard = await WrittenAsync(world, seed: 1, segments: 3);
        var snapshot = await world.UntilAsync(s => Flushed(s).Count == 1);
        var output = Assert.Single(Flushed(snapshot));
        Assert.Equal(Timestamp.Zero, output.PurgedUntil);
        Assert.Equal(LogPosition.Beginning, output.DeletesUntil);
        // However many compactions it took: some may have run before the last segment was there.
        Assert.Equal(world.Log.Messages.Sum(m => m.Body is InsertBody insert ? insert.Rows.Count : 0), output.Rows);
        await CompactionTruth.CheckAsync(world, snapshot, shard);
    }

    [Fact]
    public async Task Delete_during_a_compaction_is_not_lost()
    {
        await using var world = Compacting(Eager);
        var began = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var released = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var node = world.Start();
        node.Life.HoldCommit = commit =>
        {
            if (commit is not CommitCompaction)
            {
                return Task.CompletedTask;
            }

            began.TrySetResult();
            return released.Task;
        };
        var shard = await world.CreateCollectionAsync(10);
        foreach (var first in new[] { 0, 100 })
        {
            var segment = await world.CreateSegmentAsync(shard);
            world.Log.Append(shard, World.Insert(shard, segment, [.. Enumerable.Range(first, 10).Select(i => (long)i)]));
            await world.ManualFlushAsync(shard, segment);
        }

        await began.Task.WaitAsync(TimeSpan.FromSeconds(20));
        world.Log.Append(shard, World.Delete(shard, 3, 103));
        await world.ManualFlushAsync(shard); // In a file now, and below the checkpoint.
        world.Log.Append(shard, World.Delete(shard, 4));
        released.SetResult();
        var snapshot = await world.UntilAsync(s => Flushed(s).Count == 1);
        await world.ManualFlushAsync(shard);
        await CompactionTruth.CheckAsync(world, world.View.Current, shard);
        Assert.True(Flushed(snapshot)[0].DeletesUntil < snapshot.CheckpointOf(shard)!.Position);
    }

    [Fact]
    public async Task Segment_with_many_deletes_is_rewritten_and_an_empty_one_is_dropped()
    {
        await using var world = Compacting(Eager with { SmallProportion = 0, DeletedShare = 0.5, SegmentRowsMax = 4 });
        await using var node = world.Start();
        var shard = await world.CreateCollectionAsync(10);
        var segments = new List<SegmentId>();
        for (var i = 0; i < 3; i++)
        {
            segments.Add(await world.CreateSegmentAsync(shard));
            world.Log.Append(shard, World.Insert(shard, segments[i], [.. Enumerable.Range(i * 10, 4).Select(k => (long)k)]));
        }

        world.Log.Append(shard, World.Delete(shard, 0)); // a quarter
        world.Log.Append(shard, World.Delete(shard, 10, 11)); // the half
        world.Log.Append(shard, World.Delete(shard, 20, 21, 22, 23)); // all
        await world.ManualFlushAsync(shard, [.. segments]);
        var snapshot = await world.UntilAsync(s => s.SegmentsOf(Collection).Values.Count(r => r.State == SegmentState.Compacted) == 2);
        Assert.Equal([4, 2], Flushed(snapshot).Select(s => s.Rows));
        Assert.Equal(SegmentState.Flushed, snapshot.FindSegment(Collection, segments[0])!.State);
        var empty = snapshot.FindSegment(Collection, snapshot.FindSegment(Collection, segments[2])!.CompactedTo)!;
        Assert.Equal((SegmentState.Dropped, 0), (empty.State, empty.Rows));
        await CompactionTruth.CheckAsync(world, snapshot, shard);
    }

    /// <summary>F5: a fork from before the change needs the rows, however old they are.</summary>
    [Fact]
    public async Task New_time_to_live_expires_rows_as_of_its_change()
    {
        await using var world = Compacting(Eager);
        await using var node = world.Start();
        var shard = await world.CreateCollectionAsync(10);
        var record = (await world.UntilAsync(s => s.FindCollection(Collection) is not null)).FindCollection(Collection)!;
        var segment = await world.CreateSegmentAsync(shard);
        var changed = world.Log.Append(shard, World.Insert(shard, segment, 1, 2)).Plus(TimeSpan.FromSeconds(50));
        record = record with { Properties = record.Properties.Add(TimeToLive.Property, "1"), FormerTimesToLive = [new(null, changed)] };
        await world.Coordinator.PutAsync(CatalogKeys.Collection(Collection), CatalogCodec.Encode(record));
        world.Log.Pass(TimeSpan.FromSeconds(75));
        await world.ManualFlushAsync(shard, segment);

        var snapshot = await world.UntilAsync(s => s.FindSegment(Collection, segment)?.State == SegmentState.Compacted);
        Assert.Equal(changed, snapshot.SegmentsOf(Collection).Values.Max(s => s.PurgedUntil));
        Assert.Equal(Timestamp.Zero, Compaction.Expiry.Of(snapshot, Collection, shard, new Timestamp(changed.Value - 1)).Until);
    }

    [Fact]
    public async Task Expired_rows_are_purged_by_log_time_and_older_reads_are_refused()
    {
        await using var world = Compacting(Eager with { SmallProportion = 0, SegmentRowsMax = 4 });
        await using var node = world.Start();
        var shard = await world.CreateCollectionAsync(10);
        var record = (await world.UntilAsync(s => s.FindCollection(Collection) is not null)).FindCollection(Collection)!;
        var mortal = record with { Properties = record.Properties.SetItem(TimeToLive.Property, "60") };
        await world.Coordinator.PutAsync(CatalogKeys.Collection(Collection), CatalogCodec.Encode(mortal));
        var (old, half) = (await world.CreateSegmentAsync(shard), await world.CreateSegmentAsync(shard));
        world.Log.Append(shard, World.Insert(shard, old, 1, 2));
        var last = world.Log.Append(shard, World.Insert(shard, half, 3, 4));
        world.Log.Pass(TimeSpan.FromSeconds(50));
        world.Log.Append(shard, World.Insert(shard, half, 5, 6));
        await world.ManualFlushAsync(shard, old, half);
        Assert.Equal(2, Flushed(world.View.Current).Count); // the wall clock is half a century ahead of the log's
        world.Log.Pass(TimeSpan.FromSeconds(25));
        await world.ManualFlushAsync(shard);

        var snapshot = await world.UntilAsync(s => s.SegmentsOf(Collection).Values.Count(r => r.State == SegmentState.Compacted) == 2);
        var left = Assert.Single(Flushed(snapshot));
        Assert.Equal((2L, last.Plus(TimeSpan.FromSeconds(60))), (left.Rows, left.PurgedUntil));
        Assert.True(left.ExpiredUntil >= last && left.ExpiredUntil < left.MinTick);
        var empty = snapshot.FindSegment(Collection, snapshot.FindSegment(Collection, old)!.CompactedTo)!;
        Assert.Equal((SegmentState.Dropped, 0L), (empty.State, empty.Rows));
        Assert.True(empty.PurgedUntil > Timestamp.Zero);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Compaction_completes_after_a_crash_at_any_step_and_leftovers_are_collected()
    {
        var operations = await CrashedAsync(int.MaxValue, Fault.None);
        Assert.InRange(operations, 7, 200); // a number, the intent, three columns, the manifest, the commit
        for (var at = 0; at < operations; at++)
        {
            await CrashedAsync(at, Fault.CrashBefore);
            await CrashedAsync(at, Fault.CrashAfter);
        }
    }

    [Fact]
    public async Task Lost_replies_and_refusals_delay_a_compaction_but_change_nothing()
    {
        await using var world = Compacting(Eager);
        var random = new Random(5);
        var faults = Enumerable.Range(0, 10_000)
            .Select(_ => random.Next(3) switch { 0 => Fault.ReplyLost, 1 => Fault.Refused, _ => Fault.None })
            .ToArray();
        await using var node = world.Start((_, n) => faults[n]);
        var shard = await WrittenAsync(world, seed: 9, segments: 3);
        var snapshot = await world.UntilAsync(s => Flushed(s).Count == 1);
        await CompactionTruth.CheckAsync(world, snapshot, shard);
    }

    [Fact]
    public async Task Data_node_that_lost_the_channel_commits_no_compaction()
    {
        await using var world = Compacting(Eager);
        var began = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var released = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var old = world.Start();
        old.Life.HoldCommit = commit =>
        {
            if (commit is not CommitCompaction)
            {
                return Task.CompletedTask;
            }

            began.TrySetResult();
            return released.Task;
        };
        var shard = await WrittenAsync(world, seed: 2, segments: 3);
        await began.Task.WaitAsync(TimeSpan.FromSeconds(20));
        world.Options = world.Options with { Compaction = Eager with { IsAutomatic = false } };
        await using var next = world.Start();
        await world.DeposeFirstAsync();
        await world.ManualFlushAsync(shard);
        released.SetResult();
        await old.DisposeAsync(); // behind what it was about to commit
        Assert.DoesNotContain(world.View.Current.SegmentsOf(Collection).Values, s => s.State == SegmentState.Compacted);
        await CompactionTruth.CheckAsync(world, world.View.Current, shard);
    }

    [Fact]
    public async Task Input_keeps_its_files_while_a_query_node_serves_it() // D6
    {
        await using var world = Compacting(Eager with { DropTolerance = TimeSpan.FromHours(1) });
        await using (world.Start())
        {
            await WrittenAsync(world, seed: 3, segments: 3);
            await world.UntilAsync(s => Flushed(s).Count == 1);
        }

        var inputs = world.View.Current.SegmentsOf(Collection).Values.Where(s => s.State == SegmentState.Compacted).ToList();
        var loaded = world.View.Current.Collections[Collection] with { IsLoaded = true };
        await world.Coordinator.PutAsync(CatalogKeys.Collection(Collection), CatalogCodec.Encode(loaded));
        world.Options = world.Options with { Compaction = Eager };

        await CollectAsync(world, rounds: 3, served: inputs[0].Id);
        Assert.NotNull(await world.Objects.HeadAsync(inputs[0].ManifestPath, default));
        Assert.Null(await world.Objects.HeadAsync(inputs[1].ManifestPath, default));

        await CollectAsync(world, rounds: 3);
        Assert.Null(await world.Objects.HeadAsync(inputs[0].ManifestPath, default));
    }

    [Fact]
    public async Task Requested_compaction_is_executed_and_recorded()
    {
        await using var world = Compacting(Eager with { IsAutomatic = false });
        await using var node = world.Start();
        var shard = await WrittenAsync(world, seed: 3, segments: 3);
        var inputs = Flushed(world.View.Current).Select(s => s.Id).ToList();
        await AskAsync(world, 7, new CompactionPlan(shard, new PartitionId(1), [.. inputs], CompactionPlanState.Executing, SegmentId.None),
            new CompactionPlan(shard, new PartitionId(1), [new SegmentId(999)], CompactionPlanState.Executing, SegmentId.None));
        var snapshot = await world.UntilAsync(s => s.Compactions.TryGetValue(7, out var c) && c.IsCompleted);
        var plans = snapshot.Compactions[7].Plans;
        Assert.Equal([CompactionPlanState.Completed, CompactionPlanState.Completed], plans.Select(p => p.State));
        Assert.Equal(SegmentId.None, plans[1].Output); // Its input is gone, so it had nothing to do.
        Assert.Equal(Assert.Single(Flushed(snapshot)).Id, plans[0].Output);
        await CompactionTruth.CheckAsync(world, snapshot, shard);
    }

    [Fact]
    public async Task Applied_delete_files_and_unreachable_compacted_segments_are_forgotten()
    {
        await using var world = Compacting(Eager with { IsAutomatic = false });
        VChannel shard;
        await using (world.Start())
        {
            shard = await WrittenAsync(world, seed: 6, segments: 3);
        }

        world.Options = world.Options with { Compaction = Eager }; // now every delete is there to be applied
        await using (world.Start())
        {
            await world.UntilAsync(s => Flushed(s).Count == 1);
        }

        var inputs = world.View.Current.SegmentsOf(Collection).Values.Where(s => s.State == SegmentState.Compacted).ToList();
        // A reader that still needs the log holds the records, and not the files.
        var needed = System.Text.Encoding.ASCII.GetBytes(inputs.Min(s => s.Start).ToString());
        await world.Coordinator.PutAsync(CatalogKeys.Readers(World.PChannel) + "5", needed);
        await CollectAsync(world, rounds: 3);
        var known = (await world.View.RefreshAsync(default)).SegmentsOf(Collection).Values;
        Assert.Equal(inputs.Select(s => s.Id), known.Where(s => s.State == SegmentState.Compacted).Select(s => s.Id));
        await world.Coordinator.RemoveAsync(CatalogKeys.Readers(World.PChannel) + "5");
        await CollectAsync(world, rounds: 3);
        var snapshot = await world.View.RefreshAsync(default);
        Assert.Equal(Flushed(snapshot), snapshot.SegmentsOf(Collection).Values);
        Assert.Empty(snapshot.DeleteFilesOf(shard));
        await CompactionTruth.CheckAsync(world, snapshot, shard);
    }

    [Fact]
    public async Task Purge_record_is_kept_after_a_compaction_without_rows()
    {
        await using var world = Compacting(Eager);
        await using (world.Start())
        {
            var shard = await world.CreateCollectionAsync(10);
            foreach (var first in new[] { 0, 100 })
            {
                var segment = await world.CreateSegmentAsync(shard);
                long[] keys = [first, first + 1];
                world.Log.Append(shard, World.Insert(shard, segment, keys));
                world.Log.Append(shard, World.Delete(shard, keys));
                await world.ManualFlushAsync(shard, segment);
                await world.UntilAsync(s => Flushed(s).Count == 0
                    && s.SegmentsOf(Collection).Values.Any(o => o.State == SegmentState.Dropped && o.CompactedFrom.Contains(segment)));
            }
        }

        var purged = world.View.Current.SegmentsOf(Collection).Values.Max(s => s.PurgedUntil);
        Assert.True(purged > Timestamp.Zero);
        await CollectAsync(world, rounds: 3);
        var witness = Assert.Single((await world.View.RefreshAsync(default)).SegmentsOf(Collection).Values);
        Assert.Equal((SegmentState.Dropped, purged), (witness.State, witness.PurgedUntil));
    }

    private static World Compacting(CompactionOptions options)
    {
        var world = new World();
        world.Options = world.Options with { Compaction = options };
        return world;
    }

    private static List<SegmentRecord> Flushed(CatalogSnapshot snapshot) =>
        [.. snapshot.SegmentsOf(Collection).Values.Where(s => s.State == SegmentState.Flushed)];

    private static Task AskAsync(World world, long id, params CompactionPlan[] plans) =>
        world.Coordinator.PutAsync(
            CatalogKeys.Compaction(Collection, id),
            CatalogCodec.Encode(new CompactionRecord(id, Collection, Timestamp.Zero, [.. plans])));

    /// <summary>Inserts, deletes and upserts over several segments, each flushed, with deletes that come before and after.</summary>
    private static async Task<VChannel> WrittenAsync(World world, int seed, int segments)
    {
        var shard = await world.CreateCollectionAsync(10);
        await WriteAsync(world, shard, new Random(seed), segments);
        return shard;
    }

    private static async Task WriteAsync(World world, VChannel shard, Random random, int segments)
    {
        for (var s = 0; s < segments; s++)
        {
            var segment = await world.CreateSegmentAsync(shard);
            for (var i = 0; i < 4; i++)
            {
                var keys = Enumerable.Range(0, 6).Select(_ => (long)random.Next(60)).Distinct().ToArray();
                switch (random.Next(3))
                {
                    case 0:
                        world.Log.Append(shard, World.Insert(shard, segment, keys));
                        break;
                    case 1:
                        world.Log.Append(shard, World.Delete(shard, keys), World.Insert(shard, segment, keys)); // an upsert
                        break;
                    default:
                        world.Log.Append(shard, World.Insert(shard, segment, keys));
                        world.Log.Append(shard, World.Delete(shard, keys[..3]));
                        break;
                }
            }

            await world.ManualFlushAsync(shard, segment);
        }
    }

    /// <summary>
    /// One life that crashes once compaction has begun, one that goes on. Returns the operations of the first life from there.
    /// </summary>
    private static async Task<int> CrashedAsync(int crashAt, Fault crash)
    {
        await using var world = Compacting(Eager with { IsAutomatic = false });
        VChannel shard;
        await using (world.Start())
        {
            shard = await WrittenAsync(world, seed: 8, segments: 3);
        }

        world.Options = world.Options with { Compaction = Eager };
        var count = 0;
        var first = world.Start((step, _) => IsCompaction(step) && count++ == crashAt ? crash : Fault.None);
        if (crashAt == int.MaxValue)
        {
            await world.UntilAsync(s => Flushed(s).Count == 1);
            await first.DisposeAsync();
            return count;
        }

        await first.Ended.ContinueWith(static _ => { }, TaskScheduler.Default).WaitAsync(TimeSpan.FromSeconds(20));
        await first.DisposeAsync();
        await using (world.Start())
        {
            await world.UntilAsync(s => Flushed(s).Count == 1);
        }

        await CollectAsync(world, rounds: 3);
        var snapshot = await world.View.RefreshAsync(default);
        await CompactionTruth.CheckAsync(world, snapshot, shard);
        var output = Assert.Single(snapshot.SegmentsOf(Collection).Values);
        await foreach (var file in world.Objects.ListAsync("segments/", default))
        {
            Assert.Contains($"/{output.Id}/", file.Key, StringComparison.Ordinal);
        }

        return count;
    }

    private static bool IsCompaction(string step) =>
        step is "ids" or "commit BeginCompaction" or "commit CommitCompaction"
        || step.StartsWith("put segments/", StringComparison.Ordinal);

    private static async Task CollectAsync(World world, int rounds, params SegmentId[] served)
    {
        var term = await world.Coordinator.AcquireDataChannelAsync(1, World.PChannel, default);
        var retry = new Retry(world.Time, world.Options.RetryDelayMin, world.Options.RetryDelayMax);
        using var lease = new ChannelLease(World.PChannel, term, world.Coordinator, retry);
        var collector = new GarbageCollector(
            world.View, [lease], world.Objects, new LiveAttempts(), world.Time, new Metrics(new MemoryQuota(1)), NullLogger.Instance,
            world.Options) { FindServed = (_, _) => Task.FromResult(served.ToHashSet()) };
        for (var i = 0; i < rounds; i++)
        {
            await collector.CollectAsync(lease, default);
        }
    }
}
