using MiniMilvus.Core;
using MiniMilvus.Host;
using MiniMilvus.Simulation.Network;
using MiniMilvus.Simulation.World;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Simulation.Liveness;

/// <summary>A world with the processes and default settings of <c>cluster up --etcd --s3</c>, as a liveness scenario sees it.</summary>
internal sealed class ClusterWorld(SimWorld world)
{
    private readonly CatalogView _catalog = new(world.Meta, world.Director.Time);

    public Random Random => world.Random;

    public bool HasLogStores => world.Options.Deployment == Deployment.Quorum;

    public SimNetwork Network => world.Network;

    public SimLog Log => world.Log;

    public List<SimNode> Nodes => world.Nodes;

    /// <summary>The simulated time in seconds.</summary>
    public double Now => TimeSpan.FromTicks(world.Scheduler.Now).TotalSeconds;

    public CatalogSnapshot Catalog => _catalog.Current;

    public VChannel FirstShard => Catalog.Replicas.Keys.MinBy(shard => shard.Name, StringComparer.Ordinal);

    public List<SimNode> NodesOf(Roles role) => world.NodesOf(role);

    /// <summary>The node of a role that works for the first shard; the leader; or the first proxy or log store.</summary>
    public SimNode Serving(Roles role)
    {
        var address = role switch
        {
            Roles.StreamingNode => Catalog.AssignmentOf(FirstShard.PChannel)!.Address,
            Roles.QueryNode => Catalog.Sessions[Catalog.ReplicasOf(FirstShard).First(r => r.Answers).NodeId].Address,
            Roles.DataNode => Catalog.DataNodeOf(FirstShard.PChannel)!.Address,
            _ => NodesOf(role).First(n => n.Host is not null).Address,
        };
        return Nodes.Single(n => n.Address == address);
    }

    /// <summary>Where all work is, in a form that changes with every move.</summary>
    public string DescribePlacement() => string.Join(' ', [
        .. NodesOf(Roles.Coordinator).Where(n => n.Host is not null).Select(n => n.Name),
        .. Catalog.Assignments.Values.Select(a => $"{a.NodeId}/{Catalog.DataNodeOf(a.Channel)?.NodeId}"),
        .. Catalog.Replicas.Keys.OrderBy(shard => shard.Name, StringComparer.Ordinal)
            .Select(shard => string.Join('+', Catalog.ReplicasOf(shard).Select(r => r.NodeId))),
    ]);

    public static SeedReport Play(Run run, int seed)
    {
        var deployment = run.HasLogStores ? Deployment.Quorum : Deployment.Cluster;
        var world = new SimWorld(seed, new() { Deployment = deployment, UsesDefaults = true, LostAppendReplies = 0 });
        var (cluster, summary) = (new ClusterWorld(world), "");
        return world.Play(PlayAsync, isSupervised: false) with { Summary = summary };

        async Task PlayAsync()
        {
            _ = cluster._catalog.RunAsync(CancellationToken.None);
            summary = await run.Scenario.RunAsync(cluster);
        }
    }

    public Task DelayAsync(double seconds) => world.DelayAsync(TimeSpan.FromSeconds(seconds));

    /// <summary>Ends the run unless the condition becomes true in time.</summary>
    public async Task WaitUntilAsync(Func<bool> condition, double secondsMax, Func<string> what)
    {
        for (var began = Now; !condition();)
        {
            await (Now - began < secondsMax ? DelayAsync(0.25) : throw new TimeoutException($"not within {secondsMax} s: {what()}"));
        }
    }

    public void Require(bool holds, string violation)
    {
        if (!holds)
        {
            world.Violations.Add("S15 a cluster works while a fault lasts", violation);
        }
    }
}
