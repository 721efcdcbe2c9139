using MiniMilvus.Host;
using MiniMilvus.Simulation.Network;
using MiniMilvus.Simulation.World;

namespace MiniMilvus.Simulation.Liveness;

/// <summary>Starts a cluster and its clients, applies faults, repairs them, and requires that every node is used again.</summary>
internal abstract class Scenario
{
    /// <summary>How long work must stay in place to count as settled. It exceeds a probation and the time to detect a fault.</summary>
    private const double SettledSeconds = 25;

    private readonly List<Link> _cut = [];

    public abstract string Name { get; }

    protected ClusterWorld World { get; private set; } = null!;

    protected Clients Clients { get; private set; } = null!;

    protected List<SimNode> ReadyProxies => World.NodesOf(Roles.Proxy).FindAll(p => p.Readiness.IsReady && !p.Process.IsPaused);

    /// <returns>A summary of the measurements.</returns>
    public async Task<string> RunAsync(ClusterWorld world)
    {
        (World, Clients) = (world, new Clients(world));
        world.Nodes.ForEach(node => node.Start());
        await WaitUntilAllAreUsedAsync(60);
        await Clients.StartAsync();
        await world.DelayAsync(2 + world.Random.NextDouble());
        var summary = await InjectAsync();

        world.Log.Add("repairs everything");
        _cut.ForEach(link => world.Network.Set(link, null));
        foreach (var node in world.Nodes)
        {
            (node.Process.IsDead ? node.Start : (Action)node.Process.Resume)();
        }

        world.Network.Update();
        await WaitUntilAllAreUsedAsync(150);
        await Clients.StopAsync();

        // In the order of the compose file. This also frees the memory of the world.
        foreach (var node in Enumerable.Reverse(world.Nodes).Where(n => n.Role != Roles.Coordinator))
        {
            await node.StopAsync();
        }

        return summary;
    }

    protected abstract Task<string> InjectAsync();

    /// <param name="cut">Null repairs the link.</param>
    protected void Set(Link link, Cut? cut)
    {
        if (World.Network.CutOf(link) != cut)
        {
            World.Log.Add($"{link} {cut?.ToString() ?? "repaired"}");
            _cut.Add(link);
            World.Network.Set(link, cut);
        }
    }

    /// <summary>Waits until no work has moved for a while (S15).</summary>
    protected async Task WaitUntilSettledAsync(double secondsMax)
    {
        var (placement, since) = (World.DescribePlacement(), World.Now);
        await World.WaitUntilAsync(IsSettled, secondsMax + SettledSeconds, () => "work stops moving (S15)");

        bool IsSettled()
        {
            (placement, since) = World.DescribePlacement() is var now && now == placement ? (placement, since) : (now, World.Now);
            return World.Now - since >= SettledSeconds;
        }
    }

    /// <summary>Requires a ready proxy, and that the clients of every ready proxy have had no longer outage than the limit.</summary>
    protected string RequireProgress(double since, double outageSecondsMax)
    {
        World.Require(ReadyProxies.Count > 0, "no proxy is ready (S15)");
        return string.Join("  ", Enum.GetValues<Call>().Select(call =>
        {
            var gaps = ReadyProxies.ConvertAll(proxy => (Proxy: proxy, Seconds: Clients.LongestGap(call, since, proxy)));
            var (proxy, gap) = gaps.DefaultIfEmpty().MaxBy(g => g.Seconds);
            World.Require(gap <= outageSecondsMax, $"{proxy?.Name} is {proxy?.Readiness}, but served no {call} for {gap:0.0} s (S15)");
            return $"{call} {gap,4:0.0} s";
        }));
    }

    private Task WaitUntilAllAreUsedAsync(double secondsMax) =>
        World.WaitUntilAsync(() => FindUnused() is null, secondsMax, () => $"all nodes are in use: {FindUnused()}");

    private string? FindUnused()
    {
        var owners = World.Catalog.Assignments.Values.CountBy(a => a.NodeId).Select(owner => owner.Value).ToList();
        var writers = World.Catalog.Assignments.Keys.Select(World.Catalog.DataNodeOf).ToHashSet();
        return World.Nodes.Find(n => n.Readiness.Problem is not null && (n.Role != Roles.Coordinator || n.Host is not null)) is { } unready
            ? $"{unready.Name} is {unready.Readiness}"
            : World.NodesOf(Roles.Coordinator).Count(n => n.Host is not null) != 1 ? "there is not exactly one leader"
            : owners is not [var first, var second] || first != second ? $"the streaming nodes own {string.Join(" and ", owners)} channels"
            : writers.Count != 2 || writers.Contains(null) ? "the data nodes do not share the channels"
            : null;
    }
}
