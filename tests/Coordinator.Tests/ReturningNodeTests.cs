using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Coordinator.Tests;

/// <summary>A node that has lost the coordinator goes on as the node that it was.</summary>
public sealed class ReturningNodeTests
{
    private static readonly TimeSpan s_returnTime = TimeSpan.FromSeconds(10);
    private static readonly PChannel s_log = new("by-dev-rootcoord-dml_0");

    private static async Task<CatalogSnapshot> SnapshotAsync(World world) => CatalogSnapshot.Of(await world.Meta.RangeAsync("", default));

    private static async Task UntilSessionsAsync(World world, params long[] expected)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        while (!(await SnapshotAsync(world)).Sessions.Keys.Order().SequenceEqual(expected))
        {
            await Task.Delay(10, limit.Token);
        }
    }

    /// <summary>Lets what waits for the end of a connection run.</summary>
    private static async Task NoticeAsync()
    {
        for (var turn = 0; turn < 1000; turn++)
        {
            await Task.Yield();
        }
    }

    [Fact]
    public async Task Streaming_node_keeps_its_channels_and_their_terms_when_the_coordinator_starts_again()
    {
        using var world = new World();
        var node = await (await world.StartAsync()).RegisterAsync("streamingnode", "a", world.Stop);
        var before = (await SnapshotAsync(world)).Assignments;
        var role = await world.StartAsync();
        await role.ResumeAsync(new NodeSession(node, "streamingnode", "a"), world.Stop);
        var after = await SnapshotAsync(world);
        Assert.Equal([node], after.Sessions.Keys);
        Assert.Equal(before, after.Assignments);
        await role.AllocateTicksAsync(s_log, before[s_log].Term, 1, world.Stop);
    }

    [Fact]
    public async Task End_of_an_old_connection_does_not_end_the_session_that_goes_on()
    {
        using var world = new World();
        var role = await world.StartAsync();
        _ = role.RunAsync(world.Stop);
        using var connection = new CancellationTokenSource();
        var node = await role.RegisterAsync("streamingnode", "a", connection.Token);
        await role.ResumeAsync(new NodeSession(node, "streamingnode", "a"), world.Stop);
        connection.Cancel(); // noticed late
        var other = await role.RegisterAsync("streamingnode", "b", world.Stop); // behind the end of the old connection
        Assert.Equal([node, other], (await SnapshotAsync(world)).Sessions.Keys);
        Assert.Equal(node, (await SnapshotAsync(world)).AssignmentOf(s_log)!.NodeId);
    }

    [Fact]
    public async Task Node_whose_address_has_another_node_by_now_is_fenced()
    {
        using var world = new World();
        var role = await world.StartAsync();
        var node = await role.RegisterAsync(NodeSession.QueryNode, "a", world.Stop);
        var newer = await role.RegisterAsync(NodeSession.QueryNode, "a", world.Stop);
        var error = await Assert.ThrowsAsync<MiniMilvusException>(
            async () => await role.ResumeAsync(new NodeSession(node, NodeSession.QueryNode, "a"), world.Stop));
        Assert.Equal(ErrorKind.Fenced, error.Kind);
        Assert.Equal([newer], (await SnapshotAsync(world)).Sessions.Keys);
    }

    [Fact]
    public async Task Node_from_before_a_repair_loses_its_session_and_cannot_resume_it() // D11
    {
        using var world = new World();
        var node = await (await world.StartAsync()).RegisterAsync(NodeSession.QueryNode, "a", world.Stop);
        await world.Meta.TransactAsync([], [new MetaOperation.Put(CatalogKeys.FirstNode, CatalogCodec.Encode(node + 1))], default);
        var role = await world.StartAsync();
        var error = await Assert.ThrowsAsync<MiniMilvusException>(
            async () => await role.ResumeAsync(new NodeSession(node, NodeSession.QueryNode, "a"), world.Stop));
        Assert.Equal(ErrorKind.NotFound, error.Kind);
        Assert.Empty((await SnapshotAsync(world)).Sessions);
    }

    [Fact]
    public async Task Session_of_a_node_of_an_earlier_release_ends_when_the_coordinator_starts()
    {
        using var world = new World();
        var role = await world.StartAsync();
        var supported = await role.RegisterAsync(NodeSession.QueryNode, "supported", world.Stop);
        var older = new NodeSession(supported + 1, NodeSession.QueryNode, "older") { Protocol = ProtocolVersion.Current - 1 };
        await world.Meta.TransactAsync([], [new MetaOperation.Put(CatalogKeys.Session(older.NodeId), CatalogCodec.Encode(older))], default);

        await world.StartAsync();

        Assert.Equal([supported], (await SnapshotAsync(world)).Sessions.Keys);
    }

    /// <summary>Nobody connects to a data node, so on each machine it may listen on loopback, and at the same port.</summary>
    [Fact]
    public async Task Data_nodes_of_several_machines_may_have_the_same_address()
    {
        using var world = new World();
        var role = await world.StartAsync();
        using var ended = new CancellationTokenSource();
        await role.RegisterAsync(NodeSession.DataNode, "127.0.0.1:1", ended.Token);
        using var machine = CancellationTokenSource.CreateLinkedTokenSource(world.Stop);
        var first = await role.RegisterAsync(NodeSession.DataNode, "127.0.0.1:1", machine.Token);
        ended.Cancel();
        await role.RegisterAsync(NodeSession.DataNode, "127.0.0.1:1", world.Stop); // and its reply was lost
        var second = await role.RegisterAsync(NodeSession.DataNode, "127.0.0.1:1", world.Stop);
        await UntilSessionsAsync(world, first, second);

        role = await world.StartAsync();
        await role.ResumeAsync(new NodeSession(second, NodeSession.DataNode, "127.0.0.1:1"), world.Stop);
        await role.ResumeAsync(new NodeSession(first, NodeSession.DataNode, "127.0.0.1:1"), machine.Token);
        Assert.Equal([first, second], (await SnapshotAsync(world)).Sessions.Keys.Order());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Query_node_stays_known_after_a_change_of_coordinators_and_leaves_if_only_others_come_back(bool returns)
    {
        using var world = new World();
        var first = await world.StartAsync();
        var node = await first.RegisterAsync(NodeSession.QueryNode, "a", world.Stop);
        await first.ReportReaderPositionAsync(node, s_log, new LogPosition(3, 4), world.Stop);
        var waits = new TaskCompletionSource();
        world.Time.Skips = wait => wait == s_returnTime && waits.TrySetResult();
        var role = await world.StartAsync();
        Assert.Equal([node], (await SnapshotAsync(world)).Sessions.Keys);
        Assert.Single((await world.Meta.RangeAsync(CatalogKeys.ReaderPrefix, default)).Entries);
        if (returns)
        {
            await role.ResumeAsync(new NodeSession(node, NodeSession.QueryNode, "a"), world.Stop);
        }

        _ = role.RunAsync(world.Stop);
        var other = await role.RegisterAsync(NodeSession.QueryNode, "b", world.Stop);
        await waits.Task;
        await UntilSessionsAsync(world, returns ? [node, other] : [other]);
        await role.LeaveAsync(other, world.Stop); // Queues behind the removal, which deletes the reader after the session.
        Assert.Equal(returns ? 1 : 0, (await world.Meta.RangeAsync(CatalogKeys.ReaderPrefix, default)).Entries.Length);
    }

    [Fact]
    public async Task Query_nodes_that_all_notice_late_have_their_time_from_the_first_that_comes_back()
    {
        using var world = new World();
        var first = await world.StartAsync();
        var early = await first.RegisterAsync(NodeSession.QueryNode, "a", world.Stop);
        var late = await first.RegisterAsync(NodeSession.QueryNode, "b", world.Stop);
        var counts = new TaskCompletionSource();
        world.Time.Skips = wait => wait == s_returnTime && counts.TrySetResult() && false;
        var role = await world.StartAsync();
        _ = role.RunAsync(world.Stop);
        Assert.False(counts.Task.IsCompleted);
        await role.ResumeAsync(new NodeSession(early, NodeSession.QueryNode, "a"), world.Stop);
        await counts.Task.WaitAsync(TimeSpan.FromSeconds(30));
        Assert.Equal([early, late], (await SnapshotAsync(world)).Sessions.Keys.Order());
    }

    [Fact]
    public async Task Query_node_whose_process_has_ended_meanwhile_leaves_at_once()
    {
        using var world = new World();
        var first = await world.StartAsync();
        await first.RegisterAsync(NodeSession.QueryNode, "a", world.Stop);
        var alive = await first.RegisterAsync(NodeSession.QueryNode, "b", world.Stop);
        world.Nodes.Addresses.Add("a");
        _ = (await world.StartAsync()).RunAsync(world.Stop);
        await UntilSessionsAsync(world, alive);
    }

    [Fact]
    public async Task Replaced_coordinator_ends_no_session_that_goes_on_at_its_successor()
    {
        using var world = new World();
        var replaced = await world.StartAsync();
        _ = replaced.RunAsync(world.Stop);
        using var connection = new CancellationTokenSource();
        var node = await replaced.RegisterAsync(NodeSession.QueryNode, "a", connection.Token);
        var role = await world.StartAsync();
        await role.ResumeAsync(new NodeSession(node, NodeSession.QueryNode, "a"), world.Stop);
        await role.ReportReaderPositionAsync(node, s_log, new LogPosition(3, 4), world.Stop);
        connection.Cancel(); // which the replaced one notices late
        await NoticeAsync();
        var other = await replaced.RegisterAsync("datanode", "b", world.Stop); // behind the end of the old connection
        Assert.Equal([node, other], (await SnapshotAsync(world)).Sessions.Keys);
        Assert.Single((await world.Meta.RangeAsync(CatalogKeys.ReaderPrefix, default)).Entries);
    }

    [Fact]
    public async Task Sessions_outlive_the_connections_that_end_with_the_coordinator()
    {
        using var world = new World();
        var role = await world.StartAsync();
        _ = role.RunAsync(world.Stop);
        using var connection = new CancellationTokenSource();
        var node = await role.RegisterAsync(NodeSession.QueryNode, "a", connection.Token);
        role.KeepSessions();
        connection.Cancel();
        await NoticeAsync();
        var other = await role.RegisterAsync("datanode", "b", world.Stop); // behind the end of the connection
        Assert.Equal([node, other], (await SnapshotAsync(world)).Sessions.Keys);
    }
}
