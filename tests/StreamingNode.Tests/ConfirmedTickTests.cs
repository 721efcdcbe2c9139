using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.StreamingNode.Append;

namespace MiniMilvus.StreamingNode.Tests;

/// <summary>The owner's part of a Strong read (Q1, T7).</summary>
public sealed class ConfirmedTickTests
{
    [Fact]
    public async Task Confirmed_tick_covers_every_ack_and_no_part_of_a_pending_transaction()
    {
        await using var world = new OwnerWorld();
        var owner = await world.OpenAsync();
        var acked = await owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(0, 1)], default);
        world.Log.IsInstant = false;
        var pending = owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Delete(0), OwnerWorld.Rows(0, 1)], default).AsTask();
        try
        {
            Assert.Equal(acked.Tick, await ConfirmedAsync(owner));
            world.Log.Release(3); // All but the commit.
            Assert.Equal(acked.Tick, await ConfirmedAsync(owner));
        }
        finally
        {
            world.Log.Release(world.Log.Count - world.Log.Durable);
        }

        var committed = await pending;
        Assert.True(await ConfirmedAsync(owner) > committed.Tick);
        Assert.Equal(committed.Position.Entry + 1, world.Log.Count);
    }

    [Fact]
    public async Task Deposed_owner_reports_no_confirmed_tick()
    {
        await using var world = new OwnerWorld();
        var owner = await world.OpenAsync();
        world.Log.IsInstant = false;
        var pending = owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Delete(0)], default).AsTask();
        try
        {
            await ConfirmedAsync(owner);
            world.Coordinator.Newest = new Term(2);
            Assert.Equal(ErrorKind.Fenced, (await Assert.ThrowsAsync<MiniMilvusException>(() => ConfirmedAsync(owner))).Kind);
        }
        finally
        {
            world.Log.FailPending(MiniMilvusException.Fenced("a newer writer has opened the log"));
        }

        await Assert.ThrowsAsync<MiniMilvusException>(() => pending);
    }

    [Fact]
    public async Task Recent_tick_is_shared_but_only_within_the_term()
    {
        await using var world = new OwnerWorld();
        var owner = await world.OpenAsync();
        var acked = await owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(0, 1)], default);
        var wanted = new Timestamp(acked.Tick.Value + 1);

        Assert.Equal(acked.Tick, await owner.GetConfirmedTickAsync(wanted, default));
        world.Coordinator.Newest = new Term(2);
        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => owner.GetConfirmedTickAsync(wanted, default).AsTask());
        Assert.Equal(ErrorKind.Fenced, error.Kind);
    }

    private static Task<Timestamp> ConfirmedAsync(ChannelOwner owner) =>
        owner.GetConfirmedTickAsync(Timestamp.Zero, default).AsTask().WaitAsync(TimeSpan.FromSeconds(30));
}
