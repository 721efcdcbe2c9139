using MiniMilvus.Host;
using MiniMilvus.Simulation.Network;
using MiniMilvus.Simulation.World;

namespace MiniMilvus.Simulation.Liveness;

/// <summary>
/// The liveness mode of TigerBeetle's simulator. Links fail and nodes are killed or paused at random. Then a <i>core</i> is repaired: one
/// node of each role and a quorum of log stores. All other faults become permanent, and the core must make progress.
/// </summary>
internal sealed class RandomFaults : Scenario
{
    private const int Faults = 25;

    /// <summary>Recovery may include several failovers in a row.</summary>
    private const double SuccessionSecondsMax = 45, RecoverySecondsMax = 60;

    public override string Name => "random";

    protected override async Task<string> InjectAsync()
    {
        string[] names = [.. World.Nodes.Select(n => n.Name), SimWorld.Etcd, SimWorld.Bucket];
        var known = CutLinks.Links(World.HasLogStores).ToHashSet();
        var links = (from a in names from b in names select new Link(a, b)).Where(l => l.Caller != l.Callee && known.Contains(l.Roles))
            .ToList();
        for (var i = 0; i < Faults; i++)
        {
            var (node, link, cut) = (Pick(World.Nodes), Pick(links), Pick(Enum.GetValues<Cut>()));
            switch (World.Random.Next(10))
            {
                case 0:
                    Toggle(node, "killed", node.Kill);
                    break;
                case 1:
                    Toggle(node, "paused", node.Process.Pause);
                    break;
                case 2:
                    Set(link, cut);
                    Set(link.Reverse, cut);
                    break;
                default:
                    Set(link, World.Network.CutOf(link) is null ? cut : null);
                    break;
            }

            await World.DelayAsync(World.Random.NextDouble() * 2);
        }

        var core = World.Nodes.GroupBy(n => n.Role)
            .SelectMany(role => role.OrderBy(_ => World.Random.Next()).Take(role.Key == Roles.LogStore ? 2 : 1)).ToList();
        var began = World.Now;
        Repair(core);
        while (World.Now - began < SuccessionSecondsMax && !HasProgress())
        {
            await World.DelayAsync(1);
        }

        // Progress can be temporary while work still moves, so the leader is judged again afterwards.
        var keptLeader = RepairLeader();
        var recovered = await RecoverAsync();
        if (!keptLeader && RepairLeader())
        {
            keptLeader = true;
            await RecoverAsync();
        }

        RequireProgress(World.Now - 20, CutLinks.OutageSecondsMax);
        return keptLeader ? "the leader did not resign" : $"progress within {recovered - began:0} s";

        // S15 assumes a reachable leader. One outside the core usually resigns, but not always (decision 31).
        bool RepairLeader()
        {
            if (HasProgress() || World.NodesOf(Roles.Coordinator).Except(core).FirstOrDefault(n => n.Host is not null) is not { } leader)
            {
                return false;
            }

            Repair([.. core, leader]);
            return true;
        }

        async Task<double> RecoverAsync()
        {
            await World.WaitUntilAsync(HasProgress, RecoverySecondsMax, () =>
                $"progress in the core (S15). {string.Join(", ", World.Nodes.Select(n => $"{n.Name} {n.Readiness}"))}");
            var at = World.Now;
            await WaitUntilSettledAsync(RecoverySecondsMax);
            return at;
        }

        bool HasProgress() => World.Now - began > 6
            && ReadyProxies.Exists(proxy => Enum.GetValues<Call>().All(call => Clients.LongestGap(call, World.Now - 6, proxy) < 6));
    }

    private void Repair(List<SimNode> core)
    {
        string[] names = [.. core.Select(n => n.Name), SimWorld.Etcd, SimWorld.Bucket];
        World.Log.Add($"the core is {string.Join(' ', names)}");
        core.FindAll(n => n.Process.IsDead || n.Process.IsPaused).ForEach(Revive);
        (from a in names from b in names select new Link(a, b)).ToList().ForEach(link => Set(link, null));
    }

    private T Pick<T>(IReadOnlyList<T> choices) => choices[World.Random.Next(choices.Count)];

    private void Toggle(SimNode node, string fault, Action apply)
    {
        if (node.Process.IsDead || node.Process.IsPaused)
        {
            Revive(node);
            return;
        }

        World.Log.Add($"{node.Name} is {fault}");
        apply();
        World.Network.Update();
    }

    private void Revive(SimNode node)
    {
        World.Log.Add($"{node.Name} runs again");
        (node.Process.IsDead ? node.Start : (Action)node.Process.Resume)();
        World.Network.Update();
    }
}
