using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Time;
using MiniMilvus.StreamingNode.Ticks;

namespace MiniMilvus.StreamingNode.Tests;

public sealed class ChannelOwnerTests
{
    [Fact]
    public async Task Ack_waits_for_the_durability_of_all_earlier_appends()
    {
        await using var world = new OwnerWorld();
        var owner = await world.OpenAsync();
        await owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(0, 1)], default);
        world.Log.IsInstant = false;
        var first = owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(1, 1)], default).AsTask();
        var second = owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(2, 1)], default).AsTask();
        var signal = owner.SignalAsync(Timestamp.Zero, default).AsTask();
        while (world.Log.Count < world.Log.Durable + 2)
        {
            await Task.Yield();
        }

        // Nothing is durable yet (W1, T1). What came early would come within that time.
        await NoneOfAsync(first, second, signal);
        world.Log.Release(1);
        var ack = await first;
        // The second is not durable, so no tick above it is published (W2, T1).
        await NoneOfAsync(second, signal);
        world.Log.Release(1);
        Assert.True((await second).Position > ack.Position);
        Assert.True(await signal > (await second).Tick);
    }

    [Fact]
    public async Task Older_schema_that_arrives_late_does_not_replace_a_newer_one()
    {
        await using var world = new OwnerWorld();
        var owner = await world.OpenAsync();
        foreach (var version in new[] { 3, 2 })
        {
            var change = new SchemaChangeBody(OwnerWorld.Collection, OwnerWorld.Schema with { Version = version });
            await owner.AppendAsync(OwnerWorld.Channel, [change], default);
        }

        await owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(0, 1, schemaVersion: 3)], default);
        var refused = await Assert.ThrowsAsync<MiniMilvusException>(
            async () => await owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(1, 1, schemaVersion: 2)], default));
        Assert.Equal(ErrorReason.SchemaMismatch, refused.Reason);
    }

    [Theory]
    [InlineData(10, 1 << 20)]
    [InlineData(1000, 10 * sizeof(long))]
    public async Task CreateSegment_precedes_the_first_row_and_Flush_follows_the_last(long rowsMax, long bytesMax)
    {
        var options = new StreamingNodeOptions { SegmentRowsMax = rowsMax, SegmentBytesMax = bytesMax };
        await using var world = new OwnerWorld { Options = options };
        var owner = await world.OpenAsync();
        for (var i = 0; i < 5; i++)
        {
            await owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(i * 4, 4)], default);
        }

        var open = new HashSet<SegmentId>();
        var sealedIds = new HashSet<SegmentId>();
        foreach (var message in await world.StoredAsync())
        {
            switch (message.Body)
            {
                case CreateSegmentBody created:
                    Assert.True(open.Add(created.Segment));
                    break;
                case InsertBody insert:
                    var isAlive = open.Contains(insert.Segment) && !sealedIds.Contains(insert.Segment);
                    Assert.True(isAlive, $"row of segment {insert.Segment} outside its life (S1)");
                    break;
                case FlushBody flush:
                    Assert.True(sealedIds.Add(flush.Segment));
                    break;
            }
        }

        Assert.Equal(3, open.Count);
        Assert.Equal(2, sealedIds.Count);
        Assert.Equal(3, world.Coordinator.Commits.OfType<RegisterGrowing>().Count());
    }

    [Fact]
    public async Task Stale_schema_unknown_shard_and_wrong_term_write_nothing()
    {
        await using var world = new OwnerWorld();
        var owner = await world.OpenAsync();
        var before = world.Log.Count;
        var stale = await Assert.ThrowsAsync<MiniMilvusException>(
            async () => await owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(0, 1, schemaVersion: 2)], default));
        Assert.Equal(ErrorReason.SchemaMismatch, stale.Reason);
        var nowhere = VChannel.Of(OwnerWorld.PChannel, new CollectionId(99), 0);
        var unknown = await Assert.ThrowsAsync<MiniMilvusException>(
            async () => await owner.AppendAsync(nowhere, [OwnerWorld.Rows(0, 1)], default));
        Assert.Equal(ErrorReason.ChannelNotFound, unknown.Reason);
        Assert.Equal(before, world.Log.Count);
        await owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(0, 1)], default);
    }

    [Fact]
    public async Task Rows_and_deletes_of_a_dropped_partition_are_refused()
    {
        await using var world = new OwnerWorld();
        var owner = await world.OpenAsync();
        await owner.AppendAsync(OwnerWorld.Channel, [new DropPartitionBody(OwnerWorld.Collection, OwnerWorld.Partition)], default);
        foreach (var body in new MessageBody[] { OwnerWorld.Rows(0, 1), OwnerWorld.Delete(0) })
        {
            var refused = await Assert.ThrowsAsync<MiniMilvusException>(
                async () => await owner.AppendAsync(OwnerWorld.Channel, [body], default));
            Assert.Equal(ErrorReason.PartitionNotFound, refused.Reason);
        }

        var all = OwnerWorld.Delete(0) with { Partition = PartitionId.All };
        await owner.AppendAsync(OwnerWorld.Channel, [all], default);
    }

    [Fact]
    public async Task Refused_append_leaves_the_segment_unchanged()
    {
        await using var world = new OwnerWorld();
        var owner = await world.OpenAsync();
        world.Log.RefuseNext = MiniMilvusException.Invalid("too large");
        var e = await Assert.ThrowsAsync<MiniMilvusException>(
            () => owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(0, 1)], default).AsTask());
        Assert.Equal("too large", e.Message);
        await owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(0, 1)], default);
        var stored = await world.StoredAsync();
        var insert = Assert.IsType<InsertBody>(stored[^1].Body);
        Assert.Equal(insert.Segment, Assert.IsType<CreateSegmentBody>(stored[^2].Body).Segment);
    }

    /// <summary>A segment that is registered and never begins would be shown as growing for good.</summary>
    [Fact]
    public async Task Refused_append_registers_no_segment()
    {
        await using var world = new OwnerWorld();
        var owner = await world.OpenAsync();
        world.Log.IsFull = true;
        for (var i = 0; i < 3; i++)
        {
            var append = owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(0, 1)], default).AsTask();
            Assert.Equal(ErrorReason.DiskFull, (await Assert.ThrowsAsync<MiniMilvusException>(() => append)).Reason);
        }

        Assert.Empty(world.Coordinator.Commits);
        world.Log.IsFull = false;
        await owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(0, 1)], default);
        Assert.IsType<RegisterGrowing>(Assert.Single(world.Coordinator.Commits));
    }

    [Fact]
    public async Task Stale_term_stops_the_owner_and_publishes_no_tick()
    {
        await using var world = new OwnerWorld();
        var owner = await world.OpenAsync();
        var before = world.Log.Count;
        world.Coordinator.Newest = new Term(2);
        await Assert.ThrowsAsync<MiniMilvusException>(async () => await owner.SignalAsync(Timestamp.Zero, default));
        var e = await Assert.ThrowsAsync<MiniMilvusException>(
            async () => await owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(0, 1)], default));
        Assert.Equal(ErrorKind.Fenced, e.Kind);
        Assert.Equal(before, world.Log.Count);
    }

    [Fact]
    public async Task Failed_log_fails_every_later_append_and_the_next_term_continues_after_the_durable_end()
    {
        await using var world = new OwnerWorld();
        var owner = await world.OpenAsync();
        await owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(0, 4)], default);
        world.Log.IsInstant = false;
        var lost = owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(4, 4)], default).AsTask();
        while (world.Log.Count == world.Log.Durable)
        {
            await Task.Yield();
        }

        world.Log.FailPending(new IOException("EIO"));
        Assert.Equal(ErrorKind.OutcomeUnknown, (await Assert.ThrowsAsync<MiniMilvusException>(() => lost)).Kind);
        await Assert.ThrowsAnyAsync<Exception>(() => owner.Running);
        var fenced = await Assert.ThrowsAsync<MiniMilvusException>(
            async () => await owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(8, 1)], default));
        Assert.Equal(ErrorKind.Fenced, fenced.Kind);

        world.Log.IsInstant = true;
        var next = await world.OpenAsync(term: 2, withCollection: false);
        await next.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(20, 4)], default);
        var inserts = (await world.StoredAsync()).Select(m => m.Body).OfType<InsertBody>().ToList();
        Assert.Equal(2, inserts.Count);
        Assert.Equal(inserts[0].Segment, inserts[1].Segment);
    }

    [Fact]
    public async Task Open_transaction_is_rolled_back_before_the_first_tick_of_the_next_term()
    {
        await using var world = new OwnerWorld();
        var owner = await world.OpenAsync();
        await owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(0, 1)], default);
        await owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Delete(0), OwnerWorld.Rows(0, 1)], default);
        var whole = await world.StoredAsync();
        Assert.IsType<CommitTransactionBody>(whole[^1].Body);
        world.Log.CutTo(world.Log.Count - 1);

        var next = await world.OpenAsync(term: 2, withCollection: false);
        var stored = await world.StoredAsync();
        Assert.IsType<RollbackTransactionBody>(stored[^2].Body);
        Assert.IsType<TimeTickBody>(stored[^1].Body);
        Assert.All(stored.Zip(stored.Skip(1)), p => Assert.True(p.First.TimeTick < p.Second.TimeTick, "ticks rise across terms (T6)"));
        await next.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(5, 1)], default);
    }

    [Fact]
    public async Task ManualFlush_seals_and_names_every_growing_segment()
    {
        await using var world = new OwnerWorld();
        var owner = await world.OpenAsync();
        await owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(0, 1)], default);
        var result = await owner.AppendAsync(OwnerWorld.Channel, [new ManualFlushBody(OwnerWorld.Collection, [])], default);
        var sealedId = Assert.Single(result.Sealed);
        var stored = await world.StoredAsync();
        Assert.Equal(sealedId, Assert.IsType<FlushBody>(stored[^2].Body).Segment);
        Assert.Equal([sealedId], Assert.IsType<ManualFlushBody>(stored[^1].Body).Segments.ToArray());
        var again = await owner.AppendAsync(OwnerWorld.Channel, [new ManualFlushBody(OwnerWorld.Collection, [])], default);
        Assert.Empty(again.Sealed);
    }

    [Fact]
    public async Task Append_is_refused_with_a_retriable_error_if_the_backlog_is_full()
    {
        await using var world = new OwnerWorld { Options = new StreamingNodeOptions { BacklogBytesMax = 0 } };
        var owner = await world.OpenAsync();
        await owner.AppendAsync(OwnerWorld.Channel, [new CreateCollectionBody(OwnerWorld.Collection, OwnerWorld.Schema)], default);
        var e = await Assert.ThrowsAsync<MiniMilvusException>(
            async () => await owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(0, 1)], default));
        Assert.Equal(ErrorReason.RateLimited, e.Reason);
        Assert.True(e.IsRetriable);
    }

    [Fact]
    public async Task Appends_are_delayed_in_proportion_to_the_backlog_until_a_checkpoint_advances()
    {
        var time = new ManualTime();
        await using var world = new OwnerWorld
        {
            Time = time,
            Options = new StreamingNodeOptions
            {
                BacklogBytesMax = 1000 << 20,
                BacklogSlowFrom = 0.5,
                BacklogDelayMax = TimeSpan.FromSeconds(10),
            },
        };
        var owner = await world.OpenAsync();
        var end = owner.Confirmed;
        owner.Backlog.Add(end, 750 << 20);
        var slowed = owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(0, 1)], default).AsTask();
        using var impatient = new CancellationTokenSource();
        var abandoned = owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(1, 1)], impatient.Token).AsTask();
        Assert.Equal(2, owner.Throttle.Delayed);
        impatient.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => abandoned);
        time.Advance(TimeSpan.FromSeconds(4.9));
        Assert.False(slowed.IsCompleted);
        time.Advance(TimeSpan.FromSeconds(0.2));
        await slowed;

        owner.Backlog.Add(end, 251 << 20);
        var error = await Assert.ThrowsAsync<MiniMilvusException>(
            () => owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(2, 1)], default).AsTask());
        Assert.Equal((ErrorReason.RateLimited, true), (error.Reason, error.IsRetriable));
        Assert.Contains($"expected at most {1000 << 20} unflushed bytes in its log", error.Message, StringComparison.Ordinal);
        Assert.Contains($"found {owner.Backlog.Bytes}", error.Message, StringComparison.Ordinal);
        Assert.Equal(1, owner.Throttle.Rejected);

        owner.Backlog.Release(end.Next);
        await owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(2, 1)], default);
        Assert.Equal((2, 1), (owner.Throttle.Delayed, owner.Throttle.Rejected));
    }

    /// <summary>Q8: only a flush or a drop lets the log be truncated, so refusing them too would refuse everything for good.</summary>
    [Fact]
    public async Task Full_log_refuses_rows_but_accepts_flushes_and_drops()
    {
        await using var world = new OwnerWorld { Options = new StreamingNodeOptions { BacklogBytesMax = 1 << 20 } };
        var owner = await world.OpenAsync();
        await owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(0, 1)], default);
        owner.Backlog.Add(owner.Confirmed, 2 << 20);
        world.Log.IsFull = true;
        await Assert.ThrowsAsync<MiniMilvusException>(
            () => owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(1, 1)], default).AsTask());
        await owner.AppendAsync(OwnerWorld.Channel, [new ManualFlushBody(OwnerWorld.Collection, [])], default);
        await owner.AppendAsync(OwnerWorld.Channel, [new DropCollectionBody(OwnerWorld.Collection)], default);
        Assert.Single((await world.StoredAsync()).Select(m => m.Body).OfType<FlushBody>());
        Assert.False(owner.Running.IsCompleted);
    }

    /// <summary>Q8: without an owner nobody flushes, drops or truncates.</summary>
    [Fact]
    public async Task Owner_opens_on_a_full_log_and_accepts_flushes()
    {
        await using var world = new OwnerWorld();
        var first = await world.OpenAsync();
        await first.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(0, 1)], default);
        world.Log.IsFull = true;
        var owner = await world.OpenAsync(term: 2, withCollection: false);
        await owner.AppendAsync(OwnerWorld.Channel, [new ManualFlushBody(OwnerWorld.Collection, [])], default);
        Assert.Single((await world.StoredAsync()).Select(m => m.Body).OfType<FlushBody>());
    }

    [Fact]
    public async Task Transaction_is_refused_whole_if_the_log_is_full_and_never_interrupted_once_admitted()
    {
        await using var world = new OwnerWorld();
        var owner = await world.OpenAsync();
        var before = world.Log.Count;
        world.Log.IsFull = true;
        var error = await Assert.ThrowsAsync<MiniMilvusException>(
            () => owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(0, 1), OwnerWorld.Delete(1)], default).AsTask());
        Assert.Equal(ErrorReason.DiskFull, error.Reason);
        Assert.Equal(before, world.Log.Count);
        Assert.False(owner.Running.IsCompleted);

        world.Log.IsFull = false;
        world.Log.OnRoomAsked = () => world.Log.IsFull = true;
        await owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(0, 1), OwnerWorld.Delete(1)], default);
        Assert.IsType<CommitTransactionBody>((await world.StoredAsync())[^1].Body);
        Assert.False(owner.Running.IsCompleted);
    }

    [Fact]
    public async Task Stored_tick_is_skipped_if_the_log_is_full()
    {
        var time = new ManualTime();
        await using var world = new OwnerWorld
        {
            Time = time,
            Options = new StreamingNodeOptions { TimeTickPersist = TimeTickPersistence.All },
        };
        var owner = await world.OpenAsync();
        var before = world.Log.Count;
        var asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        (world.Log.IsFull, world.Log.OnRoomAsked) = (true, () => asked.TrySetResult());
        await time.DueWithinAsync(world.Options.TimeTickInterval);
        time.Advance(world.Options.TimeTickInterval);
        await asked.Task;
        world.Log.IsFull = false;
        await owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(0, 1)], default);
        Assert.DoesNotContain((await world.StoredAsync()).Skip(before), m => m.Body is TimeTickBody);
    }

    private static async Task NoneOfAsync(params Task[] early)
    {
        var wait = Task.Delay(200);
        Assert.Same(wait, await Task.WhenAny([wait, .. early]));
    }
}
