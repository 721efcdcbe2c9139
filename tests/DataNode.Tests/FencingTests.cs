using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.DataNode.Tests.Support;

namespace MiniMilvus.DataNode.Tests;

public sealed class FencingTests
{
    [Fact]
    public async Task Deposed_data_node_that_resumes_commits_nothing()
    {
        await using var world = new World();
        var old = world.Start();
        var paused = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var wake = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        old.Life.HoldCommit = async commit =>
        {
            if (commit is CommitFlush)
            {
                paused.TrySetResult();
                await wake.Task;
            }
        };
        var shard = await world.CreateCollectionAsync(10);
        var segment = await world.CreateSegmentAsync(shard);
        world.Log.Append(shard, World.Insert(shard, segment, 1, 2, 3), World.Delete(shard, 1));
        world.Log.Append(shard, World.Flush(shard, segment));
        await paused.Task.WaitAsync(TimeSpan.FromSeconds(30)); // Its files are up; its commit is on the way.

        await using var next = world.Start();
        await world.DeposeFirstAsync();
        await world.ManualFlushAsync(shard);
        var before = (await world.Coordinator.AppliedAsync()).Count;
        wake.SetResult();
        await old.DisposeAsync(); // behind what it was about to commit

        Assert.Equal(before, (await world.Coordinator.AppliedAsync()).Count(c => c.Term == new Term(1) || c.Term == new Term(2)));
        var flush = Assert.Single((await world.Coordinator.AppliedAsync()).OfType<CommitFlush>());
        Assert.Equal(new Term(2), flush.Term);
        var after = world.Log.Append(shard, World.Delete(shard, 2));
        await world.ManualFlushAsync(shard);
        Assert.All((await world.Coordinator.AppliedAsync()).Skip(before), c => Assert.Equal(new Term(2), c.Term));
        await Truth.CheckAsync(world, world.View.Current);
        Assert.True(world.View.Current.CheckpointOf(shard)!.Tick >= after);
    }

    /// <summary>Whoever saw an older picture of the nodes may take a channel that is another one's.</summary>
    [Fact]
    public async Task Data_node_takes_back_a_channel_that_somebody_else_has_taken_by_mistake()
    {
        await using var world = new World();
        await using var node = world.Start();
        var shard = await world.CreateCollectionAsync(10);
        await world.ManualFlushAsync(shard);
        await world.Coordinator.AcquireDataChannelAsync(99, World.PChannel, default);
        await world.ManualFlushAsync(shard);
        Assert.Equal(new Term(3), world.View.Current.CheckpointOf(shard)!.DataNodeTerm);
    }
}
