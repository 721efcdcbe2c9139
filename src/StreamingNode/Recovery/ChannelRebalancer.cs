using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Woodpecker;

namespace MiniMilvus.StreamingNode.Recovery;

/// <summary>
/// Moves channels to this node until it owns its fair share. Channels of nodes that own too many are moved one at a time; channels of nodes
/// that are shutting down are moved in parallel. This node replays each log while the current owner is still serving, and requests the
/// channel only when it has nearly caught up, so writes pause only for the handover.
/// </summary>
/// <param name="waitUntilOpen">Waits until this node serves the channel, with a timeout.</param>
internal sealed class ChannelRebalancer(
    IWoodpecker woodpecker, IChannelAssigner assigner, CatalogView catalog, StreamingNodeOptions options,
    Func<ChannelAssignment, CancellationToken, Task> waitUntilOpen, TimeProvider time, ILogger logger)
{
    /// <summary>This node is considered caught up when a round of replay takes less than this time.</summary>
    private static readonly TimeSpan s_caughtUpThreshold = TimeSpan.FromMilliseconds(200);

    /// <summary>Bounds the catch-up if the log grows faster than it is replayed.</summary>
    private const int RoundsMax = 10;

    private static readonly TimeSpan s_retryDelay = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan s_backoffInitial = TimeSpan.FromMinutes(1), s_backoffMax = TimeSpan.FromMinutes(10);

    private readonly ConcurrentDictionary<PChannel, ChannelRecovery> _prepared = [];
    private readonly ConcurrentDictionary<PChannel, bool> _corrupt = [];
    private readonly AsyncGate _takeoverGate = new();
    private readonly Lock _lock = new();
    private readonly AsyncSignal _backoffReset = new();
    private TimeSpan _nextBackoff = s_backoffInitial;
    private (long Since, TimeSpan Time) _backoff;

    public RecoveryStore? Checkpoints { get; init; }

    /// <summary>Completes when this node owns its fair share of the channels.</summary>
    public Task Running { get; private set; } = Task.CompletedTask;

    public bool IsSuspended => BackoffRemaining() > TimeSpan.Zero;

    /// <summary>Starts rebalancing if needed. Calls must be serialized.</summary>
    public void StartIfNeeded(CatalogSnapshot view, long node, CancellationToken ct)
    {
        if (Running.IsCompleted && FindChannelsToTake(view, node).Count > 0)
        {
            Running = RunAsync(node, ct);
        }
    }

    /// <summary>
    /// Suspends takeovers, with exponential backoff, after a channel fails on this node. Otherwise, a node that can read logs but not write
    /// them would keep taking over channels that it cannot serve.
    /// </summary>
    public void SuspendTakeovers()
    {
        lock (_lock)
        {
            if (BackoffRemaining() <= TimeSpan.Zero)
            {
                _backoff = (time.GetTimestamp(), _nextBackoff);
                _nextBackoff = _nextBackoff * 2 < s_backoffMax ? _nextBackoff * 2 : s_backoffMax;
            }
        }
    }

    /// <summary>Resets the backoff: opening a channel proves that this node can write.</summary>
    public void ResetBackoff()
    {
        lock (_lock)
        {
            (_backoff, _nextBackoff) = (default, s_backoffInitial);
        }

        _backoffReset.Pulse();
    }

    /// <summary>Removes and returns the state replayed ahead of a takeover, or null.</summary>
    public ChannelRecovery? TakePreparedRecovery(PChannel channel) => _prepared.TryRemove(channel, out var recovery) ? recovery : null;

    /// <summary>The channels that <paramref name="node"/> should take now; none if it has its share or accepts no work.</summary>
    private List<ChannelAssignment> FindChannelsToTake(CatalogSnapshot view, long node)
    {
        var nodes = view.Sessions.Values.Where(s => s.Role == NodeSession.StreamingNode).ToDictionary(s => s.NodeId);
        if (nodes.Count < 2 || !nodes.TryGetValue(node, out var self) || !self.AcceptsWork)
        {
            return [];
        }

        var owned = view.Assignments.Values.CountBy(a => a.NodeId).ToDictionary();
        var candidates = view.Assignments.Values.Where(a => a.NodeId != node && !_corrupt.ContainsKey(a.Channel)
            && nodes.TryGetValue(a.NodeId, out var owner)
            && ChannelShares.IsWorthMoving(owned[a.NodeId], owner.IsLeaving, owned.GetValueOrDefault(node))).ToList();
        // Choose by this node's rank, so that nodes that rebalance concurrently pick different channels.
        var eligible = nodes.Values.Where(n => n.AcceptsWork).Select(n => n.NodeId).Order().ToList();
        var rank = eligible.IndexOf(node);
        var urgent = candidates.Where(a => nodes[a.NodeId].IsLeaving).Where((_, i) => i % eligible.Count == rank).ToList();
        if (urgent.Count > 0 || candidates.Count == 0)
        {
            return urgent;
        }

        var best = FindBestMoves(view, candidates, node);
        return [best[rank % best.Count]];
    }

    /// <summary>
    /// The channels whose move spreads the shards most evenly; of those, the ones with the fewest shards, because a move pauses writes.
    /// Most channels of a small deployment are empty, so even channel counts alone could leave all writes on one node.
    /// </summary>
    private static List<ChannelAssignment> FindBestMoves(CatalogSnapshot view, List<ChannelAssignment> candidates, long node)
    {
        var byChannel = view.Collections.Values.SelectMany(c => c.Channels).CountBy(shard => shard.PChannel).ToDictionary();
        var byNode = view.Assignments.Values
            .AggregateBy(a => a.NodeId, 0L, (sum, a) => sum + byChannel.GetValueOrDefault(a.Channel)).ToDictionary();
        return [.. candidates.GroupBy(CostOf).MinBy(equal => equal.Key)!];

        // Imbalance is half the change in the sum of the nodes' squared shard counts.
        (long Imbalance, int Shards) CostOf(ChannelAssignment candidate)
        {
            var shards = byChannel.GetValueOrDefault(candidate.Channel);
            var gap = byNode[candidate.NodeId] - byNode.GetValueOrDefault(node);
            return (shards * (shards - gap), shards);
        }
    }

    private async Task RunAsync(long node, CancellationToken ct)
    {
        while (true)
        {
            // Wait until the backoff expires or is reset. A delay of less than a millisecond would return at once, and spin.
            for (var reset = _backoffReset.Next;
                !ct.IsCancellationRequested && BackoffRemaining() is { TotalMilliseconds: >= 1 } left;
                reset = _backoffReset.Next)
            {
                using var waiting = CancellationTokenSource.CreateLinkedTokenSource(ct);
                await Task.WhenAny(Task.Delay(left, time, waiting.Token), reset);
                waiting.Cancel();
            }

            if (ct.IsCancellationRequested || FindChannelsToTake(catalog.Current, node) is not { Count: > 0 } next)
            {
                return;
            }

            await TakeOverAllAsync(next, node, ct);
        }
    }

    /// <summary>Takes over a channel that the coordinator has suggested, unless its log is known to be corrupt.</summary>
    public Task TakeOverAsync(ChannelAssignment suggested, long node, CancellationToken ct) =>
        _corrupt.ContainsKey(suggested.Channel) ? Task.CompletedTask : TakeOverAllAsync([suggested], node, ct);

    private async Task TakeOverAllAsync(List<ChannelAssignment> channels, long node, CancellationToken ct)
    {
        // This wait need not be cancellable: at shutdown, the takeover that holds the gate is cancelled and releases it.
        using var held = await _takeoverGate.EnterAsync(CancellationToken.None);
        await Task.WhenAll(channels.Select(channel => TakeOverOneAsync(channel, node, ct)));
    }

    private async Task TakeOverOneAsync(ChannelAssignment next, long node, CancellationToken ct)
    {
        try
        {
            _prepared[next.Channel] = await CatchUpAsync(next.Channel, ct);
            var newest = await assigner.TakeOverAsync(next, node, ct);
            await catalog.RefreshAsync(ct);
            if (newest.NodeId == node)
            {
                Log.ChannelTaken(logger, next.Channel, next.NodeId, newest.Term);
                await waitUntilOpen(newest, ct);
            }
        }
        catch (OperationCanceledException) when (ct.IsCancellationRequested)
        {
            return;
        }
        catch (MiniMilvusException e)
        {
            Log.ChannelNotTaken(logger, next.Channel, next.NodeId, e.Message);
            if (e.Kind == ErrorKind.Corrupted)
            {
                _corrupt[next.Channel] = true;
            }

            await Task.Delay(s_retryDelay, time, ct).ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }
        finally
        {
            _prepared.TryRemove(next.Channel, out _);
        }
    }

    private TimeSpan BackoffRemaining()
    {
        lock (_lock)
        {
            return _backoff.Time - time.GetElapsedTime(_backoff.Since);
        }
    }

    private async Task<ChannelRecovery> CatchUpAsync(PChannel channel, CancellationToken ct)
    {
        var recovery = new ChannelRecovery(channel, catalog.Current.Collections.Values, options, Checkpoints);
        for (var round = 0; round < RoundsMax; round++)
        {
            var startedAt = time.GetTimestamp();
            await recovery.ReplayAsync(woodpecker, (await woodpecker.GetWatermarksAsync(channel.Name, ct)).Confirmed, ct);
            if (time.GetElapsedTime(startedAt) < s_caughtUpThreshold)
            {
                break;
            }
        }

        return recovery;
    }
}
