using MiniMilvus.Core.Errors;
using MiniMilvus.Host;
using MiniMilvus.Simulation.Network;
using MiniMilvus.Simulation.Scheduling;
using MiniMilvus.Simulation.World;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Simulation.Faults;

internal enum NodeFault
{
    FreezePastTimeout,
    CutLink,
    Kill,
    StoreOutage,
    Stop,
    FreezeBriefly,
    PowerCut,
}

/// <summary>Strikes one process at a time and repairs the fault. The first proxy is spared, because its death ends the life.</summary>
internal sealed class NodeFaults(SimWorld world)
{
    private static readonly NodeFault[] s_faults = Enum.GetValues<NodeFault>();
    private readonly Random _random = new(world.Random.Next());

    /// <summary>Injects every kind of fault in turn, at least once and then for as long as the condition holds.</summary>
    public async Task RunAsync(Roles victims, Func<bool> continues)
    {
        var roles = world.Nodes.Where(n => n != world.Front && victims.HasFlag(n.Role)).Select(n => n.Role).Distinct().ToList();
        _ = roles.Contains(Roles.QueryNode) ? FollowReplicasAsync() : Task.CompletedTask;
        for (var turn = 0; roles.Count > 0 && (continues() || turn < s_faults.Length) && !world.Violations.Any;)
        {
            await world.DelayAsync(TimeSpan.FromMilliseconds(_random.Next(300, 2500)));
            var running = world.NodesOf(Pick(roles)).FindAll(n => n != world.Front && n.Host is not null);
            if (running.Count > 0)
            {
                await InjectAsync(s_faults[(world.Seed + turn++) % s_faults.Length], Pick(running));
            }
        }
    }

    private async Task InjectAsync(NodeFault fault, SimNode node)
    {
        var isLong = fault is NodeFault.FreezePastTimeout or NodeFault.CutLink;
        var duration = world.Options.Coordinator.FailoverTimeout * ((isLong ? 1.5 : 0) + _random.NextDouble());
        world.Log.Add($"FAULT {fault} of {node.Name} for {duration.TotalMilliseconds:0} ms");
        world.FaultCount++;
        Happened.Shared.Add($"node fault: {fault}");
        var (process, cut) = (node.Process, LinksOf(fault, node));
        cut.ForEach(link => world.Network.Set(link, Pick(Enum.GetValues<Cut>())));
        switch (fault)
        {
            case NodeFault.FreezePastTimeout or NodeFault.FreezeBriefly:
                process.Pause();
                world.Network.Update();
                break;
            case NodeFault.Stop:
                await node.StopAsync();
                break;
            case NodeFault.PowerCut when world.Options.IsCluster:
                node.Kill();
                node.Machine.CutPower();
                break;
            case NodeFault.Kill or NodeFault.PowerCut:
                node.Kill();
                break;
        }

        for (var part = 0; part < 8; part++)
        {
            await world.DelayAsync(duration / 8);
            (node.Role == Roles.Coordinator ? world.NodesOf(Roles.Coordinator) : []).ForEach(Probe);
        }

        process.Resume();
        cut.ForEach(link => world.Network.Set(link, null));
        world.Network.Update();
    }

    private List<Link> LinksOf(NodeFault fault, SimNode node)
    {
        var store = node.Role == Roles.Coordinator ? SimWorld.Etcd : SimWorld.Bucket;
        var used = world.Network.Used.Where(link => link.Caller == node.Name || link.Callee == node.Name).ToList();
        List<Link> links = fault switch
        {
            NodeFault.StoreOutage => world.NodesOf(node.Role).ConvertAll(n => new Link(n.Name, store)),
            NodeFault.CutLink => [node.Role == Roles.Coordinator ? new(node.Name, store) : Pick(used)],
            _ => [],
        };
        links.ForEach(link => world.Log.Add($"cuts {link}"));
        return links;
    }

    /// <summary>Requests grants and a write, so that a deposed leader always wakes up to such requests (T6, T7, T8).</summary>
    private void Probe(SimNode node)
    {
        if (node.Host is not { Coordinator.Client: var client, Node: { } leader })
        {
            return;
        }

        if (world.NodesOf(Roles.Coordinator).Count(n => n.Host is not null) > 1)
        {
            Happened.Shared.Add(Happened.DeposedLeaderAsked);
        }

        _ = RequestAsync(node, () => client.AllocateTimestampsAsync(1, default));
        _ = RequestAsync(node, () => client.AllocateIdsAsync(1, default));
        _ = RequestAsync(node, () => leader.Stores.Meta.TransactAsync([], [new MetaOperation.Delete("probe")], default));
        foreach (var known in leader.Catalog.Current.Assignments.Values.OrderBy(a => a.Channel.Name, StringComparer.Ordinal))
        {
            _ = RequestAsync(node, () => client.AllocateTicksAsync(known.Channel, known.Term, 1, default));
        }
    }

    private static async Task RequestAsync<T>(SimNode node, Func<ValueTask<T>> call)
    {
        try
        {
            await node.CallAsync(async _ => await call());
        }
        catch (Exception e) when (e is MiniMilvusException or ConnectionLostException)
        {
            Happened.Shared.Add("a coordinator rejected a probe");
        }
    }

    /// <summary>A shard that a live node serves stays served.</summary>
    private async Task FollowReplicasAsync()
    {
        while (true)
        {
            var cluster = await world.ClusterAsync();
            cluster.Process.Post(_ => _ = FollowAsync(cluster.Catalog), null);
            await cluster.Process.Died;
        }

        async Task FollowAsync(CatalogView view)
        {
            for (var (old, now) = (view.Current, view.Current); ; (old, now) = (now, await view.ChangedAsync(now.Revision, default)))
            {
                // A session that ended and resumed between the two views is a new object.
                var lost = now.Replicas.Keys.Where(shard => !now.ReplicasOf(shard).Any(r => r.Answers) && old.ReplicasOf(shard).Any(
                    r => r.Answers && ReferenceEquals(old.Sessions[r.NodeId], now.Sessions.GetValueOrDefault(r.NodeId))));
                foreach (var shard in lost)
                {
                    world.Violations.Add(
                        "Q9 a shard that moves stays served", $"{shard}: {old.Replicas[shard]} became {now.Replicas[shard]}");
                }
            }
        }
    }

    private T Pick<T>(IReadOnlyList<T> choices) => choices[_random.Next(choices.Count)];
}
