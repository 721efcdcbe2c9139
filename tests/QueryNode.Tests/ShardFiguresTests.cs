namespace MiniMilvus.QueryNode.Tests;

public sealed class ShardFiguresTests
{
    [Fact]
    public async Task Rows_are_a_backlog_until_their_graph_is_built()
    {
        await using var world = await World.ReadyAsync(options: new QueryNodeOptions { GraphStepRows = 16 });
        var gate = world.Building.Gate = new(TaskCreationOptions.RunContinuationsAsynchronously);
        world.Insert(10, [.. Enumerable.Range(0, 64).Select(key => (long)key)]);
        world.Delete(11, [0]);
        await world.Node.ReachAsync(World.Collection, world.Channels, new(world.Base + 11), default);
        var shard = world.Node.CountOpenShards().Single();
        var backlogs = world.Node.GraphBacklogs();
        gate.SetResult();

        Assert.Equal((63, 63, 64), (shard.Rows, shard.UnflushedRows, shard.GraphBacklog[World.Vector]));
        Assert.Equal(world.Base + 11, shard.LastWrite.Value);
        Assert.Equal(64, backlogs[world.Channels[0].PChannel]);
        await world.GraphsBuiltAsync(11, rowsMax: 16);
        Assert.Empty(world.Node.CountOpenShards().Single().GraphBacklog);
    }
}
