using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Coordinator.Tests.Remote;

public sealed class AllocationBatchTests
{
    [Fact]
    public void Requests_during_a_call_share_the_next_call_and_get_later_timestamps() // T8
    {
        using var world = new RemoteWorld();
        var remote = world.Connect();
        var reply = HoldReplies(world);
        var first = remote.AllocateTimestampsAsync(1, default).AsTask();
        var returnedElsewhere = world.Steps.Run(world.Role.AllocateTimestampsAsync(1, default)).First;
        var later = Enumerable.Range(1, 50).Select(count => remote.AllocateTimestampsAsync(count, default).AsTask()).ToList();

        reply.SetResult();

        var ranges = world.Steps.Run(Task.WhenAll(later));
        Assert.True(world.Steps.Run(first).First < returnedElsewhere);
        Assert.True(returnedElsewhere < ranges[0].First);
        Assert.All(ranges.Zip(ranges.Skip(1)), pair => Assert.True(pair.First.Last < pair.Second.First));
        Assert.Equal(KeyValuePair.Create("AllocateBatch", 2), Assert.Single(world.Network.Calls));
    }

    [Fact]
    public void Stale_term_in_a_batch_is_rejected_and_the_other_requests_succeed() // T7
    {
        using var world = new RemoteWorld();
        var node = world.Register(NodeSession.StreamingNode, "s");
        var remote = world.Connect();
        var reply = HoldReplies(world);
        var first = remote.AllocateTimestampsAsync(1, default).AsTask();
        var stale = remote.AllocateTicksAsync(world.Role.PChannels[0], new Term(7), 1, default).AsTask();
        var current = remote.AllocateTicksAsync(world.Role.PChannels[1], new Term(1), 1, default).AsTask();
        var ids = remote.AllocateIdsAsync(5, default).AsTask();

        reply.SetResult();

        Assert.Equal(ErrorKind.Fenced, Assert.Throws<MiniMilvusException>(() => world.Steps.Run(stale)).Kind);
        Assert.True(world.Steps.Run(first).First < world.Steps.Run(current).First);
        Assert.Equal((node + 1, node + 6), (world.Steps.Run(ids), world.Steps.Run(remote.AllocateIdsAsync(1, default))));
    }

    [Fact]
    public void Cancelling_one_request_does_not_cancel_the_others_in_its_batch()
    {
        using var world = new RemoteWorld();
        using var giveUp = new CancellationTokenSource();
        var remote = world.Connect();
        var reply = HoldReplies(world);
        var first = remote.AllocateTimestampsAsync(1, giveUp.Token).AsTask();
        var second = remote.AllocateTimestampsAsync(1, giveUp.Token).AsTask();
        var patient = remote.AllocateTimestampsAsync(1, default).AsTask();

        giveUp.Cancel();
        Assert.ThrowsAny<OperationCanceledException>(() => world.Steps.Run(Task.WhenAll(first, second)));
        reply.SetResult();

        Assert.Equal(1, world.Steps.Run(patient).Count);
    }

    [Fact]
    public void Unanswered_call_times_out_and_does_not_block_later_requests() // W13
    {
        using var world = new RemoteWorld();
        var remote = world.Connect();
        HoldReplies(world);
        var lost = remote.AllocateTimestampsAsync(1, default).AsTask();
        world.Steps.Settle();
        world.Network.BeforeReply = () => Task.CompletedTask;
        var next = remote.AllocateTimestampsAsync(1, default).AsTask();

        world.Steps.Advance(Transport.TransportLimits.CoordinatorWait);

        Assert.Equal(ErrorKind.Unavailable, Assert.Throws<MiniMilvusException>(() => world.Steps.Run(lost)).Kind);
        Assert.Equal(1, world.Steps.Run(next).Count);
    }

    private static TaskCompletionSource HoldReplies(RemoteWorld world)
    {
        var reply = new TaskCompletionSource();
        world.Network.BeforeReply = () => reply.Task;
        return reply;
    }
}
