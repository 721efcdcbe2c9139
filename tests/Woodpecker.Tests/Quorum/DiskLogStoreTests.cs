using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Woodpecker.Blocks;
using MiniMilvus.Woodpecker.LogStore;

namespace MiniMilvus.Woodpecker.Tests.Quorum;

/// <summary>One log store over a disk that loses power.</summary>
public sealed class DiskLogStoreTests
{
    private static readonly ReplicaId s_id = new("log", 0);
    private readonly SimulatedDisk _disk = new(TimeProvider.System, seed: 1);
    private MemoryMetaStore Meta { get; } = new(TimeProvider.System);

    [Fact]
    public async Task Acked_blocks_and_fences_survive_a_power_cut()
    {
        for (var cut = 1; cut <= 20; cut++)
        {
            var disk = new SimulatedDisk(TimeProvider.System, cut);
            var store = new DiskLogStore(disk.Mount(), TestLog.Small, TimeProvider.System);
            await store.CreateAsync(s_id, 1, default);
            var (first, end) = await AppendAsync(store, 1, SegmentHeader.Bytes, 0);
            await AppendAsync(store, 1, end, 1);
            Assert.Equal(2, (await store.FenceAsync(s_id, 2, default)).Entries);
            disk.PowerCut(cut, survival: 0);

            store = new DiskLogStore(disk.Mount(), TestLog.Small, TimeProvider.System);
            await Expect.KindAsync(ErrorKind.Fenced, () => store.AppendAsync(s_id, 1, end, Block(end, 1), default).AsTask()); // W3
            var found = await store.FenceAsync(s_id, 3, default);
            Assert.Equal(2, found.Entries);
            Assert.Equal(first, (await store.ReadAsync(s_id, SegmentHeader.Bytes, first.Length, default)).Bytes.ToArray());
            await AppendAsync(store, 3, found.Offset, 2);
            Assert.Equal(3, (await store.FenceAsync(s_id, 3, default)).Entries);
        }
    }

    [Fact]
    public async Task Block_torn_at_any_byte_is_stored_when_it_is_sent_again() // W1, W16
    {
        for (var kept = 0; kept < Block(0, 1).Length; kept++)
        {
            var disk = new SimulatedDisk(TimeProvider.System, seed: 1);
            var store = new DiskLogStore(disk.Mount(), TestLog.Small, TimeProvider.System);
            await store.CreateAsync(s_id, 1, default);
            var (_, offset) = await AppendAsync(store, 1, SegmentHeader.Bytes, 0);
            disk.OnStep = step => step.Kind == DiskStepKind.Write ? new DiskFault.Torn(kept, ThenCut: false) : null;
            await Expect.KindAsync(ErrorKind.Unavailable, () => AppendAsync(store, 1, offset, 1));
            disk.OnStep = null;
            disk.PowerCut(cutSeed: 1, survival: 1);

            store = new DiskLogStore(disk.Mount(), TestLog.Small, TimeProvider.System);
            var (block, end) = await AppendAsync(store, 1, offset, 1);

            Assert.Equal(new ReplicaEnd(2, end), await store.FenceAsync(s_id, 2, default));
            Assert.Equal(block, (await store.ReadAsync(s_id, offset, block.Length, default)).Bytes.ToArray());
        }
    }

    /// <summary>W3: the second try finds the fence raised in memory, which a restart forgets.</summary>
    [Fact]
    public async Task Fence_that_met_a_full_disk_at_first_survives_a_restart()
    {
        var store = new DiskLogStore(_disk.Mount(), TestLog.Small, TimeProvider.System);
        await store.CreateAsync(s_id, 1, default);
        var (_, end) = await AppendAsync(store, 1, SegmentHeader.Bytes, 0);
        _disk.OnStep = step => step.Path.Contains(".fence", StringComparison.Ordinal) ? new DiskFault.NoSpace() : null;
        await Expect.KindAsync(ErrorKind.Unavailable, () => store.FenceAsync(s_id, 2, default).AsTask());
        _disk.OnStep = null;
        Assert.Equal(1, (await store.FenceAsync(s_id, 2, default)).Entries);
        _disk.Kill();
        store = new DiskLogStore(_disk.Mount(), TestLog.Small, TimeProvider.System);
        await Expect.KindAsync(ErrorKind.Fenced, () => store.AppendAsync(s_id, 1, end, Block(end, 1), default).AsTask());
    }

    /// <summary>W16: whoever would go on from what is in memory would vouch for what is not on the disk.</summary>
    [Fact]
    public async Task A_store_whose_disk_failed_once_finds_out_what_it_holds_and_goes_on()
    {
        for (var failing = 1; failing <= 12; failing++)
        {
            var (disk, flushes) = (new SimulatedDisk(TimeProvider.System, failing), 0);
            disk.OnStep = step => step.Kind == DiskStepKind.Flush && ++flushes == failing ? new DiskFault.FailBefore() : null;
            var store = new DiskLogStore(disk.Mount(), TestLog.Small, TimeProvider.System);
            var end = (long)SegmentHeader.Bytes;
            await RepeatAsync(() => store.CreateAsync(s_id, 1, default));
            for (var entry = 0; entry < 4; entry++)
            {
                await RepeatAsync(() => store.CreateAsync(s_id, 1, default));
                var block = Block(end, entry);
                await RepeatAsync(() => store.AppendAsync(s_id, 1, end, block, default));
                end += block.Length;
            }

            disk.OnStep = null;
            disk.PowerCut(failing, survival: 0);
            store = new DiskLogStore(disk.Mount(), TestLog.Small, TimeProvider.System);
            Assert.Equal(new ReplicaEnd(4, end), await store.FenceAsync(s_id, 2, default));
        }

        static async Task RepeatAsync(Func<ValueTask> step)
        {
            try
            {
                await step();
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Unavailable)
            {
                await step();
            }
        }
    }

    /// <summary>W6: "confirmed" says that two other stores had it.</summary>
    [Fact]
    public async Task A_restarted_store_writes_again_what_others_have_confirmed()
    {
        var store = new DiskLogStore(_disk.Mount(), TestLog.Small, TimeProvider.System);
        await store.CreateAsync(s_id, 1, default);
        var first = Block(SegmentHeader.Bytes, 0);
        var offset = SegmentHeader.Bytes + first.Length;
        _disk.OnStep = step => step.Kind == DiskStepKind.Flush ? new DiskFault.FailBefore() : null;
        var (one, two) = (
            store.AppendAsync(s_id, 1, SegmentHeader.Bytes, first, default).AsTask(),
            store.AppendAsync(s_id, 1, offset, Block(offset, 1, confirmed: new LogPosition(0, 1)), default).AsTask());
        await Expect.KindAsync(ErrorKind.Unavailable, () => one);
        await Expect.KindAsync(ErrorKind.Unavailable, () => two);
        _disk.OnStep = null;
        _disk.Kill();
        store = new DiskLogStore(_disk.Mount(), TestLog.Small, TimeProvider.System);
        var vouched = (await store.FenceAsync(s_id, 2, default)).Entries;
        _disk.PowerCut(1, survival: 0);
        store = new DiskLogStore(_disk.Mount(), TestLog.Small, TimeProvider.System);
        Assert.Equal(vouched, (await store.FenceAsync(s_id, 3, default)).Entries);
    }

    [Fact]
    public async Task Duplicate_and_reordered_appends_are_stored_once_and_in_order()
    {
        await using var store = new DiskLogStore(_disk.Mount(), TestLog.Small, TimeProvider.System);
        await store.CreateAsync(s_id, 1, default);
        var first = Block(SegmentHeader.Bytes, 0);
        var offset = SegmentHeader.Bytes + first.Length;
        var early = store.AppendAsync(s_id, 1, offset, Block(offset, 1), default).AsTask();
        Assert.False(early.IsCompleted);
        await store.AppendAsync(s_id, 1, SegmentHeader.Bytes, first, default);
        await early;
        await store.AppendAsync(s_id, 1, SegmentHeader.Bytes, first, default);
        Assert.Equal(2, (await store.FenceAsync(s_id, 2, default)).Entries);
    }

    [Fact]
    public async Task Beginning_of_a_group_is_flushed_with_its_end_and_repeated_without_one()
    {
        await using var store = new DiskLogStore(_disk.Mount(), TestLog.Small, TimeProvider.System);
        await store.CreateAsync(s_id, 1, default);
        var first = Block(SegmentHeader.Bytes, 0);
        var beginning = store.AppendBeginningAsync(s_id, 1, SegmentHeader.Bytes, first, default).AsTask();
        await Task.Delay(20);
        Assert.False(beginning.IsCompleted);
        await AppendAsync(store, 1, SegmentHeader.Bytes + first.Length, 1);
        await beginning;
        // Its answer was lost, and nothing comes behind it any more.
        await store.AppendBeginningAsync(s_id, 1, SegmentHeader.Bytes, first, default);
        Assert.Equal(2, (await store.FenceAsync(s_id, 2, default)).Entries);
    }

    [Fact]
    public async Task Memory_of_an_append_is_free_before_its_flush_and_not_looked_at_again()
    {
        await using var store = new DiskLogStore(_disk.Mount(), TestLog.Small, TimeProvider.System);
        await store.CreateAsync(s_id, 1, default);
        var (memory, isFree) = (Block(SegmentHeader.Bytes, 0), false);
        var sent = memory.ToArray();
        var beginning = store.AppendAsync(s_id, 1, SegmentHeader.Bytes, memory, hasMore: true, () =>
        {
            Array.Clear(memory);
            isFree = true;
        }, default).AsTask();
        Assert.Equal((true, false), (isFree, beginning.IsCompleted));
        await AppendAsync(store, 1, SegmentHeader.Bytes + sent.Length, 1);
        await beginning;
        Assert.Equal(sent, (await store.ReadAsync(s_id, SegmentHeader.Bytes, sent.Length, default)).Bytes.ToArray());
    }

    /// <summary>The flush that covers both may be over before the beginning's thread goes on: here it runs on that very thread.</summary>
    [Fact]
    public async Task Beginning_of_a_group_whose_end_was_there_before_is_flushed_with_it()
    {
        await using var store = new DiskLogStore(
            _disk.Mount(), TestLog.Small with { StoreTimeMax = Timeout.InfiniteTimeSpan }, TimeProvider.System);
        await store.CreateAsync(s_id, 1, default);
        var first = Block(SegmentHeader.Bytes, 0);
        var offset = SegmentHeader.Bytes + first.Length;
        var (before, end, beginning) = (SynchronizationContext.Current, Task.CompletedTask, Task.CompletedTask);
        try
        {
            SynchronizationContext.SetSynchronizationContext(new AtOnce());
            end = store.AppendAsync(s_id, 1, offset, Block(offset, 1), default).AsTask();
            Assert.False(end.IsCompleted);
            beginning = store.AppendBeginningAsync(s_id, 1, SegmentHeader.Bytes, first, default).AsTask();
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(before);
        }

        await end;
        await beginning.WaitAsync(TimeSpan.FromSeconds(10)); // else until its client gives up
    }

    [Fact]
    public async Task Deleted_replica_cannot_be_created_again()
    {
        var store = new DiskLogStore(_disk.Mount(), TestLog.Small, TimeProvider.System);
        var (removed, below) = (new ReplicaId("log", 4), new ReplicaId("log", 1));
        await store.CreateAsync(removed, 1, default);
        await store.RemoveAsync(removed, default);
        await store.RemoveBelowAsync("log", 3, default);
        _disk.PowerCut(1, survival: 0);
        store = new DiskLogStore(_disk.Mount(), TestLog.Small, TimeProvider.System);
        await Expect.KindAsync(ErrorKind.Fenced, () => store.CreateAsync(removed, 9, default).AsTask());
        await Expect.KindAsync(ErrorKind.Fenced, () => store.CreateAsync(below, 9, default).AsTask());
        await store.CreateAsync(new ReplicaId("log", 3), 1, default);
    }

    /// <summary>Its segment lies in the object store by then. An error would end the store's process, again after each restart.</summary>
    [Fact]
    public async Task Damaged_replica_is_deleted_when_nobody_needs_it()
    {
        var store = await StartDamagedAsync();
        await Expect.KindAsync(ErrorKind.Corrupted, () => store.LocateAsync(s_id, 0, default).AsTask());
        await store.RemoveAsync(s_id, default);
        Assert.Empty(await store.ListAsync(default));
        await Expect.KindAsync(ErrorKind.Fenced, () => store.CreateAsync(s_id, 9, default).AsTask());
    }

    [Fact]
    public async Task Store_with_damaged_blocks_does_not_answer_a_fence()
    {
        var store = await StartDamagedAsync();
        await Expect.KindAsync(ErrorKind.Corrupted, () => store.FenceAsync(s_id, 2, default).AsTask()); // W5: it counts as silent
    }

    [Fact]
    public async Task Damaged_replica_returns_its_intact_blocks_but_never_an_end() // D9, W5
    {
        var store = await StartDamagedAsync();
        var offset = SegmentHeader.Bytes + Block(0, 0).Length;
        var second = Block(offset, 1, confirmed: new LogPosition(0, 1));
        var read = await store.ReadAsync(s_id, offset, second.Length, default);
        Assert.Equal(second, read.Bytes.ToArray());
        await Expect.KindAsync(ErrorKind.Corrupted, () => store.ReadAsync(s_id, read.End, 1, default).AsTask());
    }

    [Fact]
    public async Task Damaged_file_header_is_restored_from_the_first_block() // D9
    {
        var store = new DiskLogStore(_disk.Mount(), TestLog.Small, TimeProvider.System);
        await store.CreateAsync(s_id, 1, default);
        await AppendAsync(store, 1, SegmentHeader.Bytes, 0);
        _disk.Kill();
        _disk.Damage("logs/log/00000000.wal", 9, 1);
        store = new DiskLogStore(_disk.Mount(), TestLog.Small, TimeProvider.System);
        Assert.Equal(1, (await store.FenceAsync(s_id, 2, default)).Entries);
    }

    /// <summary>Runs what has waited inside of the call that ends the wait.</summary>
    private sealed class AtOnce : SynchronizationContext
    {
        public override void Post(SendOrPostCallback d, object? state) => d(state);
    }

    private async Task<DiskLogStore> StartDamagedAsync()
    {
        var store = new DiskLogStore(_disk.Mount(), TestLog.Small, TimeProvider.System);
        await store.CreateAsync(s_id, 1, default);
        var (_, end) = await AppendAsync(store, 1, SegmentHeader.Bytes, 0);
        await AppendAsync(store, 1, end, 1, new LogPosition(0, 1));
        _disk.Kill();
        _disk.Damage("logs/log/00000000.wal", SegmentHeader.Bytes + BlockHeader.Bytes + 3, 1);
        return new DiskLogStore(_disk.Mount(), TestLog.Small, TimeProvider.System);
    }

    [Fact]
    public async Task Append_of_damaged_or_foreign_blocks_is_rejected()
    {
        await using var store = new DiskLogStore(_disk.Mount(), TestLog.Small, TimeProvider.System);
        await store.CreateAsync(s_id, 1, default);
        var block = Block(SegmentHeader.Bytes, 0);
        block[^1] ^= 1;
        await Expect.KindAsync(ErrorKind.Invalid, () => store.AppendAsync(s_id, 1, SegmentHeader.Bytes, block, default).AsTask());
        var later = Block(SegmentHeader.Bytes, 7);
        await Expect.KindAsync(ErrorKind.Invalid, () => store.AppendAsync(s_id, 1, SegmentHeader.Bytes, later, default).AsTask());
        var foreign = Block(SegmentHeader.Bytes, 0, segment: 9);
        await Expect.KindAsync(
            ErrorKind.NotFound, () => store.AppendAsync(new("log", 9), 1, SegmentHeader.Bytes, foreign, default).AsTask());
    }

    [Fact]
    public async Task Store_refuses_a_rolled_back_disk_and_a_disk_of_another_deployment()
    {
        await MarkAsync(Meta, "here");
        var identity = await StoreIdentity.OpenAsync(_disk.Mount(), Meta, "a1", default);
        await identity.PublishAsync("host:1", "", false, false, default);
        await using var former = await _disk.Mount().OpenAsync("STORE", DiskOpenMode.Read, default);
        var snapshot = new byte[former.Length];
        await former.ReadAtAsync(0, snapshot, default);
        await identity.PublishAsync("host:1", "", false, false, default);

        identity = await StoreIdentity.OpenAsync(_disk.Mount(), Meta, "another", default);
        Assert.Equal("a1", identity.Id);
        await using (var file = await _disk.Mount().OpenAsync("STORE", DiskOpenMode.ReadWrite, default))
        {
            await file.WriteAtAsync(0, snapshot, default);
        }

        var back = await Expect.KindAsync(
            ErrorKind.Corrupted, async () => await StoreIdentity.OpenAsync(_disk.Mount(), Meta, "another", default));
        Assert.Contains("expected epoch 2 or later on its disk, found 1", back.Message, StringComparison.Ordinal);

        var elsewhere = new MemoryMetaStore(TimeProvider.System);
        await MarkAsync(elsewhere, "there");
        await Expect.KindAsync(ErrorKind.Invalid, async () => await StoreIdentity.OpenAsync(_disk.Mount(), elsewhere, "another", default));
    }

    private static async Task MarkAsync(MemoryMetaStore meta, string id)
    {
        var mark = System.Text.Encoding.UTF8.GetBytes($$"""{"id":"{{id}}","isPlaced":true,"version":1}""");
        await meta.TransactAsync([], [new MetaOperation.Put(DeploymentMark.MetaKey, mark)], default);
    }

    private static async Task<(byte[] Bytes, long End)> AppendAsync(
        DiskLogStore store, long epoch, long offset, int entry, LogPosition confirmed = default)
    {
        var block = Block(offset, entry, confirmed: confirmed);
        await store.AppendAsync(s_id, epoch, offset, block, default);
        return (block, offset + block.Length);
    }

    private static byte[] Block(long offset, int entry, long segment = 0, LogPosition confirmed = default)
    {
        var block = EncodedBlock.Encode([TestLog.Entry(entry, 40)], 0, 1, new LogPosition(segment, entry), 1, confirmed);
        var bytes = new byte[block.Bytes];
        block.Header.WriteTo(bytes, "log", offset);
        block.TakePayload().Span.CopyTo(bytes.AsSpan(BlockHeader.Bytes));
        return bytes;
    }
}
