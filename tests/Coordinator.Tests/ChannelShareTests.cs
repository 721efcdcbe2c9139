using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Coordinator.Tests;

/// <summary>Several streaming nodes share the channels, and each takes its share by itself.</summary>
public sealed class ChannelShareTests
{
    private static World Create() => new() { Options = new CoordinatorOptions { PChannels = 5 } };

    private static async Task<CatalogSnapshot> SnapshotAsync(World world) => CatalogSnapshot.Of(await world.Meta.RangeAsync("", default));

    private static async Task<int> CountAsync(World world, long node) =>
        (await SnapshotAsync(world)).Assignments.Values.Count(a => a.NodeId == node);

    /// <summary>Asks for every channel of another node, as long as it gets one.</summary>
    private static async Task TakeAllAsync(World world, CoordinatorRole role, long node)
    {
        foreach (var assignment in (await SnapshotAsync(world)).Assignments.Values.Where(a => a.NodeId != node))
        {
            await role.TakeOverAsync(assignment, node, world.Stop);
        }
    }

    [Fact]
    public async Task Node_that_joins_gets_as_many_channels_as_the_others_and_leaves_them_theirs()
    {
        using var world = Create();
        var role = await world.StartAsync();
        var first = await role.RegisterAsync(NodeSession.StreamingNode, "a", world.Stop);
        var second = await role.RegisterAsync(NodeSession.StreamingNode, "b", world.Stop);
        Assert.Equal((5, 0), (await CountAsync(world, first), await CountAsync(world, second)));
        await TakeAllAsync(world, role, second);
        Assert.Equal((3, 2), (await CountAsync(world, first), await CountAsync(world, second)));
        await TakeAllAsync(world, role, first);
        Assert.Equal((3, 2), (await CountAsync(world, first), await CountAsync(world, second)));
    }

    [Fact]
    public async Task Channel_is_taken_over_only_from_the_owner_that_its_new_node_knows()
    {
        using var world = Create();
        var role = await world.StartAsync();
        var first = await role.RegisterAsync(NodeSession.StreamingNode, "a", world.Stop);
        var second = await role.RegisterAsync(NodeSession.StreamingNode, "b", world.Stop);
        var known = (await SnapshotAsync(world)).AssignmentOf(role.PChannels[0])!;
        var newest = await role.TakeOverAsync(known, second, world.Stop);
        Assert.Equal((second, new Term(2)), (newest.NodeId, newest.Term));
        Assert.Equal(newest, await role.TakeOverAsync(known, first, world.Stop));
        var e = await Assert.ThrowsAsync<MiniMilvusException>(async () => await role.TakeOverAsync(newest, 77, world.Stop));
        Assert.Equal(ErrorKind.Fenced, e.Kind);
    }

    [Fact]
    public async Task Node_that_is_about_to_stop_loses_all_channels_and_gets_none()
    {
        using var world = Create();
        var role = await world.StartAsync();
        var first = await role.RegisterAsync(NodeSession.StreamingNode, "a", world.Stop);
        var second = await role.RegisterAsync(NodeSession.StreamingNode, "b", world.Stop);
        await role.LeaveAsync(first, world.Stop);
        Assert.True((await SnapshotAsync(world)).Sessions[first].IsLeaving);
        await TakeAllAsync(world, role, second);
        await TakeAllAsync(world, role, first);
        Assert.Equal((0, 5), (await CountAsync(world, first), await CountAsync(world, second)));
        var failed = (await SnapshotAsync(world)).AssignmentOf(role.PChannels[0])!;
        Assert.Equal(second, (await role.ReportErrorAsync(failed, world.Stop)).NodeId);
    }

    /// <summary>It may read the log well and be unable to write it. Who fails now and then keeps its channels.</summary>
    [Theory]
    [InlineData(5, true)]
    [InlineData(120, false)]
    public async Task Channel_with_which_a_node_fails_twice_in_a_row_goes_to_another_one(int secondsBetween, bool moves)
    {
        using var world = Create();
        var role = await world.StartAsync();
        var first = await role.RegisterAsync(NodeSession.StreamingNode, "a", world.Stop);
        var failed = (await SnapshotAsync(world)).AssignmentOf(role.PChannels[0])!;
        for (var times = 0; times < 3; times++)
        {
            failed = await role.ReportErrorAsync(failed, world.Stop);
            Assert.Equal(first, failed.NodeId); // there is no other
        }

        var second = await role.RegisterAsync(NodeSession.StreamingNode, "b", world.Stop);
        await TakeAllAsync(world, role, second);
        failed = (await SnapshotAsync(world)).Assignments.Values.Last(a => a.NodeId == first);
        failed = await role.ReportErrorAsync(failed, world.Stop);
        Assert.Equal(first, failed.NodeId);
        world.Time.Advance(TimeSpan.FromSeconds(secondsBetween));
        Assert.Equal(moves ? second : first, (await role.ReportErrorAsync(failed, world.Stop)).NodeId);
    }

    /// <summary>Others see in the catalog that it stops. If they were refused, they would ask again and again.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Channels_of_a_node_that_stops_while_the_coordinator_is_replaced_can_be_taken_over(bool saidSoBefore)
    {
        using var world = Create();
        var role = await world.StartAsync();
        var first = await role.RegisterAsync(NodeSession.StreamingNode, "a", world.Stop);
        var second = await role.RegisterAsync(NodeSession.StreamingNode, "b", world.Stop);
        await TakeAllAsync(world, role, second);
        if (saidSoBefore)
        {
            await role.LeaveAsync(first, world.Stop);
        }

        role = await world.StartAsync();
        await role.ResumeAsync(new NodeSession(second, NodeSession.StreamingNode, "b"), world.Stop);
        if (!saidSoBefore)
        {
            await role.LeaveAsync(first, world.Stop);
        }

        Assert.True((await SnapshotAsync(world)).Sessions[first].IsLeaving);
        await TakeAllAsync(world, role, second);
        Assert.Equal((0, 5), (await CountAsync(world, first), await CountAsync(world, second)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task First_node_that_returns_to_a_new_coordinator_gets_the_channels_of_those_that_have_ended_only(bool hasEnded)
    {
        using var world = Create();
        var role = await world.StartAsync();
        var first = await role.RegisterAsync(NodeSession.StreamingNode, "a", world.Stop);
        var second = await role.RegisterAsync(NodeSession.StreamingNode, "b", world.Stop);
        await TakeAllAsync(world, role, second);
        if (hasEnded)
        {
            world.Nodes.Addresses.Add("b");
        }

        role = await world.StartAsync();
        await role.ResumeAsync(new NodeSession(first, NodeSession.StreamingNode, "a"), world.Stop);
        Assert.Equal((3, 2), (await CountAsync(world, first), await CountAsync(world, second)));
        _ = role.RunAsync(world.Stop);
        await role.RegisterAsync("datanode", "c", world.Stop); // behind the end of the session
        Assert.Equal(hasEnded ? (5, 0) : (3, 2), (await CountAsync(world, first), await CountAsync(world, second)));
    }
}
