using System.Buffers;
using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.StreamingNode.Append;
using MiniMilvus.StreamingNode.Checkpoint;
using MiniMilvus.StreamingNode.Recovery;

namespace MiniMilvus.StreamingNode.Tests;

/// <summary>S14: a shard applies an idempotency key once.</summary>
public sealed class ReceiptTests : IAsyncLifetime
{
    private static readonly string s_prefix = ObjectPaths.ReceiptsPrefix(OwnerWorld.PChannel);
    private readonly MemoryObjectStore _objects = new();
    private readonly OwnerWorld _world;
    private ChannelOwner _owner = null!;

    public ReceiptTests() => _world = new()
    {
        Objects = _objects,
        Time = new ManualTime(),
        Options = new() { IdempotencyKeysMax = 3, GeneratedKeysMax = 2, RecoveryCheckpointBytes = 2_000 },
    };

    public static TheoryData<MessageBody[]> Appends =>
        [new([OwnerWorld.Rows(0, 2)]), new([OwnerWorld.Delete(0), OwnerWorld.Rows(0, 1)]), new([])];

    public async ValueTask InitializeAsync() => _owner = await _world.OpenAsync();

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Theory]
    [MemberData(nameof(Appends))]
    public async Task Repeat_gets_the_first_result_from_the_owner_and_from_its_successor(MessageBody[] bodies)
    {
        var first = await AppendAsync(Key(1, result: 11), bodies);
        await AssertRepeatAsync(first, Key(1, result: 22), result: 11);
        await FailOverAsync();
        await AssertRepeatAsync(first, Key(1, result: 33), result: 11);
        await AssertRejectedAsync(ErrorReason.InvalidParameter, Key(1, fingerprint: 9));
    }

    /// <summary>D2, T3: a keyed append is a transaction, which is kept from its Begin.</summary>
    [Fact]
    public async Task Log_in_a_bucket_keeps_its_last_transaction_although_no_consumer_needs_it()
    {
        await AppendAsync(Key(1));
        var before = _world.Log.Count;
        await AppendAsync(Key(2));
        await TruncateAsync(keptEntries: _world.Log.Count - before);
    }

    [Fact]
    public async Task Key_survives_truncations_of_the_log_by_several_owners()
    {
        var firsts = new List<Written>();
        for (var key = 0; key < 3; key++)
        {
            firsts.Add(await AppendAsync(key == 0 ? Generated(key) : Key(key)));
            await TruncateAsync();
            await FailOverAsync();
        }

        await TruncateAsync();
        await FailOverAsync();
        await AssertRepeatAsync(firsts[0], Generated(0) with { SentAfter = new Timestamp(1) });
        await AssertRepeatAsync(firsts[1], Key(1));
        await AssertRepeatAsync(firsts[2], Key(2));
        Assert.Equal(2, await _objects.ListAsync(s_prefix, default).CountAsync());
    }

    /// <summary>S24.</summary>
    [Fact]
    public async Task Highest_tombstone_survives_truncation_until_it_is_lifted_or_its_window_ends()
    {
        await WriteAsync(new(Document: 1, Version: 5), new(Document: 2, Version: 5));
        await TruncateAsync();
        await FailOverAsync();
        Assert.Equal([new(1, 5), new(2, 5)], await FindAsync());

        _world.Coordinator.Advance(_world.Options.IdempotencyWindow - TimeSpan.FromSeconds(1));
        await WriteAsync(new(1, 4), new(1, 4) { IsLifted = true }, new(3, 9), new(3, 9) { IsLifted = true });
        _world.Coordinator.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal([new(1, 5)], await FindAsync());
        _world.Coordinator.Advance(_world.Options.IdempotencyWindow);
        Assert.Empty(await FindAsync());

        Task WriteAsync(params Tombstone[] tombstones) => AppendAsync(new(Tombstone.ToReceipt(tombstones)) { IsOriginal = true }, []);

        async Task<List<Tombstone>> FindAsync() => [.. await _owner.FindTombstonesAsync([1, 2, 3], default)];
    }

    [Fact]
    public async Task Key_below_a_recovery_checkpoint_is_known_to_the_next_owner()
    {
        _world.Checkpoints = new RecoveryStore(_objects, _world.Time, NullLogger.Instance);
        await FailOverAsync();
        var first = await AppendAsync(Key(1));
        await _owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(0, 1000)], default);
        await _owner.SignalAsync(Timestamp.Zero, default); // Answered after the checkpoint's save has begun.
        await _owner.Checkpointer!.Saved;
        await FailOverAsync();
        Assert.True(_world.Log.LastReadFrom > first.Position);
        await AssertRepeatAsync(first, Key(1));
    }

    [Fact]
    public async Task Repeat_of_an_append_that_never_becomes_durable_is_not_acknowledged()
    {
        await _owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(9, 1)], default);
        _world.Log.IsInstant = false;
        Task[] attempts = [AppendAsync(Key(1)), AppendAsync(Key(1)), AppendAsync(Key(2))];
        while (_world.Log.Count < _world.Log.Durable + 2)
        {
            await Task.Yield();
        }

        _world.Log.FailPending(MiniMilvusException.Unavailable("the disk failed"));
        foreach (var attempt in attempts)
        {
            Assert.Equal(ErrorKind.OutcomeUnknown, (await Assert.ThrowsAsync<MiniMilvusException>(() => attempt)).Kind);
        }

        _world.Log.IsInstant = true;
        await FailOverAsync();
        await AppendAsync(Key(1));
    }

    [Fact]
    public async Task Full_table_rejects_new_keys_and_forgets_none_until_the_window_has_passed()
    {
        var first = await AppendAsync(Key(1));
        await AppendAsync(Key(2));
        await AppendAsync(Key(3));
        _world.Coordinator.Advance(_world.Options.IdempotencyWindow - TimeSpan.FromSeconds(1));
        await AssertRejectedAsync(ErrorReason.RateLimited, Key(4));
        await AppendAsync(Generated(5));
        await AssertRepeatAsync(first, Key(1));

        _world.Coordinator.Advance(TimeSpan.FromSeconds(2));
        var again = await AppendAsync(Key(1, fingerprint: 9));
        await FailOverAsync(); // Replays both uses of the key.
        await AssertRepeatAsync(again, Key(1, fingerprint: 9));
    }

    [Fact]
    public async Task Retry_of_a_generated_key_that_may_have_been_evicted_has_an_unknown_outcome()
    {
        var before = await _owner.SignalAsync(Timestamp.Zero, default);
        var evicted = await AppendAsync(Generated(1));
        var kept = await AppendAsync(Generated(2));
        await AppendAsync(Generated(3));
        await TruncateAsync();
        await FailOverAsync();
        await AssertRejectedAsync(ErrorReason.CannotDeduplicate, Generated(1) with { SentAfter = before });
        await AssertRepeatAsync(kept, Generated(2) with { SentAfter = before });
        await AppendAsync(Generated(4) with { SentAfter = evicted.Tick });
    }

    [Fact]
    public async Task Damaged_file_makes_outcomes_unknown_until_the_window_has_passed()
    {
        await AppendAsync(Key(1));
        await TruncateAsync();
        var file = await _objects.ListAsync(s_prefix, default).SingleAsync();
        var bytes = (await _objects.GetAsync(file.Key, default)).ToArray();
        bytes[^10] ^= 1;
        await _objects.PutAsync(file.Key, new ReadOnlySequence<byte>(bytes), PutCondition.Always, default);
        await FailOverAsync();
        await AppendAsync(Generated(2));
        await TruncateAsync();
        await FailOverAsync();

        await AssertRejectedAsync(ErrorReason.CannotDeduplicate, Key(1));
        _world.Coordinator.Advance(_world.Options.IdempotencyWindow + TimeSpan.FromSeconds(1));
        await AppendAsync(Key(3));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task Retry_is_not_applied_again_after_a_restore_of_older_files(int filesKept)
    {
        await AppendAsync(Key(1));
        await TruncateAsync();
        await AppendAsync(Key(2));
        await TruncateAsync();
        foreach (var file in await _objects.ListAsync(s_prefix, default).Skip(filesKept).ToListAsync())
        {
            await _objects.DeleteAsync(file.Key, default);
        }

        await FailOverAsync();
        await AssertRejectedAsync(ErrorReason.CannotDeduplicate, Key(2));
    }

    /// <summary>An owner is killed before its file is durable. The next one reads that file and truncates, and the power fails.</summary>
    [Fact]
    public async Task Key_survives_the_loss_of_a_file_whose_save_was_interrupted()
    {
        var first = await AppendAsync(Key(1));
        var name = $"{s_prefix}{first.Tick.Value:D20}";
        var file = new ReceiptFile(first.Tick, default, default, [new(Key(1).Receipt, first.Tick)]);
        await _objects.PutAsync(name, new ReadOnlySequence<byte>(file.Encode()), PutCondition.Always, default);
        await FailOverAsync();
        await TruncateAsync();

        await _objects.DeleteAsync(name, default);
        await FailOverAsync();
        await AssertRepeatAsync(first, Key(1));
    }

    [Fact]
    public async Task Lookup_writes_nothing()
    {
        Assert.Null(await _owner.FindReceiptAsync(Key(1), default));
        var first = await AppendAsync(Key(1));
        var entries = _world.Log.Count;
        Assert.Equal(first.Tick, (await _owner.FindReceiptAsync(Key(1), default))!.Tick);
        Assert.Equal(entries, _world.Log.Count);
    }

    [Fact]
    public async Task Originals_that_share_a_key_are_all_written_but_their_retry_is_not()
    {
        var before = await _owner.SignalAsync(default, default);
        await AppendAsync(Generated(1) with { IsOriginal = true });
        var second = await AppendAsync(Generated(1) with { IsOriginal = true });
        await AssertRepeatAsync(second, Generated(1) with { SentAfter = before });
    }

    [Fact]
    public async Task Share_of_a_user_is_freed_when_its_keys_expire()
    {
        for (var key = 0; key < 6; key += 3)
        {
            var first = await AppendAsync(Key(key) with { User = "ann" });
            await AppendAsync(Key(key + 1) with { User = "ann" });
            await AssertRejectedAsync(ErrorReason.RateLimited, Key(key + 2) with { User = "ann" });
            await AssertRepeatAsync(first, Key(key) with { User = "ann" });
            await AppendAsync(Key(key + 2) with { User = "bob" });
            _world.Coordinator.Advance(_world.Options.IdempotencyWindow + TimeSpan.FromSeconds(1));
        }
    }

    /// <summary>The golden file follows docs/formats/receipts.md and must never change.</summary>
    [Fact]
    public async Task Version_1_is_read_and_written_as_documented()
    {
        var golden = await File.ReadAllBytesAsync(Path.Combine(AppContext.BaseDirectory, "Golden", "receipts-1"));
        var file = ReceiptFile.Decode(golden);
        Assert.Equal((1050UL, 1010UL, 900UL), (file.Until.Value, file.EvictedUntil.Value, file.LostUntil.Value));
        Assert.Equal(["1040 5 7 ABCD", "1020 6 0 "], file.Receipts.Select(
            r => $"{r.Tick.Value} {r.Receipt.Key} {r.Receipt.Fingerprint} {Convert.ToHexString(r.Receipt.Result.Span)}"));
        Assert.Equal(golden, file.Encode().ToArray());
    }

    private static AppendKey Key(int key, ulong fingerprint = 1, byte result = 0) =>
        new(new WriteReceipt((UInt128)key, fingerprint, new[] { result }));

    private static AppendKey Generated(int key) => Key(key, fingerprint: 0);

    private Task<Written> AppendAsync(AppendKey key, MessageBody[]? bodies = null) => SendAsync(key, bodies).AsWrittenAsync();

    private ValueTask<AppendOutcome> SendAsync(AppendKey key, MessageBody[]? bodies = null) =>
        _owner.AppendAsync(OwnerWorld.Channel, [.. bodies ?? [OwnerWorld.Rows(0, 1)]], new AppendAttempt { Key = key }, default);

    private async Task AssertRepeatAsync(Written first, AppendKey key, byte result = 0)
    {
        var entries = _world.Log.Count;
        var repeat = Assert.IsType<Repeated>(await SendAsync(key));
        Assert.Equal((first.Tick, entries), (repeat.Tick, _world.Log.Count));
        Assert.Equal([result], repeat.Receipt.Result.ToArray());
    }

    private async Task AssertRejectedAsync(ErrorReason reason, AppendKey key)
    {
        var entries = _world.Log.Count;
        Assert.Equal(reason, (await Assert.ThrowsAsync<MiniMilvusException>(() => AppendAsync(key))).Reason);
        Assert.Equal(entries, _world.Log.Count);
    }

    private async Task FailOverAsync()
    {
        await _world.StopAsync(_owner);
        _owner = await _world.OpenAsync(_owner.Assignment.Term.Value + 1);
    }

    /// <summary>The catalog is empty, so the whole log is truncated.</summary>
    private async Task TruncateAsync(int keptEntries = 0)
    {
        using var meta = new MemoryMetaStore(_world.Time);
        using var stop = new CancellationTokenSource();
        var catalog = new CatalogView(meta, _world.Time);
        var running = catalog.RunAsync(stop.Token);
        var holds = new SubscriptionHolds(_owner.Assignment.Channel, _world.Log, 0, _world.Time);
        await new LogTruncation(_world.Log, catalog, meta, holds, NoStations.Instance) { KeepsLastMessage = keptEntries > 0 }
            .TruncateAsync(_owner, default);
        Assert.Equal(new LogPosition(0, _world.Log.Count - keptEntries), _world.Log.TruncatedUntil);
        stop.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
    }
}
