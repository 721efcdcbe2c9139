using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.StreamingNode.Append;

namespace MiniMilvus.StreamingNode.Tests;

/// <summary>Collections that share a log.</summary>
public sealed class NeighborTests
{
    private static readonly TimeSpan s_limit = TimeSpan.FromSeconds(20);

    [Fact]
    public async Task First_rows_of_a_shard_keep_their_order_and_delay_no_other_shard()
    {
        var coordinator = new SlowRegistration();
        await using var world = new OwnerWorld { Coordinator = coordinator };
        var owner = await world.OpenAsync();
        var waking = await CreateAsync(owner, 1);
        await InsertAsync(owner, OwnerWorld.Channel, 1);

        coordinator.Gate = new TaskCompletionSource();
        var insert = InsertAsync(owner, waking, 1);
        var delete = owner.AppendAsync(waking, [OwnerWorld.Delete(0) with { Collection = waking.Collection }], default).AsTask();
        await InsertAsync(owner, OwnerWorld.Channel, 1).WaitAsync(s_limit);
        Assert.False(insert.IsCompleted || delete.IsCompleted);
        coordinator.Gate.SetResult();

        Assert.True((await insert.WaitAsync(s_limit)).Tick < (await delete.WaitAsync(s_limit)).Tick);
        Assert.Single(coordinator.Commits, c => c.Channel == waking);
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Append_that_waits_for_its_segment_is_rejected_if_the_registration_or_the_owner_ends(bool ownerStops)
    {
        var coordinator = new SlowRegistration { Gate = new TaskCompletionSource() };
        await using var world = new OwnerWorld { Coordinator = coordinator };
        var owner = await world.OpenAsync();
        var insert = InsertAsync(owner, OwnerWorld.Channel, 1);
        await owner.SignalAsync(default, default);

        await (ownerStops ? world.StopAsync(owner) : Task.CompletedTask);
        coordinator.Gate.SetException(MiniMilvusException.Unavailable("no metadata"));

        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => insert.WaitAsync(s_limit));
        Assert.Equal(ownerStops ? ErrorKind.Fenced : ErrorKind.Unavailable, error.Kind);
        Assert.DoesNotContain(await world.StoredAsync(), m => m.Body is InsertBody);
    }

    [Fact]
    public async Task Failed_registration_does_not_reject_a_later_append()
    {
        var coordinator = new SlowRegistration { Gate = new TaskCompletionSource() };
        await using var world = new OwnerWorld { Coordinator = coordinator };
        var owner = await world.OpenAsync();
        var insert = InsertAsync(owner, OwnerWorld.Channel, 1);
        await owner.SignalAsync(default, default);

        // The resumed append gets no ticks, so it never sees the result of its registration.
        coordinator.FailNext = MiniMilvusException.Unavailable("no timestamps");
        coordinator.Gate.SetException(MiniMilvusException.Unavailable("no metadata"));
        await Assert.ThrowsAsync<MiniMilvusException>(() => insert.WaitAsync(s_limit));
        coordinator.Gate = null;

        await InsertAsync(owner, OwnerWorld.Channel, 1).WaitAsync(s_limit);
        Assert.Single(await world.StoredAsync(), m => m.Body is InsertBody);
    }

    /// <summary>Q17, Q8.</summary>
    [Fact]
    public async Task Full_memory_rejects_the_bulk_load_but_not_single_rows_of_others_until_the_reserve_is_used()
    {
        var used = 0L;
        await using var world = new OwnerWorld { Memory = new MemoryBudget(64_000, () => used), Options = new() };
        var owner = await world.OpenAsync();
        var small = await CreateAsync(owner, 1);
        await InsertAsync(owner, OwnerWorld.Channel, 100_000);

        used = 64_000;
        await Assert.ThrowsAsync<MiniMilvusException>(() => InsertAsync(owner, OwnerWorld.Channel, 1));
        var accepted = 0;
        while (accepted < 1000 && await Record.ExceptionAsync(() => InsertAsync(owner, small, 1)) is null)
        {
            accepted++;
        }

        Assert.Equal(1000 / OwnerWorld.Rows(0, 1).Rows.Bytes, accepted);
    }

    /// <summary>Q17: together they are the cause.</summary>
    [Fact]
    public async Task Full_memory_rejects_many_collections_that_write_alike()
    {
        var used = 0L;
        await using var world = new OwnerWorld { Memory = new MemoryBudget(1 << 20, () => used) };
        var owner = await world.OpenAsync();
        var shard = OwnerWorld.Channel;
        for (var id = 100; id < 200; id++)
        {
            await InsertAsync(owner, shard = await CreateAsync(owner, id), 5);
        }

        used = 1 << 20;

        Assert.Equal(ErrorReason.RateLimited, (await Assert.ThrowsAsync<MiniMilvusException>(() => InsertAsync(owner, shard, 1))).Reason);
    }

    private static async Task<VChannel> CreateAsync(ChannelOwner owner, long id)
    {
        var shard = VChannel.Of(OwnerWorld.PChannel, new CollectionId(id), 0);
        await owner.AppendAsync(shard, [new CreateCollectionBody(shard.Collection, OwnerWorld.Schema)], default);
        return shard;
    }

    private static Task<Written> InsertAsync(ChannelOwner owner, VChannel shard, int rows) =>
        owner.AppendAsync(shard, [OwnerWorld.Rows(0, rows) with { Collection = shard.Collection }], default).AsTask();

    private sealed class SlowRegistration : FakeCoordinator
    {
        public TaskCompletionSource? Gate { get; set; }

        public override async ValueTask CommitAsync(SegmentCommit commit, CancellationToken ct)
        {
            await (Gate?.Task ?? Task.CompletedTask);
            await base.CommitAsync(commit, ct);
        }
    }
}
