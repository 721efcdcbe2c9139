using System.Buffers;
using System.Buffers.Binary;
using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Checksums;
using MiniMilvus.Storage.Objects;
using MiniMilvus.StreamingNode.Append;
using MiniMilvus.StreamingNode.Recovery;

namespace MiniMilvus.StreamingNode.Tests;

public sealed class RecoveryCheckpointTests : IAsyncDisposable
{
    private const int CheckpointBytes = 2_000;
    private static readonly string s_key = ObjectPaths.RecoveryCheckpoint(OwnerWorld.PChannel);
    private readonly ManualTime _time = new();
    private readonly MemoryObjectStore _objects = new();
    private long _appends;

    public RecoveryCheckpointTests() => World = CreateWorld(CheckpointBytes);

    private OwnerWorld World { get; set; }

    public async ValueTask DisposeAsync() => await World.DisposeAsync();

    [Theory]
    [InlineData(100)]
    [InlineData(1000)]
    public async Task Takeover_reads_a_bounded_number_of_entries_whatever_the_backlog(int appends)
    {
        var old = await World.OpenAsync();
        await InsertAsync(old, appends);
        var next = await World.OpenAsync(term: 2, withCollection: false);

        Assert.InRange(World.Log.EntriesRead, 1, 20);
        Assert.InRange(next.Backlog.Bytes, old.Backlog.Bytes, old.Backlog.Bytes + 100); // Q8
    }

    /// <summary>S1, S10, T6, W14, Q8. Every third term belongs to a release without checkpoints.</summary>
    [Fact]
    [Trait("Speed", "Slow")]
    public async Task State_from_a_checkpoint_equals_that_of_a_full_replay()
    {
        var (random, store, resumed) = (new Random(1), World.Checkpoints, 0);
        for (var term = 1; term <= 9; term++)
        {
            World.Checkpoints = term % 3 == 0 ? null : store;
            var owner = await World.OpenAsync(term);
            var partition = new PartitionId(100 + term);
            for (var i = 0; i < 30; i++)
            {
                var rows = OwnerWorld.Rows(random.Next(200), random.Next(1, 60), schemaVersion: term);
                await AppendAsync(owner, random.Next(8) switch
                {
                    0 => [new ManualFlushBody(OwnerWorld.Collection, [])],
                    1 or 2 => [OwnerWorld.Delete([.. Enumerable.Range(random.Next(200), 40).Select(k => (long)k)]), rows],
                    3 => [rows with { Partition = partition }],
                    _ => [rows],
                });
                var (fromCheckpoint, fromLog) = (await RecoverAsync(store), await RecoverAsync(null));
                Assert.Equal(Describe(fromLog), Describe(fromCheckpoint));
                resumed += fromCheckpoint.IsFromCheckpoint ? 1 : 0;
            }

            await AppendAsync(owner, [new DropPartitionBody(OwnerWorld.Collection, partition)]);
            await AppendAsync(owner, [new SchemaChangeBody(OwnerWorld.Collection, OwnerWorld.Schema with { Version = term + 1 })]);
            await World.StopAsync(owner);
        }

        Assert.True(resumed > 250, $"only {resumed} recoveries used a checkpoint");
    }

    /// <summary>W14.</summary>
    [Fact]
    public async Task Append_below_the_checkpoint_is_deduplicated_by_the_next_owner()
    {
        var old = await World.OpenAsync();
        var first = await AppendAsync(old, [OwnerWorld.Rows(0, 1)]);
        await InsertAsync(old, 30);
        var next = await World.OpenAsync(term: 2, withCollection: false);
        Assert.True(World.Log.LastReadFrom > first.Position);

        var retry = new AppendAttempt(new AppendId(77, 1), new Timestamp(1));
        var repeat = await next.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(0, 1)], retry, default).AsWrittenAsync();
        Assert.Equal(first.Position, repeat.Position);
    }

    [Fact]
    public async Task Checkpoint_is_not_saved_before_its_entries_are_durable()
    {
        var owner = await World.OpenAsync();
        World.Log.IsInstant = false;
        var append = owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(0, CheckpointBytes)], default).AsTask();
        while (World.Log.Count < World.Log.Durable + 2)
        {
            await Task.Yield();
        }

        World.Log.FailPending(MiniMilvusException.Unavailable("the disk failed"));
        await Assert.ThrowsAsync<MiniMilvusException>(() => append);
        await World.StopAsync(owner);
        Assert.Null(await _objects.HeadAsync(s_key, default));
    }

    [Theory]
    [InlineData("missing")]
    [InlineData("damaged")]
    [InlineData("later version")]
    [InlineData("other log")]
    [InlineData("ahead of the log")]
    [InlineData("older than a repair")]
    [InlineData("truncated")]
    public async Task Unusable_checkpoint_causes_a_full_replay(string fault)
    {
        var owner = await World.OpenAsync();
        await InsertAsync(owner, 30);
        await World.StopAsync(owner);
        var bytes = (await _objects.GetAsync(s_key, default)).ToArray();
        var checkpoint = RecoveryCheckpoint.Decode(bytes);
        Assert.True((await RecoverAsync(World.Checkpoints)).IsFromCheckpoint);
        switch (fault)
        {
            case "missing":
                await _objects.DeleteAsync(s_key, default);
                break;
            case "damaged":
                bytes[^20] ^= 1;
                await PutAsync(bytes);
                break;
            case "later version":
                bytes[8] = 2;
                BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(^4), Crc32C.Of(bytes.AsSpan(..^4)));
                await PutAsync(bytes);
                break;
            case "other log":
                await PutAsync((checkpoint with { Tick = new Timestamp(5) }).Encode());
                break;
            case "ahead of the log":
                World.Log.CutTo((int)checkpoint.Position.Entry);
                break;
            case "older than a repair": // D11
                World.Checkpoints = new RecoveryStore(_objects, _time, NullLogger.Instance) { RepairTermOf = _ => new Term(2) };
                break;
            default:
                await World.Log.TruncateAsync("", checkpoint.Position.Next, default);
                break;
        }

        var recovery = await RecoverAsync(World.Checkpoints);
        Assert.False(recovery.IsFromCheckpoint);
        Assert.Equal(Describe(await RecoverAsync(null)), Describe(recovery));
    }

    [Fact]
    public async Task Truncated_entries_do_not_count_as_backlog_after_a_takeover()
    {
        World = new() { Checkpoints = World.Checkpoints, Options = World.Options with { BacklogBytesMax = 1 << 16 } };
        var old = await World.OpenAsync();
        await InsertAsync(old, 100);
        await World.Log.TruncateAsync("", new LogPosition(0, 80), default);
        var next = await World.OpenAsync(term: 2, withCollection: false);

        Assert.NotEqual(LogPosition.Beginning, World.Log.LastReadFrom);
        Assert.InRange(next.Backlog.Bytes, 1, old.Backlog.Bytes / 2);
    }

    [Fact]
    public async Task Small_appends_cause_a_checkpoint_after_the_interval_but_reads_do_not()
    {
        World = CreateWorld(checkpointBytes: 1 << 30);
        var owner = await World.OpenAsync();
        await InsertAsync(owner, RecoveryCheckpointer.EntriesMin);
        _time.Advance(RecoveryCheckpointer.Interval);
        await SettleAsync(owner);
        await SettleAsync(owner); // The first signal's own group has ended too.
        Assert.Null(await _objects.HeadAsync(s_key, default));

        await InsertAsync(owner, 1);
        Assert.NotNull(await _objects.HeadAsync(s_key, default));
    }

    /// <summary>The golden file follows docs/formats/recovery-checkpoint.md and must never change.</summary>
    [Fact]
    public async Task Version_1_is_read_and_written_as_documented()
    {
        var golden = await File.ReadAllBytesAsync(Path.Combine(AppContext.BaseDirectory, "Golden", "recovery-1"));
        var checkpoint = RecoveryCheckpoint.Decode(golden);

        Assert.Equal((new LogPosition(3, 41), 1042UL), (checkpoint.Position, checkpoint.Tick.Value));
        Assert.Equal("p_0_7v0 7 v2 dropped 9 growing 8:501:30:240:3:1:11,12", Describe(checkpoint.Shards.Single()));
        Assert.Equal("77.5 1040 3/39 500", Describe(checkpoint.Appends.Single()));
        Assert.Equal(1000UL, checkpoint.AppendsCompleteAbove.Value);
        Assert.Equal((new LogPosition(3, 41), 4096L), checkpoint.Backlog.Single());
        Assert.Equal(golden, checkpoint.Encode().ToArray());
    }

    private static string Describe(ChannelRecovery state) => string.Join('\n', [
        $"{state.LastTick.Value} {state.OpenTransaction?.Position} {state.Backlog.Bytes} {state.Recent.CompleteAbove.Value}",
        .. state.Shards.Select(shard => Describe((shard.Key, shard.Value))),
        .. state.Recent.ToArray().Select(append => Describe((append.Id, (Written)append.Outcome.Result)))]);

    private static string Describe((VChannel Channel, ShardState State) shard) =>
        $"{shard.Channel} {shard.State.Collection.Value} v{shard.State.SchemaVersion} "
        + $"dropped {string.Join(',', shard.State.DroppedPartitions.Select(p => p.Value).Order())} growing "
        + string.Join(' ', shard.State.Growing.Select(g => $"{g.Key.Value}:{g.Value.Id.Value}:{g.Value.Rows}:{g.Value.Bytes}:"
            + $"{g.Value.Keys.Inserted}:{g.Value.Keys.Deleted}:{string.Join(',', g.Value.Keys.Present.Order())}"));

    private static string Describe((AppendId Id, Written Result) append) =>
        $"{append.Id.Client}.{append.Id.Number} {append.Result.Tick.Value} {append.Result.Position} "
        + string.Join(',', append.Result.Sealed.Select(s => s.Value));

    /// <summary>A signal is answered after any checkpoint that an earlier group queued.</summary>
    private static async Task SettleAsync(ChannelOwner owner)
    {
        await owner.SignalAsync(Timestamp.Zero, default);
        await (owner.Checkpointer?.Saved ?? Task.CompletedTask);
    }

    private OwnerWorld CreateWorld(long checkpointBytes) => new()
    {
        Time = _time,
        Checkpoints = new RecoveryStore(_objects, _time, NullLogger.Instance),
        Options = new() { SegmentRowsMax = 300, RecentAppendsMax = 40, RecoveryCheckpointBytes = checkpointBytes },
    };

    private async Task<ChannelRecovery> RecoverAsync(RecoveryStore? store)
    {
        var recovery = new ChannelRecovery(OwnerWorld.PChannel, [], World.Options, store);
        await recovery.ReplayAsync(World.Log, new LogPosition(0, World.Log.Durable), default);
        return recovery;
    }

    private async Task PutAsync(ReadOnlyMemory<byte> bytes) =>
        await _objects.PutAsync(s_key, new ReadOnlySequence<byte>(bytes), PutCondition.Always, default);

    private async Task InsertAsync(ChannelOwner owner, int appends)
    {
        for (var i = 0; i < appends; i++)
        {
            await AppendAsync(owner, [OwnerWorld.Rows(i, 10)]);
        }
    }

    private async Task<Written> AppendAsync(ChannelOwner owner, MessageBody[] bodies)
    {
        var attempt = new AppendAttempt(new AppendId(77, ++_appends));
        var result = await owner.AppendAsync(OwnerWorld.Channel, [.. bodies], attempt, default).AsWrittenAsync();
        await SettleAsync(owner);
        return result;
    }
}
