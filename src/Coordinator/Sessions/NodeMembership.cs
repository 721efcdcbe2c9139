using System.Collections.Concurrent;
using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using MiniMilvus.Coordinator.Channels;
using MiniMilvus.Coordinator.History;
using MiniMilvus.Coordinator.Ids;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Coordinator.Sessions;

/// <summary>
/// Tracks nodes as they join, disconnect, reconnect under the same id, and leave. Changes are serialized. A closed connection may be
/// noticed after its node has already reconnected, in which case it is ignored.
/// </summary>
internal sealed class NodeMembership(
    SessionRegistry sessions, ChannelAssigner assigner, IdAllocator ids, INodeProbe probe, FailureDetector detector, ClusterHistory history,
    TimeProvider time, ILogger logger)
{
    /// <summary>
    /// After a coordinator failover, the grace period for the other nodes of a role once the first has reconnected. All nodes detect the
    /// loss of the old coordinator within this time, and reloading their shards elsewhere would take longer.
    /// </summary>
    private static readonly TimeSpan s_reconnectGrace = TimeSpan.FromSeconds(10);

    /// <summary>The grace period if no node of a role reconnects. It is bounded because dead readers would block log truncation.</summary>
    private static readonly TimeSpan s_absenceMax = TimeSpan.FromMinutes(1);

    /// <summary>The grace period for nodes that closed their connections because this coordinator was stalled.</summary>
    private static readonly TimeSpan s_stallGrace = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan s_retryPause = TimeSpan.FromSeconds(1);

    /// <summary>Ends a cancelled wait without an exception, and resumes on the captured context, which the simulation requires.</summary>
    private const ConfigureAwaitOptions Quietly =
        ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext;

    private readonly AsyncGate _gate = new();
    private readonly ConcurrentDictionary<string, TaskCompletionSource> _firstOfRole = [];

    /// <summary>Connections by node id. Nodes known only from the previous coordinator have none until they reconnect.</summary>
    private readonly Dictionary<long, CancellationToken> _connections = [];
    private ImmutableArray<NodeSession> _awaited = [];
    private CancellationToken _running;
    private volatile bool _isStopping;

    /// <summary>Loads the sessions of the previous coordinator.</summary>
    public async Task StartAsync(CancellationToken ct)
    {
        _awaited = await sessions.StartAsync(ct);
        foreach (var session in _awaited.Where(s => s.Role == NodeSession.StreamingNode))
        {
            assigner.Await(session);
        }
    }

    /// <summary>Enables session expiry, and ends the previous coordinator's sessions whose nodes do not reconnect.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        _running = ct;
        await Task.WhenAll([.. _awaited.Select(s => AwaitReconnectAsync(s, ct)), detector.RunAsync(Suspect, ct)]).ConfigureAwait(Quietly);
    }

    /// <returns>False if the node must resume its session.</returns>
    public bool Heartbeat(long nodeId) => detector.Heartbeat(nodeId);

    /// <summary>
    /// Called at shutdown, so that closing connections does not end sessions. The next coordinator decides which nodes are gone.
    /// </summary>
    public void KeepSessions() => _isStopping = true;

    /// <param name="connection">Cancelled when the node's connection closes.</param>
    public async ValueTask<long> RegisterAsync(
        string role, string address, ImmutableSortedDictionary<string, string>? labels, CancellationToken connection)
    {
        using var turn = await _gate.EnterAsync(connection);
        foreach (var old in sessions.FindAll(role, address).Where(s => IsReplaced(s, connection)))
        {
            await EndAsync(old, connection);
        }

        var node = await ids.AllocateIdsAsync(1, connection);
        var session = new NodeSession(node, role, address) { Labels = labels, Protocol = ProtocolVersion.Current };
        await JoinAsync(session, connection);
        return session.NodeId;
    }

    /// <summary>
    /// Resumes the session of a node that lost its connection. It keeps its id, and therefore its shards and channels. Throws Fenced if
    /// another process has since registered from the same address, and NotFound if a repair or a move has deposed the node.
    /// </summary>
    public async ValueTask ResumeAsync(NodeSession session, CancellationToken connection)
    {
        if (session.NodeId < sessions.FirstNode)
        {
            throw MiniMilvusException.NotFound(
                ErrorReason.Unspecified, $"node {session.NodeId} started before the deployment was repaired or moved");
        }

        using var turn = await _gate.EnterAsync(connection);
        if (session.Role != NodeSession.DataNode
            && sessions.FindAll(session.Role, session.Address).FirstOrDefault(s => s.NodeId > session.NodeId) is { } newer)
        {
            throw MiniMilvusException.Fenced(
                $"node {session.NodeId}: node {newer.NodeId} has since registered as {session.Role} at {session.Address}");
        }

        await JoinAsync(session, connection);
    }

    /// <summary>
    /// Whether a new registration replaces an old session with the same address. Data nodes accept no calls and may all listen on a
    /// loopback address, so they are distinguished by their connections.
    /// </summary>
    private bool IsReplaced(NodeSession old, CancellationToken connection) => old.Role != NodeSession.DataNode
        || !_connections.TryGetValue(old.NodeId, out var its) || its == connection || its.IsCancellationRequested;

    /// <summary>Ends the session unless its node reconnects within the grace period.</summary>
    private async Task AwaitReconnectAsync(NodeSession session, CancellationToken ct)
    {
        if (!await probe.HasEndedAsync(session.Address, ct))
        {
            await FirstOf(session.Role).Task.WaitAsync(s_absenceMax, time, ct).ConfigureAwait(Quietly);
            await Task.Delay(s_reconnectGrace, time, ct).ConfigureAwait(Quietly);
        }

        await EndWithRetryAsync(session, ct);
    }

    /// <summary>Completes when the first node of a role joins this coordinator.</summary>
    private TaskCompletionSource FirstOf(string role) =>
        _firstOfRole.GetOrAdd(role, static _ => new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));

    /// <summary>Marks a node as leaving, so that other nodes take its channels or shards before it stops.</summary>
    public async ValueTask LeaveAsync(long nodeId, CancellationToken ct)
    {
        using var turn = await _gate.EnterAsync(ct);
        await assigner.SetLeavingAsync(nodeId, ct);
        await sessions.SetLeavingAsync(nodeId, ct);
    }

    /// <summary>Excludes a node for the given reason, or readmits it. A repeated call finishes an interrupted one.</summary>
    public async ValueTask SetExclusionAsync(long nodeId, string? exclusion, CancellationToken ct)
    {
        using var turn = await _gate.EnterAsync(ct);
        if (_isStopping || !sessions.IsAlive(nodeId))
        {
            return;
        }

        if (history.SetExclusion(nodeId, exclusion))
        {
            Log.ExclusionChanged(logger, nodeId, exclusion is null ? "readmitted" : $"excluded: {exclusion}");
        }

        await sessions.SetExclusionAsync(nodeId, exclusion, ct);
        await assigner.SetExcludedAsync(nodeId, exclusion is not null, ct);
    }

    private async ValueTask JoinAsync(NodeSession session, CancellationToken connection)
    {
        _connections[session.NodeId] = connection;
        detector.Add(session);
        try
        {
            await sessions.AddAsync(session, connection);
            FirstOf(session.Role).TrySetResult();
            Log.NodeJoined(logger, session.NodeId, session.Role, session.Address.Length == 0 ? "this process" : session.Address);
            if (session.Role == NodeSession.StreamingNode)
            {
                await assigner.NodeJoinedAsync(session, connection);
            }
        }
        finally
        {
            _ = FollowAsync(session, connection); // Also after a failed registration, whose node may never retry.
        }
    }

    private void Suspect(NodeSession session, TimeSpan silence)
    {
        if (!_isStopping)
        {
            Log.NodeSuspected(logger, session.NodeId, session.Role, session.Address, silence.TotalSeconds);
            _ = EndWithRetryAsync(session, _running);
        }
    }

    /// <summary>Detects a crash: waits for the connection to close, then ends the session.</summary>
    private async Task FollowAsync(NodeSession session, CancellationToken connection)
    {
        await Task.Delay(Timeout.InfiniteTimeSpan, time, connection).ContinueWith(
            static _ => { }, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        if (detector.WasStalled)
        {
            await Task.Delay(s_stallGrace, time, _running).ConfigureAwait(Quietly);
        }

        if (!_isStopping)
        {
            await EndWithRetryAsync(session, _running);
        }
    }

    private async Task EndWithRetryAsync(NodeSession session, CancellationToken ct)
    {
        while (!ct.IsCancellationRequested)
        {
            try
            {
                using var turn = await _gate.EnterAsync(ct);
                await EndAsync(session, ct);
                return;
            }
            catch (OperationCanceledException) when (ct.IsCancellationRequested)
            {
                return; // Shutting down: the next coordinator decides.
            }
            catch (MiniMilvusException e)
            {
                Log.SessionEndFailed(logger, session.NodeId, e); // Retry, or its channels would never be reassigned.
            }

            await Task.Delay(s_retryPause, time, ct).ConfigureAwait(Quietly);
        }
    }

    /// <summary>
    /// Reassigns the node's channels before deleting the session, so that a retry after a partial failure still finds it.
    /// </summary>
    private async ValueTask EndAsync(NodeSession session, CancellationToken ct)
    {
        if (!sessions.IsCurrent(session))
        {
            return;
        }

        detector.Remove(session.NodeId);
        if (session.Role == NodeSession.StreamingNode)
        {
            await assigner.NodeLeftAsync(session.NodeId, ct);
        }

        await sessions.RemoveAsync(session.NodeId, ct);
        _connections.Remove(session.NodeId, out _);
        Log.NodeLeft(logger, session.NodeId);
    }
}
