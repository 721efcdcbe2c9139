using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.StreamingNode.Append;
using MiniMilvus.StreamingNode.Checkpoint;
using MiniMilvus.StreamingNode.Keys;
using MiniMilvus.StreamingNode.Recovery;
using MiniMilvus.Woodpecker;

namespace MiniMilvus.StreamingNode;

/// <summary>
/// The streaming node, the only role that writes the log. It watches the catalog and opens the pchannels assigned to it. If a channel's
/// owner fails, the node reports this to the coordinator, which reassigns the channel in a higher term.
/// </summary>
public sealed class StreamingNodeRole(
    string address,
    IWoodpecker woodpecker,
    ICoordinator coordinator,
    IChannelAssigner assigner,
    CatalogView catalog,
    IMetaStore meta,
    StreamingNodeOptions options,
    MemoryBudget memory,
    TimeProvider time,
    IStationSink stations,
    ILogger<StreamingNodeRole> logger)
{
    private const long OverdueBytesMin = 16L << 20;

    /// <summary>Corruption needs manual repair, and each attempt to open creates a log segment, so retries are rare.</summary>
    private static readonly TimeSpan s_corruptionRetryDelay = TimeSpan.FromMinutes(5);

    /// <summary>How long rebalancing waits for a channel to open before it moves the next one.</summary>
    private static readonly TimeSpan s_openTimeMax = TimeSpan.FromSeconds(30);

    /// <summary>The longest time that a channel without shards waits for the channels with shards to open first.</summary>
    private static readonly TimeSpan s_unusedDelayMax = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan s_leaveRetryInterval = TimeSpan.FromSeconds(1);

    private readonly AppendService _service = new(time, stations);
    private readonly ReopenBackoff _backoff = new();
    private readonly WriteShares _shares = new();
    private readonly TaskCompletionSource _registered = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Dictionary<PChannel, (ChannelAssignment Assignment, CancellationTokenSource Stop, Task Running)> _ownerships = [];

    private readonly ConcurrentDictionary<ChannelOwner, LogTruncation> _truncations = new();

    private ChannelRebalancer? _rebalancer;
    private long _node; // This node's id, or 0 until it has registered.

    /// <summary>
    /// Stores recovery checkpoints and idempotency receipts. If null, a takeover replays the whole log, and writes with idempotency keys
    /// are rejected.
    /// </summary>
    public IObjectStore? Objects { get; init; }

    /// <summary>With <see cref="Objects"/>, it lets an owner load the keys of its shards. It must be able to start anywhere.</summary>
    public ILogReader? Reader { get; init; }

    /// <summary>Opens a local folder for the keys that do not fit in memory, or returns null if there is none.</summary>
    public Func<IDisk?> Scratch { get; init; } = static () => null;

    /// <summary>The endpoint for appends, timetick signals and tail subscriptions.</summary>
    public IStreamingHandler Handler => _service;

    /// <summary>Completes when the node has registered, or the next channel opens or is found to be corrupt.</summary>
    public Task Changed => _registered.Task.IsCompleted ? _service.Changed : _registered.Task;

    /// <summary>The channels that are open on this node.</summary>
    public IEnumerable<PChannel> Channels => _service.Owners.Select(o => o.Assignment.Channel);

    /// <summary>The log bytes above the lowest checkpoint, for each open channel.</summary>
    public IEnumerable<(ChannelAssignment Assignment, long Bytes)> Backlogs => _service.Owners.Select(o => (o.Assignment, o.Backlog.Bytes));

    /// <summary>The latest messages of a channel and their sizes in the log. Empty if this node does not own the channel.</summary>
    public IReadOnlyList<(LogMessage Message, long Bytes)> RecentOf(PChannel channel, int count) =>
        _service.Owners.FirstOrDefault(o => o.Assignment.Channel == channel)?.Tail.Last(count) ?? [];

    /// <summary>
    /// Whether <paramref name="assignments"/> assigns at least one channel to this node, and each such channel is open or known to be
    /// corrupt.
    /// </summary>
    public bool HasOpened(IReadOnlyCollection<ChannelAssignment> assignments) => Volatile.Read(ref _node) != 0
        && assignments.Where(a => a.NodeId == _node).All(a => _service.HasOpened(a) || _service.IsCorrupt(a.Channel))
        && assignments.Any(a => a.NodeId == _node);

    /// <summary>Whether this node is a standby: every channel is owned by another live streaming node.</summary>
    public bool IsSpare(CatalogSnapshot view) => Volatile.Read(ref _node) != 0 && view.Assignments.Values.All(
        a => a.NodeId != _node && view.Sessions.TryGetValue(a.NodeId, out var owner) && owner.Role == NodeSession.StreamingNode);

    /// <summary>
    /// Hands this node's channels to other nodes, if there are any, before shutdown. Writes continue in the meantime. Throws Unavailable if
    /// the coordinator, which performs the reassignment, cannot be reached.
    /// </summary>
    public async Task LeaveAsync(CancellationToken ct)
    {
        while (CanHandOverChannels(catalog.Current))
        {
            await assigner.LeaveAsync(_node, ct);
            using var retryTimer = new CancellationTokenSource(s_leaveRetryInterval, time);
            using var linked = CancellationTokenSource.CreateLinkedTokenSource(ct, retryTimer.Token);
            try
            {
                // Follow the catalog until nothing is left to hand over.
                for (var view = catalog.Current; CanHandOverChannels(view); view = await catalog.ChangedAsync(view.Revision, linked.Token))
                {
                }
            }
            catch (OperationCanceledException) when (!ct.IsCancellationRequested)
            {
                // Repeat the request to check that the coordinator is still reachable.
            }
        }
    }

    /// <summary>Runs until cancelled. The failure of a single channel is handled here; any other failure is thrown.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        using var metrics = new Metrics(_service);
        _node = await coordinator.RegisterAsync(NodeSession.StreamingNode, address, ct);
        _registered.TrySetResult(); // A spare is ready now, and the catalog may already have shown its session.
        _rebalancer = new ChannelRebalancer(
            woodpecker, assigner, catalog, options, (a, token) => WaitUntilOpenAsync(a, s_openTimeMax, token), time, logger)
        {
            Checkpoints = Checkpoints,
        };
        using var stopReporting = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var reporting = address.Length == 0
            ? Task.CompletedTask // A standalone server has no other node to balance with.
            : new LoadReporter(_service, assigner, _rebalancer, time, logger).RunAsync(_node, stopReporting.Token);
        try
        {
            while (true)
            {
                var snapshot = catalog.Current;
                foreach (var assignment in snapshot.Assignments.Values)
                {
                    if (assignment.NodeId == _node)
                    {
                        _service.ClearMoved(assignment.Channel);
                        await ApplyAssignmentAsync(assignment, ct);
                    }
                    else if (_ownerships.ContainsKey(assignment.Channel))
                    {
                        _service.SetMoved(assignment);
                        await CloseChannelAsync(assignment.Channel);
                        _service.ClearCorruption(assignment.Channel); // The next owner detects corruption itself.
                    }
                }

                _rebalancer.StartIfNeeded(snapshot, _node, ct);
                await catalog.ChangedAsync(snapshot.Revision, ct);
            }
        }
        finally
        {
            stopReporting.Cancel();
            await reporting;
            await _rebalancer.Running;
            foreach (var channel in _ownerships.Keys.ToArray())
            {
                await CloseChannelAsync(channel);
            }
        }
    }

    /// <summary>
    /// The channels that should not wait for this process's first truncation interval, because their log is older than that or large.
    /// </summary>
    internal List<PChannel> FindOverdueChannels() =>
    [
        .. _service.Owners
            .Where(o => o.Backlog.Bytes >= OverdueBytesMin
                || o.ReplayedFrom?.Plus(options.TruncationInterval).UnixMilliseconds <= time.GetUtcNow().ToUnixTimeMilliseconds())
            .Select(o => o.Assignment.Channel),
    ];

    internal async Task TruncateAsync(PChannel channel, CancellationToken ct)
    {
        foreach (var (owner, truncation) in _truncations.Where(t => t.Key.Assignment.Channel == channel))
        {
            await truncation.TruncateAsync(owner, ct);
        }
    }

    /// <summary>Set for a log in a bucket, where the absence of its newest object means that the bucket was rolled back (D2).</summary>
    internal bool KeepsLastMessage { get; init; }

    /// <summary>The logs and shards whose writes this node rejects.</summary>
    internal IEnumerable<FaultReport> Rejections =>
    [
        .. catalog.Current.Assignments.Keys.Where(_service.IsCorrupt)
            .Select(c => FaultReport.OfWrites(c.Name, "the log is damaged", AppendService.RepairAdvice)),
        .. from failed in _backoff.Errors
           where catalog.Current.AssignmentOf(failed.Key)?.NodeId == _node
           let advice = "check its storage; if most replicas are damaged, see `minimilvus repair log`"
           select FaultReport.OfWrites(failed.Key.Name, "the log cannot be opened", advice) with { Error = failed.Value },
        .. from owner in _service.Owners
           let reason = owner.Throttle.Overload
           where reason is not null
           select FaultReport.OfWrites(owner.Assignment.Channel.Name, reason, "wait for flushes, or raise the limit"),
        .. _service.Owners.SelectMany(o => o.Throttle.Blocked)
            .Select(c => FaultReport.OfWrites(c.Name, "the shard cannot flush", "see its failing job")),
    ];

    private RecoveryStore? Checkpoints => Objects is null || options.RecoveryCheckpointBytes == 0
        ? null
        : new RecoveryStore(Objects, time, logger) { RepairTermOf = channel => catalog.Current.CommandTerms.GetValueOrDefault(channel) };

    private bool CanHandOverChannels(CatalogSnapshot view) =>
        view.Assignments.Values.Any(a => a.NodeId == _node && !_service.IsCorrupt(a.Channel))
        && view.Sessions.Values.Any(s => s.Role == NodeSession.StreamingNode && s.NodeId != _node && s.AcceptsWork);

    private async Task WaitUntilOpenAsync(ChannelAssignment assignment, TimeSpan waitMax, CancellationToken ct)
    {
        using var timeout = new CancellationTokenSource(waitMax, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(ct, timeout.Token);
        for (var changed = Changed; !_service.HasOpened(assignment) && !_service.IsCorrupt(assignment.Channel); changed = Changed)
        {
            try
            {
                await changed.WaitAsync(linked.Token);
            }
            catch (OperationCanceledException) when (!ct.IsCancellationRequested)
            {
                return;
            }
        }
    }

    /// <summary>
    /// Delays opening a channel without shards until the channels with shards are open. Opening a log takes many calls and disk flushes, so
    /// the channels that clients may be waiting for have priority.
    /// </summary>
    private Task WaitForChannelsWithShardsAsync(PChannel channel, CancellationToken ct)
    {
        var view = catalog.Current;
        var used = view.Collections.Values.SelectMany(c => c.Channels).Select(c => c.PChannel).ToHashSet();
        var isStandalone = address.Length == 0;
        return isStandalone || used.Contains(channel) ? Task.CompletedTask : Task.WhenAll(view.Assignments.Values
            .Where(a => a.NodeId == _node && used.Contains(a.Channel)).Select(a => WaitUntilOpenAsync(a, s_unusedDelayMax, ct)));
    }

    private async Task ApplyAssignmentAsync(ChannelAssignment assignment, CancellationToken ct)
    {
        if (_ownerships.TryGetValue(assignment.Channel, out var current))
        {
            if (current.Assignment.Term >= assignment.Term)
            {
                return;
            }

            await CloseChannelAsync(assignment.Channel);
        }

        var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        _ownerships[assignment.Channel] = (assignment, stop, OwnChannelAsync(assignment, stop.Token));
    }

    private async Task CloseChannelAsync(PChannel channel)
    {
        if (_ownerships.Remove(channel, out var ownership))
        {
            ownership.Stop.Cancel();
            await ownership.Running.ContinueWith(
                static t => t.Exception, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
            ownership.Stop.Dispose();
        }
    }

    /// <summary>Owns one channel for one term, from fencing to shutdown.</summary>
    private async Task OwnChannelAsync(ChannelAssignment assignment, CancellationToken ct)
    {
        var startedAt = time.GetTimestamp();
        var hasOpened = false;
        if (stations.IsEnabled)
        {
            stations.Emit(new StationEvent(
                Station.TermGranted, assignment.Channel.Name, Timestamp.Zero, LogPosition.Beginning, assignment.Term.Value));
        }

        try
        {
            await WaitForChannelsWithShardsAsync(assignment.Channel, ct);
            await catalog.RefreshAsync(ct);
            if (!await woodpecker.ExistsAsync(assignment.Channel.Name, ct))
            {
                await woodpecker.CreateAsync(assignment.Channel.Name, ct);
            }

            await using var owner = await ChannelOwner.OpenAsync(
                assignment, woodpecker, coordinator, catalog.Current.Collections.Values, options, memory, time, stations,
                _rebalancer?.TakePreparedRecovery(assignment.Channel), Checkpoints, Objects, meta, state => ReconcileAsync(state, ct), ct);
            owner.Throttle.CannotFlush = shard => catalog.Current.CheckpointOf(shard)?.FailureOf(ReportJob.Flush) is not null;
            if (catalog.Current.SlowestSubscriptionOf(assignment.Channel, time.GetUtcNow()) is not null)
            {
                // The replay also counted the entries that are kept only for subscribers, which must not cause backpressure (C5).
                owner.Backlog.Release(LogTruncation.LowestCheckpoint(catalog.Current, assignment.Channel, owner.Confirmed));
            }

            await using var keyLoader = Objects is null || Reader is null
                ? null
                : new KeyLoader(
                    owner.Keys, token => owner.SignalAsync(Timestamp.Zero, token), Objects, Reader, catalog, Scratch, time, logger);
            owner.KeyLoader = keyLoader;
            owner.Throttle.Shares = _shares;
            _service.Add(owner);
            hasOpened = true;
            _backoff.Errors.TryRemove(assignment.Channel, out _);
            _rebalancer?.ResetBackoff();
            var shards = catalog.Current.Collections.Values.SelectMany(c => c.Channels).Count(c => c.PChannel == assignment.Channel);
            Log.ChannelOpened(logger, assignment.Channel, assignment.Term, owner.Confirmed, shards);
            using var stopTruncation = CancellationTokenSource.CreateLinkedTokenSource(ct);
            var truncation = RunTruncationLoopAsync(owner, stopTruncation.Token);
            try
            {
                await owner.Running.WaitAsync(ct);
            }
            finally
            {
                _service.Remove(owner);
                _truncations.TryRemove(owner, out _);
                stopTruncation.Cancel();
                await truncation;
            }
        }
        catch (OperationCanceledException) when (ct.IsCancellationRequested)
        {
            Log.ChannelClosed(logger, assignment.Channel, assignment.Term);
        }
        catch (Exception e)
        {
            if (!hasOpened && e is MiniMilvusException { Kind: ErrorKind.Unavailable })
            {
                Log.ChannelNotOpen(logger, assignment.Channel, assignment.Term, e.Message);
            }
            else if (e is MiniMilvusException { Kind: ErrorKind.Fenced })
            {
                Log.ChannelLost(logger, assignment.Channel, assignment.Term, e.Message); // Expected after a reassignment.
            }
            else
            {
                Log.ChannelFailed(logger, assignment.Channel, assignment.Term, e);
            }

            var delay = _backoff.After(assignment.Channel, time.GetElapsedTime(startedAt));
            if (e is MiniMilvusException { Kind: ErrorKind.Corrupted } corruption)
            {
                _service.MarkCorrupt(assignment.Channel, corruption);
                delay = s_corruptionRetryDelay;
            }

            var isLocalFailure = e is not MiniMilvusException { Kind: ErrorKind.Fenced or ErrorKind.Corrupted };
            if (isLocalFailure)
            {
                _rebalancer?.SuspendTakeovers();
                _backoff.Errors[assignment.Channel] = e.Message;
            }

            if (await ReportFailureAsync(assignment, delay, ct) is { } newest && newest.NodeId != _node && isLocalFailure)
            {
                Log.ChannelGivenUp(logger, assignment.Channel, newest.NodeId);
            }
        }
    }

    private async Task ReconcileAsync(ChannelRecovery recovery, CancellationToken ct)
    {
        recovery.CloseFlushed(catalog.Current);

        // This node's id is usually proof enough that no id of the log will be issued again (D2).
        if (recovery.LastSegment is var last && last >= _node && last >= await coordinator.AllocateIdsAsync(1, ct))
        {
            throw MiniMilvusException.Corrupted(
                $"the metadata is older than the log, which has segment {last}; stop the server and run `minimilvus repair metadata`");
        }

        if (recovery.FindLostDdl(catalog.Current).Any())
        {
            recovery.ApplyLostDdl(await catalog.RefreshAsync(ct));
        }
    }

    /// <returns>The channel's current assignment, or null if this node is stopping.</returns>
    private async Task<ChannelAssignment?> ReportFailureAsync(ChannelAssignment assignment, TimeSpan delay, CancellationToken ct)
    {
        while (true)
        {
            try
            {
                await Task.Delay(delay, time, ct);
                return await assigner.ReportErrorAsync(assignment, ct);
            }
            catch (OperationCanceledException) when (ct.IsCancellationRequested)
            {
                return null;
            }
            catch (MiniMilvusException e) when (e.IsRetriable)
            {
                Log.ChannelFailed(logger, assignment.Channel, assignment.Term, e);
                delay = _backoff.After(assignment.Channel, TimeSpan.Zero); // Back off before retrying the report.
            }
        }
    }

    private async Task RunTruncationLoopAsync(ChannelOwner owner, CancellationToken ct)
    {
        var holds = new SubscriptionHolds(owner.Assignment.Channel, woodpecker, options.SubscriptionHoldBytes, time);
        var truncation = _truncations[owner] = new LogTruncation(woodpecker, catalog, meta, holds, stations)
        {
            KeepsLastMessage = KeepsLastMessage,
        };
        var until = LogPosition.Beginning;
        while (!ct.IsCancellationRequested)
        {
            try
            {
                // Poll on a timer, because reader progress does not change the catalog.
                await Task.Delay(options.TruncationInterval, time, ct);
                if (until == owner.Confirmed)
                {
                    continue; // Nothing is left to truncate, so an idle log causes no metadata reads.
                }

                var reached = await truncation.TruncateAsync(owner, ct);
                if (reached != until)
                {
                    until = reached;
                    Log.LogTruncated(logger, owner.Assignment.Channel, until);
                }
            }
            catch (OperationCanceledException) when (ct.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e)
            {
                Log.TruncationFailed(logger, owner.Assignment.Channel, e);
            }
        }
    }
}
