using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;

namespace MiniMilvus.Coordinator.Sessions;

/// <summary>
/// Suspects nodes whose heartbeats have stopped. Fencing makes a wrong suspicion safe, but a takeover is expensive, so three rules keep an
/// overloaded machine from causing a series of them:
/// <list type="bullet">
/// <item>Silence is counted in ticks of the detector's own loop, as in Raft. If the coordinator stalls, that is a single tick.</item>
/// <item>Silence counts only while another node of the same role responds. Otherwise no node could take over.</item>
/// <item>A suspected node that resumes its session gets a longer timeout (<see cref="AdaptiveTimeout"/>).</item>
/// </list>
/// </summary>
/// <remarks>
/// A node is monitored from its first heartbeat. Nodes in the coordinator's process send none.
/// </remarks>
internal sealed class FailureDetector(TimeSpan timeout, TimeProvider time)
{
    public static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(500);

    /// <summary>Nodes send a heartbeat every second, so a healthy one misses two ticks, or three if it is delayed.</summary>
    private const int MissedTicksMax = 3;

    /// <summary>A tick that takes this long means that the coordinator itself was stalled.</summary>
    private static readonly TimeSpan s_stall = TimeSpan.FromSeconds(3);

    private readonly Lock _lock = new();
    private readonly Dictionary<long, Node> _nodes = [];
    private readonly Dictionary<long, AdaptiveTimeout> _extended = [];
    private readonly TaskCompletionSource _firstHeartbeat = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long? _lastTick;
    private long? _lastStall;

    /// <summary>Whether the coordinator has just been stalled for so long that nodes may have given up their connections.</summary>
    public bool WasStalled
    {
        get
        {
            lock (_lock)
            {
                return IsTickLate() || (_lastStall is { } stall && time.GetElapsedTime(stall) < s_stall);
            }
        }
    }

    public void Add(NodeSession session)
    {
        lock (_lock)
        {
            _nodes[session.NodeId] = new Node(session);
        }
    }

    public void Remove(long nodeId)
    {
        lock (_lock)
        {
            _nodes.Remove(nodeId);
        }
    }

    /// <returns>False if the node has no session here, or has been suspected.</returns>
    public bool Heartbeat(long nodeId)
    {
        lock (_lock)
        {
            if (!_nodes.TryGetValue(nodeId, out var node))
            {
                return false;
            }

            (node.IsMonitored, node.MissedTicks, node.Silence) = (true, 0, TimeSpan.Zero);
        }

        _firstHeartbeat.TrySetResult();
        return true;
    }

    /// <summary>Runs until cancelled. A server without remote nodes sets no timer.</summary>
    public async Task RunAsync(Action<NodeSession, TimeSpan> suspect, CancellationToken ct)
    {
        await _firstHeartbeat.Task.WaitAsync(ct);
        while (true)
        {
            await Task.Delay(Tick, time, ct);
            foreach (var (session, silence) in Advance())
            {
                suspect(session, silence);
            }
        }
    }

    /// <summary>Counts one tick, and removes and returns the nodes that are now suspected.</summary>
    public IReadOnlyList<(NodeSession Session, TimeSpan Silence)> Advance()
    {
        lock (_lock)
        {
            (_lastStall, _lastTick) = (IsTickLate() ? time.GetTimestamp() : _lastStall, time.GetTimestamp());
            foreach (var (nodeId, _) in _extended.Where(e => e.Value.Current == timeout))
            {
                _extended.Remove(nodeId);
            }

            var suspects = new List<(NodeSession, TimeSpan)>();
            foreach (var (nodeId, node) in _nodes.Where(n => n.Value.IsMonitored))
            {
                node.MissedTicks++;
                node.Silence += HasResponsivePeer(node) ? Tick : TimeSpan.Zero;
                if (node.Silence > (_extended.GetValueOrDefault(nodeId)?.Current ?? timeout))
                {
                    _nodes.Remove(nodeId);
                    _extended.TryAdd(nodeId, new AdaptiveTimeout(timeout, time));
                    _extended[nodeId].Extend();
                    suspects.Add((node.Session, node.Silence));
                }
            }

            return suspects;
        }
    }

    private bool IsTickLate() => _lastTick is { } tick && time.GetElapsedTime(tick) >= s_stall;

    private bool HasResponsivePeer(Node node) =>
        _nodes.Values.Any(n => n != node && n.Session.Role == node.Session.Role && n.MissedTicks <= MissedTicksMax);

    private sealed class Node(NodeSession session)
    {
        public NodeSession Session => session;

        public bool IsMonitored { get; set; }

        /// <summary>Ticks since the last heartbeat.</summary>
        public int MissedTicks { get; set; }

        /// <summary>The part of those ticks that counts toward the timeout.</summary>
        public TimeSpan Silence { get; set; }
    }
}
