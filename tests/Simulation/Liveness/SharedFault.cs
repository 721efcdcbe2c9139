using MiniMilvus.Host;
using MiniMilvus.Simulation.Network;
using MiniMilvus.Simulation.World;

namespace MiniMilvus.Simulation.Liveness;

/// <summary>Every node of the given roles loses the bucket. No node is better than another, so no work may move (S15).</summary>
internal sealed class SharedFault(Roles roles, Cut cut) : Scenario
{
    public override string Name => $"every {SimNode.NameOf(roles).Replace("all", "node", StringComparison.Ordinal)}>bucket {cut}";

    public static IEnumerable<SharedFault> Matrix(Cut cut) =>
        new[] { Roles.All, Roles.StreamingNode, Roles.QueryNode, Roles.DataNode, Roles.Coordinator }.Select(r => new SharedFault(r, cut));

    protected override async Task<string> InjectAsync()
    {
        var (before, affected) = (World.DescribePlacement(), World.Nodes.FindAll(n => roles.HasFlag(n.Role)));
        affected.ForEach(node => Set(new(node.Name, SimWorld.Bucket), cut));
        for (var began = World.Now; World.Now - began < 90 && World.DescribePlacement() == before;)
        {
            await World.DelayAsync(0.25);
        }

        World.Require(World.DescribePlacement() == before, $"work moved from {before} to {World.DescribePlacement()} (S15)");
        foreach (var node in affected.Where(n => n.Role != Roles.Proxy && n.Host is not null))
        {
            World.Require(node.Readiness is { IsReady: false, Problem: "cannot reach the bucket" }, $"{node.Name} is {node.Readiness}");
        }

        return "no move";
    }
}
