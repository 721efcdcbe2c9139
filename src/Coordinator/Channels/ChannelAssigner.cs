using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using MiniMilvus.Coordinator.History;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Coordinator.Channels;

/// <summary>
/// Assigns pchannels to streaming nodes and handles their failover. Each assignment raises the channel's term before the new owner opens
/// the log. Only the newest term is granted timestamps (T7), so a deposed owner can neither write nor publish a tick.
/// </summary>
internal sealed class ChannelAssigner(
    IMetaStore meta, CoordinatorOptions options, ClusterHistory history, TimeProvider time, ILogger logger)
{
    /// <summary>
    /// If a node fails twice on a channel within this time, although its links work, another node is preferred.
    /// </summary>
    private static readonly TimeSpan s_failingTime = TimeSpan.FromMinutes(1);

    private const int AssignmentsPerCommitMax = 64;

    private readonly AsyncGate _gate = new();
    private readonly ConcurrentDictionary<PChannel, ChannelAssignment> _current = new();
    private readonly LoadBalancer _loads = new(time);

    /// <summary>All pchannels of the deployment.</summary>
    public IReadOnlyList<PChannel> Channels { get; } =
        [.. Enumerable.Range(0, options.PChannels).Select(i => new PChannel($"{options.PChannelPrefix}_{i}"))];

    /// <summary>The connected streaming nodes, by node id.</summary>
    private readonly SortedDictionary<long, NodeSession> _nodes = [];

    /// <summary>Nodes known to the previous coordinator that have not reconnected yet.</summary>
    private readonly HashSet<long> _awaited = [];

    /// <summary>Nodes that are shutting down.</summary>
    private readonly HashSet<long> _leaving = [];

    /// <summary>Nodes that get channels only if no other node is connected (<see cref="Health.NodeHealth"/>).</summary>
    private readonly HashSet<long> _excluded = [];

    /// <summary>The node and time of each channel's last failure.</summary>
    private readonly Dictionary<PChannel, (long NodeId, long At)> _failures = [];

    /// <summary>Whether a node's failures are explained by its link to a store.</summary>
    public Func<long, bool> WaitsForStore { get; init; } = _ => false;

    public async Task StartAsync(CancellationToken ct)
    {
        foreach (var entry in (await meta.RangeAsync(CatalogKeys.AssignmentPrefix, ct)).Entries)
        {
            var assignment = CatalogCodec.Assignment(entry);
            _current[assignment.Channel] = assignment;
        }
    }

    /// <summary>Rejects a stale term (T7).</summary>
    public void RequireTerm(PChannel channel, Term term)
    {
        var current = _current.TryGetValue(channel, out var assignment) ? assignment.Term : Term.None;
        if (term != current)
        {
            throw MiniMilvusException.Fenced($"pchannel {channel}: expected term {current}, found {term}");
        }
    }

    /// <summary>Expects a node of the previous coordinator to reconnect. It keeps its channels until <see cref="NodeLeftAsync"/>.</summary>
    public void Await(NodeSession node)
    {
        _awaited.Add(node.NodeId);
        _excluded.UnionWith(node.Exclusion is null ? [] : [node.NodeId]);
        if (node.IsLeaving)
        {
            _leaving.Add(node.NodeId); // The catalog shows it as leaving, so other nodes will keep requesting its channels.
        }
    }

    /// <summary>
    /// Adds a node and assigns every channel that has no live owner. The node later requests its share of the rest itself.
    /// </summary>
    public async ValueTask NodeJoinedAsync(NodeSession node, CancellationToken ct)
    {
        using var turn = await _gate.EnterAsync(ct);
        _awaited.Remove(node.NodeId);
        _leaving.Remove(node.NodeId);
        _nodes[node.NodeId] = node;
        await AssignAllAsync(owner => owner is not { } id || (!_nodes.ContainsKey(id) && !_awaited.Contains(id)), ct);
    }

    public async ValueTask NodeLeftAsync(long nodeId, CancellationToken ct)
    {
        using var turn = await _gate.EnterAsync(ct);
        _awaited.Remove(nodeId);
        _leaving.Remove(nodeId);
        _excluded.Remove(nodeId);
        _nodes.Remove(nodeId);
        history.SessionEnded(nodeId);
        await AssignAllAsync(owner => _nodes.Count > 0 && owner == nodeId, ct);
    }

    public async ValueTask SetLeavingAsync(long nodeId, CancellationToken ct)
    {
        using var turn = await _gate.EnterAsync(ct);
        if (_nodes.ContainsKey(nodeId) || _awaited.Contains(nodeId))
        {
            _leaving.Add(nodeId);
        }
    }

    /// <summary>Moves the channels of excluded nodes at once. A readmitted node later requests its share itself.</summary>
    public async ValueTask SetExcludedAsync(long nodeId, bool isExcluded, CancellationToken ct)
    {
        using var turn = await _gate.EnterAsync(ct);
        _ = isExcluded && (_nodes.ContainsKey(nodeId) || _awaited.Contains(nodeId)) ? _excluded.Add(nodeId) : _excluded.Remove(nodeId);
        await AssignAllAsync(owner => owner is { } id && _excluded.Contains(id) && _nodes.Keys.Any(IsStaying), ct);
    }

    public async ValueTask<ChannelAssignment> TakeOverAsync(ChannelAssignment assignment, long nodeId, CancellationToken ct)
    {
        using var turn = await _gate.EnterAsync(ct);
        if (!_nodes.TryGetValue(nodeId, out var node))
        {
            throw MiniMilvusException.Fenced($"node {nodeId}: its session has ended; register again");
        }

        if (!_current.TryGetValue(assignment.Channel, out var current))
        {
            throw MiniMilvusException.NotFound(ErrorReason.ChannelNotFound,
                $"pchannel '{assignment.Channel}' does not exist: node {nodeId} wants to take it over");
        }

        if (current.Term == assignment.Term && IsStaying(nodeId) && _loads.Claim(nodeId, current, Staying()) is { } move)
        {
            var taken = await AssignAsync(current.Channel, node, ct, MoveReason.UnevenWrites);
            if (move.Cold is { } cold)
            {
                await AssignAsync(cold.Channel, _nodes[current.NodeId], ct, MoveReason.UnevenWrites);
            }

            return taken;
        }

        return current.Term == assignment.Term && current.NodeId != nodeId && IsStaying(nodeId)
            && ChannelShares.IsWorthMoving(CountOf(current.NodeId), _leaving.Contains(current.NodeId), CountOf(nodeId))
            ? await AssignAsync(assignment.Channel, node, ct)
            : current;
    }

    public async ValueTask<ChannelAssignment?> ReportLoadAsync(long nodeId, IReadOnlyDictionary<PChannel, long> rates, CancellationToken ct)
    {
        using var turn = await _gate.EnterAsync(ct);
        return IsStaying(nodeId) ? _loads.Report(nodeId, rates, Staying()) : null;
    }

    private bool IsStaying(long nodeId) => _nodes.ContainsKey(nodeId) && !_leaving.Contains(nodeId) && !_excluded.Contains(nodeId);

    private List<ChannelAssignment> Staying() =>
        [.. _current.Values.Where(a => IsStaying(a.NodeId)).OrderBy(a => a.Channel.Name, StringComparer.Ordinal)];

    public async ValueTask<ChannelAssignment> ReportErrorAsync(ChannelAssignment assignment, CancellationToken ct)
    {
        using var turn = await _gate.EnterAsync(ct);
        if (!_current.TryGetValue(assignment.Channel, out var current) && !Channels.Contains(assignment.Channel))
        {
            // Otherwise a node would try forever to open a log that does not exist.
            throw MiniMilvusException.NotFound(ErrorReason.ChannelNotFound,
                $"pchannel '{assignment.Channel}' does not exist: a failure was reported for it in term {assignment.Term}");
        }

        if (current is not null && current.Term > assignment.Term)
        {
            return current;
        }

        if (IsStaying(assignment.NodeId) && WaitsForStore(assignment.NodeId))
        {
            // The store may be down for every node. If it is not, this node is about to be excluded.
            return await AssignAsync(assignment.Channel, _nodes[assignment.NodeId], ct, MoveReason.OwnerFailed);
        }

        var isFailing = _failures.TryGetValue(assignment.Channel, out var last) && last.NodeId == assignment.NodeId
            && time.GetElapsedTime(last.At) < s_failingTime;
        _failures[assignment.Channel] = (assignment.NodeId, time.GetTimestamp());
        var node = ChooseNode(assignment.Channel, Owners(), isFailing ? assignment.NodeId : null);
        return await AssignAsync(assignment.Channel, node, ct, MoveReason.OwnerFailed);
    }

    /// <summary>Commits the assignments together, so that a takeover waits for one write instead of one per channel.</summary>
    /// <param name="mustMove">Is given the id of a channel's owner, or null if it has none.</param>
    private async ValueTask AssignAllAsync(Func<long?, bool> mustMove, CancellationToken ct)
    {
        var (owners, moves) = (Owners(), new List<(PChannel, NodeSession)>());
        foreach (var channel in Channels.Where(c => mustMove(_current.GetValueOrDefault(c)?.NodeId)))
        {
            var node = ChooseNode(channel, owners, failing: null);
            owners[channel] = node.NodeId;
            moves.Add((channel, node));
        }

        foreach (var some in moves.Chunk(AssignmentsPerCommitMax))
        {
            await CommitAsync(some, MoveReason.Startup, ct);
        }
    }

    private Dictionary<PChannel, long> Owners() => _current.ToDictionary(a => a.Key, a => a.Value.NodeId);

    /// <param name="failing">A node to avoid if another one is available.</param>
    private NodeSession ChooseNode(PChannel channel, Dictionary<PChannel, long> owners, long? failing) =>
        _nodes.Values.MinBy(n => (
            _excluded.Contains(n.NodeId), _leaving.Contains(n.NodeId), n.NodeId == failing,
            owners.Count(owner => owner.Value == n.NodeId && owner.Key != channel), n.NodeId))
        ?? throw MiniMilvusException.Unavailable($"pchannel {channel}: no streaming node is alive");

    private int CountOf(long nodeId) => _current.Values.Count(a => a.NodeId == nodeId);

    private async ValueTask<ChannelAssignment> AssignAsync(
        PChannel channel, NodeSession node, CancellationToken ct, string reason = MoveReason.Rebalance) =>
        (await CommitAsync([(channel, node)], reason, ct))[0];

    private async ValueTask<ChannelAssignment[]> CommitAsync(
        (PChannel Channel, NodeSession Node)[] moves, string reason, CancellationToken ct)
    {
        while (true)
        {
            var stored = (await meta.RangeAsync(CatalogKeys.AssignmentPrefix, ct)).Entries.ToDictionary(entry => entry.Key);
            var keys = Array.ConvertAll(moves, move => CatalogKeys.Assignment(move.Channel));
            var assignments = moves.Select((move, i) =>
                new ChannelAssignment(move.Channel, NextTerm(stored.GetValueOrDefault(keys[i])), move.Node.NodeId, move.Node.Address))
                .ToArray();
            var result = await meta.TransactAsync(
                [.. keys.Select(key => new MetaCompare.ModRevision(key, stored.GetValueOrDefault(key)?.ModRevision ?? 0))],
                [.. keys.Select((key, i) => new MetaOperation.Put(key, CatalogCodec.Encode(assignments[i])))],
                ct);
            if (!result.Succeeded)
            {
                continue;
            }

            foreach (var ((channel, node), assignment) in moves.Zip(assignments))
            {
                var previous = _current.GetValueOrDefault(channel)?.NodeId;
                history.Moved(ClusterEvent.ChannelAssigned, channel.Name, previous, node, reason, assignment.Term);
                _current[channel] = assignment;
                Log.ChannelAssigned(logger, channel, assignment.Term, node.NodeId);
            }

            return assignments;
        }

        static Term NextTerm(MetaEntry? stored) => new((stored is null ? 0 : CatalogCodec.Assignment(stored).Term.Value) + 1);
    }
}
