using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;

namespace MiniMilvus.Coordinator.History;

/// <summary>
/// The recent events of this leader, for the cluster view. They are kept in memory only, so recording one never delays a failover, and a
/// new leader starts with none. Thread-safe.
/// </summary>
public sealed class ClusterHistory(TimeProvider time)
{
    public const int EventsMax = 500;

    private readonly Lock _lock = new();
    private readonly Queue<ClusterEvent> _events = [];
    private readonly Dictionary<(string Kind, string? Reason), long> _totals = [];

    /// <summary>Departed nodes are kept for a while, because their work moves after they are gone.</summary>
    private readonly SortedDictionary<long, (NodeIdentity Node, Presence Presence)> _nodes = [];

    private readonly HashSet<long> _excluded = [];

    private enum Presence
    {
        Alive,
        Leaving,
        Left,
        Lost,
    }

    /// <summary>Oldest first.</summary>
    public ImmutableArray<ClusterEvent> Events
    {
        get
        {
            lock (_lock)
            {
                return [.. _events];
            }
        }
    }

    /// <summary>The number of events since this leader started, including those that are no longer kept.</summary>
    public ImmutableArray<(string Kind, string? Reason, long Count)> Totals
    {
        get
        {
            lock (_lock)
            {
                return [.. _totals.Select(t => (t.Key.Kind, t.Key.Reason, t.Value))];
            }
        }
    }

    /// <summary>Call it after <see cref="CoordinatorRole.StartAsync"/>, which finds the nodes of the previous leader.</summary>
    public void LeaderElected(string address)
    {
        lock (_lock)
        {
            var elected = ClusterEvent.Now(time, ClusterEvent.LeaderElected, new(NodeIdentity.Coordinator, address));
            Add(elected with { Reason = _nodes.Count > 0 ? MoveReason.LeaderGone : MoveReason.Startup });
        }
    }

    public void Record(ClusterEvent added)
    {
        lock (_lock)
        {
            Add(added);
        }
    }

    public void Record(string kind, NodeIdentity node, string? subject = null) =>
        Record(ClusterEvent.Now(time, kind, node) with { Subject = subject });

    internal void NodeInherited(NodeSession session)
    {
        lock (_lock)
        {
            _nodes[session.NodeId] = (NodeIdentity.Of(session), session.IsLeaving ? Presence.Leaving : Presence.Alive);
            _excluded.UnionWith(session.Exclusion is null ? [] : [session.NodeId]);
        }
    }

    internal void NodeJoined(NodeSession session)
    {
        lock (_lock)
        {
            var node = NodeIdentity.Of(session);
            Add(ClusterEvent.Now(time, _nodes.ContainsKey(session.NodeId) ? ClusterEvent.NodeReconnected : ClusterEvent.NodeJoined, node));
            _nodes[session.NodeId] = (node, Presence.Alive);
        }
    }

    internal void NodeLeaving(long id)
    {
        lock (_lock)
        {
            Change(id, Presence.Alive, Presence.Leaving, ClusterEvent.NodeLeaving);
        }
    }

    /// <summary>Records a change of the node's exclusion, and returns whether there was one.</summary>
    internal bool SetExclusion(long id, string? exclusion)
    {
        lock (_lock)
        {
            var isChange = exclusion is null ? _excluded.Remove(id) : _excluded.Add(id);
            if (isChange)
            {
                Record(exclusion is null ? ClusterEvent.NodeReadmitted : ClusterEvent.NodeExcluded, _nodes[id].Node, exclusion);
            }

            return isChange;
        }
    }

    /// <summary>Repeated calls record nothing.</summary>
    internal void SessionEnded(long id)
    {
        lock (_lock)
        {
            _excluded.Remove(id);
            Change(id, Presence.Alive, Presence.Lost, ClusterEvent.NodeLost);
            Change(id, Presence.Leaving, Presence.Left, ClusterEvent.NodeLeft);
            foreach (var departed in _nodes.Where(n => n.Value.Presence >= Presence.Left).SkipLast(EventsMax).ToList())
            {
                _nodes.Remove(departed.Key);
            }
        }
    }

    /// <param name="from">The id of the node that had the work before, if any.</param>
    /// <param name="reason">Applies unless that node is gone, leaving or excluded.</param>
    internal void Moved(string kind, string subject, long? from, NodeSession to, string reason, Term? term = null)
    {
        lock (_lock)
        {
            var (previous, presence) = from is { } id ? _nodes.GetValueOrDefault(id) : default;
            Add(ClusterEvent.Now(time, kind, NodeIdentity.Of(to)) with
            {
                Subject = subject,
                From = previous,
                Term = term?.Value,
                Reason = presence switch
                {
                    _ when from is not null && previous is null => MoveReason.Startup,
                    Presence.Lost => MoveReason.NodeLost,
                    Presence.Leaving or Presence.Left => MoveReason.NodeLeaving,
                    _ when from is { } node && _excluded.Contains(node) => MoveReason.NodeExcluded,
                    _ => reason,
                },
            });
        }
    }

    private void Change(long id, Presence from, Presence to, string kind)
    {
        if (_nodes.TryGetValue(id, out var known) && known.Presence == from)
        {
            _nodes[id] = (known.Node, to);
            Add(ClusterEvent.Now(time, kind, known.Node));
        }
    }

    private void Add(ClusterEvent added)
    {
        _totals[(added.Kind, added.Reason)] = _totals.GetValueOrDefault((added.Kind, added.Reason)) + 1;
        _events.Enqueue(added);
        if (_events.Count > EventsMax)
        {
            _events.Dequeue();
        }
    }
}
