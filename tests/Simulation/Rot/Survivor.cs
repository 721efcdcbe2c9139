using MiniMilvus.Simulation.Network;
using MiniMilvus.Simulation.World;

namespace MiniMilvus.Simulation.Rot;

/// <summary>A process that an operator believes to be stopped, because it is paused or cut off from all others.</summary>
internal sealed class Survivor(SimWorld world, SimNode node, bool isPaused)
{
    private bool _isSupervised;

    public SimNode Node => node;

    public bool IsPaused => isPaused;

    public bool HasReturned { get; private set; }

    private IEnumerable<Link> Links =>
        from peer in world.Nodes.Where(other => other != node).Select(other => other.Name).Concat([SimWorld.Etcd, SimWorld.Bucket])
        from link in (Link[])[new(node.Name, peer), new(peer, node.Name)]
        select link;

    public void Vanish()
    {
        world.Log.Add($"SURVIVOR {node.Name} is {(isPaused ? "paused" : "cut off")}");
        if (isPaused)
        {
            node.Process.Pause();
            world.Network.Update();
            return;
        }

        var cut = world.Random.Next(2) == 0 ? Cut.Silent : Cut.Refused;
        foreach (var link in Links)
        {
            world.Network.Set(link, cut);
        }
    }

    /// <summary>From now on, a supervisor restarts the process with the current settings whenever it exits.</summary>
    public void Return()
    {
        if (HasReturned)
        {
            return;
        }

        world.Log.Add($"SURVIVOR {node.Name} returns");
        HasReturned = true;
        node.Process.Resume();
        foreach (var link in Links)
        {
            world.Network.Set(link, null);
        }

        _isSupervised = true;
        _ = SuperviseAsync();
    }

    public void Kill()
    {
        _isSupervised = false;
        node.Kill();
    }

    private async Task SuperviseAsync()
    {
        while (_isSupervised)
        {
            await node.Process.Died;
            await world.DelayAsync(TimeSpan.FromMilliseconds(200));
            if (_isSupervised)
            {
                node.Start();
            }
        }
    }
}
