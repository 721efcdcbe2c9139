using MiniMilvus.Coordinator.History;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Coordinator.Tests;

/// <summary>The events of the cluster view, and the reason that each move is given.</summary>
public sealed class HistoryTests
{
    [Fact]
    public async Task Channel_moves_carry_their_reason_and_follow_the_event_that_caused_them()
    {
        using var world = new World();
        using CancellationTokenSource toA = new(), toB = new();
        var role = await world.StartAsync();
        role.History.LeaderElected("leader");
        _ = role.RunAsync(world.Stop);
        var a = await role.RegisterAsync(NodeSession.StreamingNode, "a", toA.Token);
        var b = await role.RegisterAsync(NodeSession.StreamingNode, "b", toB.Token);
        var owned = CatalogSnapshot.Of(await world.Meta.RangeAsync("", default)).Assignments.Values.ToList();
        await role.ReportErrorAsync(await role.TakeOverAsync(owned[0], b, default), default);
        await role.LeaveAsync(a, default);
        await role.TakeOverAsync(owned[1], b, default);
        toA.Cancel();
        await UntilAsync(role, "node left: a");
        await role.RegisterAsync(NodeSession.StreamingNode, "c", world.Stop);
        world.Time.Advance(TimeSpan.FromMilliseconds(12.5));
        toB.Cancel();
        await UntilAsync(role, "channel assigned: b > c, term 3 (node lost)");

        Assert.Equal(
            [
                "leader elected: leader (startup)",
                "node joined: a", "channel assigned: a, term 1 (startup)", "channel assigned: a, term 1 (startup)",
                "node joined: b", "channel assigned: a > b, term 2 (rebalance)",
                "channel assigned: b > b, term 3 (owner reported a failure)",
                "node leaving: a", "channel assigned: a > b, term 2 (node leaving)", "node left: a",
                "node joined: c",
                "node lost: b", "channel assigned: b > c, term 4 (node lost)", "channel assigned: b > c, term 3 (node lost)",
            ],
            Lines(role));
        Assert.Equal(TimeSpan.FromMilliseconds(12), role.History.Events[^1].Time - role.History.Events[0].Time);
    }

    [Fact]
    public async Task New_leader_knows_the_nodes_of_its_predecessor()
    {
        using var world = new World();
        var role = await world.StartAsync();
        await role.RegisterAsync(NodeSession.StreamingNode, "a", world.Stop);
        var b = await role.RegisterAsync(NodeSession.StreamingNode, "b", world.Stop);
        world.Nodes.Addresses.Add("a");

        role = await world.StartAsync();
        role.History.LeaderElected("standby");
        await role.ResumeAsync(new NodeSession(b, NodeSession.StreamingNode, "b"), world.Stop);
        _ = role.RunAsync(world.Stop);
        await UntilAsync(role, "channel assigned: a > b, term 2 (node lost)");

        Assert.Equal(["leader elected: standby (previous leader gone)", "node reconnected: b", "node lost: a"], Lines(role).Take(3));
    }

    [Fact]
    public async Task Shard_moves_carry_their_reason()
    {
        using var balanced = await Balanced.StartAsync();
        using var toA = new CancellationTokenSource();
        var role = balanced.Role;
        _ = new MoveRecorder(balanced.Catalog, role.History).RunAsync(balanced.World.Stop);
        var a = await balanced.JoinAsync("a", toA.Token);
        var shard = await balanced.LoadAsync("rows");
        await UntilAsync(role, "shard assigned: a (load)");
        await balanced.ReportAsync(shard, a, ReplicaState.Ready);
        await UntilAsync(role, "shard ready: a");

        var b = await balanced.JoinAsync("b");
        toA.Cancel();
        await UntilAsync(role, "shard assigned: a > b (node lost)");

        var c = await balanced.JoinAsync("c");
        await balanced.ReportAsync(shard, b, ReplicaState.Full);
        await UntilAsync(role, "shard assigned: b > c (out of memory)");
        await balanced.ReportAsync(shard, c, ReplicaState.Ready);

        var d = await balanced.JoinAsync("d");
        await role.ExecuteAsync(new MoveShards("default", "rows", c, [d], []), default);
        await UntilAsync(role, "shard assigned: c > d (operator request)");
    }

    [Fact]
    public async Task Flushing_moves_when_another_data_node_acquires_the_channel()
    {
        using var balanced = await Balanced.StartAsync();
        using var toB = new CancellationTokenSource();
        var (role, channel) = (balanced.Role, balanced.Role.PChannels[1]);
        _ = new MoveRecorder(balanced.Catalog, role.History).RunAsync(balanced.World.Stop);
        var a = await role.RegisterAsync(NodeSession.DataNode, "a", balanced.World.Stop);
        await role.AcquireDataChannelAsync(a, channel, default);
        await UntilAsync(role, "flush assigned: a, term 1 (startup)");

        var b = await role.RegisterAsync(NodeSession.DataNode, "b", toB.Token);
        await role.AcquireDataChannelAsync(b, channel, default);
        await UntilAsync(role, "flush assigned: a > b, term 2 (rebalance)");

        toB.Cancel();
        await balanced.UntilAsync(view => !view.Sessions.ContainsKey(b));
        await role.AcquireDataChannelAsync(a, channel, default);
        await UntilAsync(role, "flush assigned: b > a, term 3 (node lost)");
    }

    [Fact]
    public void Only_the_newest_events_are_kept_but_all_are_counted()
    {
        var history = new ClusterHistory(new ManualTime());
        for (var i = 0; i <= ClusterHistory.EventsMax; i++)
        {
            history.Record(ClusterEvent.NodeJoined, new(NodeIdentity.LogStore, $"{i}"));
        }

        Assert.Equal((ClusterHistory.EventsMax, "1"), (history.Events.Length, history.Events[0].Node.Address));
        Assert.Equal(ClusterHistory.EventsMax + 1, Assert.Single(history.Totals).Count);
    }

    private static List<string> Lines(CoordinatorRole role) =>
    [
        .. role.History.Events.Select(e => $"{e.Kind}: {(e.From is null ? "" : $"{e.From.Address} > ")}{e.Node.Address}"
            + (e.Term is null ? "" : $", term {e.Term}") + (e.Reason is null ? "" : $" ({e.Reason})")),
    ];

    private static async Task UntilAsync(CoordinatorRole role, string line)
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        while (!Lines(role).Contains(line))
        {
            Assert.False(deadline.IsCancellationRequested, $"expected '{line}', found:\n{string.Join('\n', Lines(role))}");
            await Task.Delay(5);
        }
    }
}
