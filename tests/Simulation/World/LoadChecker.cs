using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Host;
using MiniMilvus.QueryNode;
using MiniMilvus.Simulation.Faults;

namespace MiniMilvus.Simulation.World;

/// <summary>Checks that every load completes, and that opening and closing shards never shows in the load state (Q18).</summary>
internal sealed class LoadChecker(SimWorld world)
{
    private const int LoadSecondsMax = 90;

    /// <summary>The collections that each node has reported as loaded, with their catalog records at that time.</summary>
    private readonly Dictionary<QueryNodeRole, Dictionary<CollectionId, object?[]>> _loaded = [];

    /// <summary>The nodes whose process is exiting after a failure. Their host reports that only a few steps later.</summary>
    private readonly HashSet<QueryNodeRole> _failed = [];

    /// <summary>Checks the running process at each step in the life of a shard. Only a failure may make it load again.</summary>
    public void OnLogged(string? name)
    {
        if (name == "RoleFailed" && world.Running?.Host?.QueryNode?.Role is { } failed)
        {
            _failed.Add(failed);
        }

        if (name is not ("TargetLoaded" or "CaughtUp" or "ShardStopped" or "ShardFailed")
            || world.Running is not { Host.QueryNode.Role: { } role } node || _failed.Contains(role))
        {
            return;
        }

        var (before, now) = (_loaded.GetValueOrDefault(role, []), _loaded[role] = []);
        foreach (var (collection, replicas, percent) in LoadsOf(node))
        {
            object?[] records = [collection, .. replicas];
            if (percent == 100 && replicas.All(shard => shard?.Replicas.All(r => r.Answers) != false))
            {
                now[collection.Id] = records;
            }
            else if (name != "ShardFailed" && before.GetValueOrDefault(collection.Id, []).SequenceEqual(records))
            {
                world.Violations.Add("Q18 a loaded collection stays loaded", $"{node.Name}: {collection.Name} is back at {percent}%");
            }
        }
    }

    /// <summary>Ends the faults, lets idle shards close, and waits for all loads.</summary>
    public async Task RequireLoadedAsync()
    {
        world.Faults = NoFaults.Instance;
        await world.DelayAsync(TimeSpan.FromSeconds(2));
        for (var seconds = 0; !world.Violations.Any && FindLoading() is { } loading; seconds++)
        {
            if (seconds == LoadSecondsMax)
            {
                world.ReportDamage("Q18 a load completes after the faults end", loading);
                return;
            }

            await world.DelayAsync(TimeSpan.FromSeconds(1));
        }
    }

    private string? FindLoading() => world.NodesOf(Roles.QueryNode).SelectMany(node => LoadsOf(node)
        .Where(load => load.Percent < 100).Select(load => $"{node.Name}: {load.Collection.Name} stays at {load.Percent}%"))
        .FirstOrDefault();

    private static IEnumerable<(CollectionRecord Collection, List<ShardReplicas?> Replicas, int Percent)> LoadsOf(SimNode node) =>
        node.Host is not { QueryNode.Role: { } role, Node.Catalog.Current: { } view, Failed.IsCompleted: false } ? [] :
        from collection in view.Collections.Values
        where collection is { IsLoaded: true, State: DdlState.Created }
        where node.Role.HasFlag(Roles.All) || collection.Channels.SelectMany(shard => view.ReplicasOf(shard))
            .Any(r => r.State != ReplicaState.Full && view.Sessions[r.NodeId].Address == node.Address)
        select (collection, collection.Channels.Select(view.Replicas.GetValueOrDefault).ToList(),
            role.GetLoadStatusAsync(collection.Id, default).AsTask().Result.ProgressPercent);
}
