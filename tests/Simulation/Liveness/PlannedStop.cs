using MiniMilvus.Host;
using MiniMilvus.Simulation.World;

namespace MiniMilvus.Simulation.Liveness;

/// <summary>Stops the serving node of a role. Computation takes no time here, so the pause consists of round trips and timers.</summary>
internal sealed class PlannedStop(Roles role) : Scenario
{
    public override string Name => $"stop {SimNode.NameOf(role)}";

    public static IEnumerable<PlannedStop> Matrix() =>
        new[] { Roles.Coordinator, Roles.StreamingNode, Roles.QueryNode, Roles.DataNode }.Select(role => new PlannedStop(role));

    protected override async Task<string> InjectAsync()
    {
        Clients.Pause = 0.02;
        await World.DelayAsync(1);
        var (began, failures, node) = (World.Now, Clients.Failures, World.Serving(role));
        World.Log.Add($"stops {node.Name}");
        await node.StopAsync();
        await World.DelayAsync(3);
        Clients.Pause = 1;
        World.Require(Clients.Failures == failures, "a call failed during a planned stop");
        return string.Join("  ", new[] { Call.Write, Call.Read }.Select(call =>
            $"{call} {World.NodesOf(Roles.Proxy).Max(proxy => Clients.LongestGap(call, began, proxy)):0.00} s"));
    }
}
