using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;

namespace MiniMilvus.Coordinator.Replicas;

/// <param name="Groups">The resource group of each requested replica.</param>
/// <param name="Bytes">The total size of the shard's flushed segments.</param>
/// <param name="Now">The shard's current replicas on live nodes.</param>
internal sealed record ShardLoad(VChannel Channel, ImmutableArray<string> Groups, long Bytes, ImmutableArray<ShardReplica> Now);

/// <summary>
/// Places shard replicas on query nodes. The plan is a pure function, and applying it to its own output changes nothing. The steps are:
/// <list type="number">
/// <item>Remove replicas from nodes outside the shard's resource groups.</item>
/// <item>If a group has too few replicas, keep those that were leaving, then add replicas on the least loaded nodes.</item>
/// <item>Likewise, replace a replica whose node is out of memory, if another node is available.</item>
/// <item>If a group has too many replicas, remove those on the most loaded nodes.</item>
/// <item>Move shards to the least loaded node of their group if that significantly reduces a node's load. Replicas that an operator
/// placed are not moved.</item>
/// </list>
/// A serving replica is removed only when enough others are ready. If the shard's groups have no nodes, it keeps serving.
/// </summary>
internal sealed class ReplicaPlan
{
    /// <summary>A fixed cost per shard, so that empty shards are balanced too.</summary>
    public const long BytesOfShard = 1 << 20;

    /// <summary>Shards are moved only if the moves together reduce a node's load by at least a tenth.</summary>
    private const int GainShare = 10;

    private readonly SortedDictionary<long, long> _bytes = [];
    private readonly ImmutableArray<ImmutableSortedSet<long>> _groups;
    private readonly List<Plan> _shards;

    private ReplicaPlan(IReadOnlyDictionary<long, string> nodes, IEnumerable<ShardLoad> shards)
    {
        foreach (var node in nodes.Keys)
        {
            _bytes[node] = 0;
        }

        var groups = nodes.GroupBy(n => n.Value, n => n.Key).ToDictionary(g => g.Key, g => g.ToImmutableSortedSet());
        _groups = [.. groups.Values.OrderBy(g => g[0])];
        _shards = [.. shards.OrderByDescending(s => s.Bytes).ThenBy(s => s.Channel.Name, StringComparer.Ordinal)
            .Select(s => new Plan(s, [.. Shares(s.Groups, groups)], [.. s.Now]))];
    }

    /// <param name="nodes">The resource group of each live node.</param>
    public static IEnumerable<ShardReplicas> Of(IReadOnlyDictionary<long, string> nodes, IEnumerable<ShardLoad> shards)
    {
        var plan = new ReplicaPlan(nodes, shards);
        plan._shards.ForEach(s => s.LeaveOtherGroups());
        plan._shards.ForEach(s => s.KeepLeaving());
        plan._shards.ForEach(s => s.KeepCrowded());
        plan._shards.ForEach(plan.Count);
        plan._shards.ForEach(plan.Fill);
        plan._shards.ForEach(plan.Trim);
        foreach (var group in plan._groups)
        {
            plan.Balance(group);
        }

        plan._shards.ForEach(s => s.LetGo());
        return plan._shards.Select(s => new ShardReplicas(s.Shard.Channel, [.. s.Replicas.OrderBy(r => r.NodeId)]));
    }

    private void Count(Plan shard)
    {
        foreach (var replica in shard.Staying())
        {
            _bytes[replica.NodeId] += shard.Bytes;
        }
    }

    private static IEnumerable<Share> Shares(ImmutableArray<string> replicas, Dictionary<string, ImmutableSortedSet<long>> groups) =>
        from replica in replicas
        group replica by replica into some
        where groups.ContainsKey(some.Key)
        select new Share(groups[some.Key], Math.Min(some.Count(), groups[some.Key].Count));

    private void Fill(Plan shard)
    {
        foreach (var share in shard.Shares)
        {
            while (shard.Staying(share).Count() < share.Wanted)
            {
                var free = share.Nodes.Where(n => !shard.Has(n)).ToList();
                if (free.Count == 0)
                {
                    // Every node is full or already has the shard. If no replica is left, one node retries and reports the shortage.
                    free = shard.Staying().Any() ? [] : [.. shard.Replicas.Select(r => r.NodeId).Where(share.Nodes.Contains)];
                }

                if (free.Count == 0)
                {
                    break;
                }

                var node = free.MinBy(n => _bytes[n]);
                shard.Replicas.RemoveAll(r => r.NodeId == node);
                shard.Replicas.Add(new ShardReplica(node, ReplicaState.Loading));
                _bytes[node] += shard.Bytes;
            }
        }
    }

    private void Trim(Plan shard)
    {
        foreach (var share in shard.Shares)
        {
            while (shard.Staying(share).Count() > share.Wanted)
            {
                Leave(shard, shard.Staying(share).OrderBy(r => r.Answers).ThenByDescending(r => _bytes[r.NodeId]).First().NodeId);
            }
        }
    }

    private void Balance(ImmutableSortedSet<long> nodes)
    {
        var before = nodes.ToDictionary(n => n, n => _bytes[n]);
        var free = nodes.ToDictionary(n => n, n => _shards
            .Where(s => !s.IsMoving && s.Staying().Any(r => r.NodeId == n && !r.IsPlacedByHand)).OrderBy(s => s.Bytes).ToList());
        var moves = new List<(Plan Shard, long From, long To, long Gain)>();
        var moved = new HashSet<Plan>(ReferenceEqualityComparer.Instance);
        for (var left = nodes; !left.IsEmpty;)
        {
            var (from, to) = (left.MaxBy(n => _bytes[n]), nodes.MinBy(n => _bytes[n]));
            var gap = _bytes[from] - _bytes[to];
            if (!CanBeWorthIt(before, from) || FindBest(free[from], gap, s => !moved.Contains(s) && !s.Has(to)) is not { } place)
            {
                left = left.Remove(from); // The next one may have shards to give away, beside a large one here.
                continue;
            }

            var best = free[from][place];
            moves.Add((best, from, to, Gain(best, gap)));
            moved.Add(best);
            free[from].RemoveAt(place);
            _bytes[from] -= best.Bytes;
            _bytes[to] += best.Bytes;
        }

        foreach (var some in moves.GroupBy(m => m.From))
        {
            var isWorthIt = some.Sum(m => m.Gain) * GainShare >= before[some.Key];
            foreach (var (shard, from, to, _) in some)
            {
                _bytes[from] += shard.Bytes;
                _bytes[to] -= shard.Bytes;
                if (isWorthIt)
                {
                    Leave(shard, from);
                    shard.Replicas.Add(new ShardReplica(to, ReplicaState.Loading));
                    _bytes[to] += shard.Bytes;
                }
            }
        }
    }

    /// <summary>A quick bound: a node's load cannot fall below the average of itself and the less loaded nodes.</summary>
    private static bool CanBeWorthIt(Dictionary<long, long> before, long from) =>
        (before[from] - before.Values.Where(b => b <= before[from]).Average()) * GainShare >= before[from];

    /// <summary>Finds the shard that best balances two nodes: the one closest to half the gap in size. Null if no move helps.</summary>
    /// <param name="shards">Sorted by size.</param>
    private static int? FindBest(List<Plan> shards, long gap, Predicate<Plan> isFree)
    {
        var (low, high) = (0, shards.Count);
        while (low < high)
        {
            var middle = (low + high) / 2;
            (low, high) = 2 * shards[middle].Bytes <= gap ? (middle + 1, high) : (low, middle);
        }

        var smaller = low == 0 ? -1 : shards.FindLastIndex(low - 1, isFree);
        var larger = low == shards.Count ? -1 : shards.FindIndex(low, isFree);
        var best = smaller < 0 || (larger >= 0 && Gain(shards[larger], gap) > Gain(shards[smaller], gap)) ? larger : smaller;
        return best >= 0 && Gain(shards[best], gap) > 0 ? best : null;
    }

    /// <summary>How much moving the shard reduces the higher of the two nodes' loads.</summary>
    private static long Gain(Plan shard, long gap) => Math.Min(shard.Bytes, gap - shard.Bytes);

    private void Leave(Plan shard, long node)
    {
        var index = shard.Replicas.FindIndex(r => r.NodeId == node);
        if (shard.Replicas[index].Answers)
        {
            shard.Replicas[index] = new ShardReplica(node, ReplicaState.Leaving);
        }
        else
        {
            shard.Replicas.RemoveAt(index);
        }

        _bytes[node] -= shard.Bytes;
    }

    /// <summary>The replicas of a shard in one resource group.</summary>
    /// <param name="Wanted">The requested replica count, capped at the number of nodes.</param>
    private sealed record Share(ImmutableSortedSet<long> Nodes, int Wanted);

    private sealed record Plan(ShardLoad Shard, ImmutableArray<Share> Shares, List<ShardReplica> Replicas)
    {
        public long Bytes => Shard.Bytes + BytesOfShard;

        public bool IsMoving => Replicas.Exists(r => r.State is ReplicaState.Leaving or ReplicaState.Crowded);

        public IEnumerable<ShardReplica> Staying() => Replicas.Where(r => r.State is ReplicaState.Loading or ReplicaState.Ready);

        public IEnumerable<ShardReplica> Staying(Share share) => Staying().Where(r => share.Nodes.Contains(r.NodeId));

        public bool Has(long node) => Replicas.Exists(r => r.NodeId == node);

        public void LeaveOtherGroups()
        {
            var others = Replicas.Where(r => !Shares.Any(s => s.Nodes.Contains(r.NodeId))).ToList();
            Replicas.RemoveAll(others.Contains);
            Replicas.AddRange(others.Where(r => r.Answers).Select(r => new ShardReplica(r.NodeId, ReplicaState.Leaving)));
        }

        /// <summary>Keeps a leaving replica if its replacement node is gone or full.</summary>
        public void KeepLeaving()
        {
            foreach (var share in Shares)
            {
                while (Staying(share).Count() < share.Wanted
                    && Replicas.FindIndex(r => r.State == ReplicaState.Leaving && share.Nodes.Contains(r.NodeId)) is >= 0 and var leaving)
                {
                    Replicas[leaving] = Replicas[leaving] with { State = ReplicaState.Ready };
                }
            }
        }

        /// <summary>Keeps a replica that is short of memory if no other node can replace it.</summary>
        public void KeepCrowded()
        {
            foreach (var share in Shares.Where(s => Staying(s).Count() < s.Wanted && s.Nodes.All(Has)))
            {
                Change(r => r.State == ReplicaState.Crowded && share.Nodes.Contains(r.NodeId), ReplicaState.Ready);
            }
        }

        public void LetGo()
        {
            if (Shares.Length > 0 && Staying().Count(r => r.Answers) >= Shares.Sum(s => s.Wanted))
            {
                Replicas.RemoveAll(r => r.State == ReplicaState.Leaving);
                Change(r => r.State == ReplicaState.Crowded, ReplicaState.Full); // Keeps the shard from returning to that node.
            }
        }

        private void Change(Predicate<ShardReplica> which, ReplicaState to)
        {
            for (var i = 0; i < Replicas.Count; i++)
            {
                Replicas[i] = which(Replicas[i]) ? Replicas[i] with { State = to } : Replicas[i];
            }
        }
    }
}
