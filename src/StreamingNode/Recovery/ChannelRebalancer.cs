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
/// Takes over this node's share of the channels: one at a time from nodes that have more, and all at once from nodes that are stopping. It
/// replays a log while the owner is still serving and requests the channel once nearly caught up, so writes pause only for the handover.
/// </summary>
/// <param name="opened">Waits until this node serves the channel, with a timeout.</param>
internal sealed class ChannelRebalancer(
    IWoodpecker woodpecker, IChannelAssigner assigner, CatalogView catalog, StreamingNodeOptions options,
    Func<ChannelAssignment, CancellationToken, Task> opened, TimeProvider time, ILogger logger)
{
    /// <summary>A replay round shorter than this counts as caught up.</summary>
    private static readonly TimeSpan s_remainder = TimeSpan.FromMilliseconds(200);

    /// <summary>Bounds the catch-up if the log grows faster than it is replayed.</summary>
    private const int RoundsMax = 10;

    private static readonly TimeSpan s_retryDelay = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan s_holdOffFirst = TimeSpan.FromMinutes(1), s_holdOffMax = TimeSpan.FromMinutes(10);

    private readonly ConcurrentDictionary<PChannel, ChannelRecovery> _prepared = [];
    private readonly ConcurrentDictionary<PChannel, bool> _damaged = [];
    private readonly AsyncGate _taking = new();
    private readonly Lock _gate = new();
    private readonly AsyncSignal _opened = new();
    private TimeSpan _nextHoldOff = s_holdOffFirst;
    private (long Since, TimeSpan Time) _holdOff;

    public RecoveryStore? Checkpoints { get; init; }

    /// <summary>Completes when this node has its share.</summary>
    public Task Running { get; private set; } = Task.CompletedTask;

    public bool IsHoldingOff => HoldOffLeft() > TimeSpan.Zero;

    /// <summary>Starts rebalancing if needed. Calls must be serialized.</summary>
    public void Follow(CatalogSnapshot view, long node, CancellationToken ct)
    {
        if (Running.IsCompleted && FindNext(view, node).Count > 0)
        {
            Running = RunAsync(node, ct);
        }
    }

    /// <summary>
    /// Suspends takeovers with exponential backoff after a channel fails here. This node may be able to read logs but not write them.
    /// </summary>
    public void HoldOff()
    {
        lock (_gate)
        {
            if (HoldOffLeft() <= TimeSpan.Zero)
            {
                _holdOff = (time.GetTimestamp(), _nextHoldOff);
                _nextHoldOff = _nextHoldOff * 2 < s_holdOffMax ? _nextHoldOff * 2 : s_holdOffMax;
            }
        }
    }

    /// <summary>Resets the backoff: opening a channel proves that this node can write.</summary>
    public void ForgetFailures()
    {
        lock (_gate)
        {
            (_holdOff, _nextHoldOff) = (default, s_holdOffFirst);
        }

        _opened.Pulse();
    }

    /// <summary>Removes and returns the state replayed ahead of a takeover, or null.</summary>
    public ChannelRecovery? Take(PChannel channel) => _prepared.TryRemove(channel, out var recovery) ? recovery : null;

    /// <summary>The channels that <paramref name="node"/> should take now; none if it has its share or is stopping.</summary>
    private List<ChannelAssignment> FindNext(CatalogSnapshot view, long node)
    {
        var nodes = view.Sessions.Values.Where(s => s.Role == NodeSession.StreamingNode).ToDictionary(s => s.NodeId);
        if (nodes.Count < 2 || !nodes.TryGetValue(node, out var self) || self.IsLeaving)
        {
            return [];
        }

        var owned = view.Assignments.Values.CountBy(a => a.NodeId).ToDictionary();
        var candidates = view.Assignments.Values.Where(a => a.NodeId != node && !_damaged.ContainsKey(a.Channel)
            && nodes.TryGetValue(a.NodeId, out var owner)
            && ChannelShares.IsWorthMoving(owned[a.NodeId], owner.IsLeaving, owned.GetValueOrDefault(node))).ToList();
        // Nodes that rebalance concurrently start with different channels.
        var eligible = nodes.Values.Where(n => !n.IsLeaving).Select(n => n.NodeId).Order().ToList();
        var rank = eligible.IndexOf(node);
        var urgent = candidates.Where(a => nodes[a.NodeId].IsLeaving).Where((_, i) => i % eligible.Count == rank).ToList();
        return urgent.Count > 0 || candidates.Count == 0 ? urgent : [candidates[rank % candidates.Count]];
    }

    private async Task RunAsync(long node, CancellationToken ct)
    {
        while (true)
        {
            for (var able = _opened.Next; !ct.IsCancellationRequested && HoldOffLeft() is { Ticks: > 0 } left; able = _opened.Next)
            {
                using var waiting = CancellationTokenSource.CreateLinkedTokenSource(ct);
                await Task.WhenAny(Task.Delay(left, time, waiting.Token), able);
                waiting.Cancel();
            }

            if (ct.IsCancellationRequested || FindNext(catalog.Current, node) is not { Count: > 0 } next)
            {
                return;
            }

            await TakeOverAllAsync(next, node, ct);
        }
    }

    /// <summary>Takes over a channel that the coordinator has suggested, unless its log is known to be corrupt.</summary>
    public Task TakeOverAsync(ChannelAssignment suggested, long node, CancellationToken ct) =>
        _damaged.ContainsKey(suggested.Channel) ? Task.CompletedTask : TakeOverAllAsync([suggested], node, ct);

    private async Task TakeOverAllAsync(List<ChannelAssignment> channels, long node, CancellationToken ct)
    {
        using var turn = await _taking.EnterAsync(CancellationToken.None); // The same token cancels the holder.
        await Task.WhenAll(channels.Select(channel => TakeOverOneAsync(channel, node, ct)));
    }

    private async Task TakeOverOneAsync(ChannelAssignment next, long node, CancellationToken ct)
    {
        try
        {
            _prepared[next.Channel] = await PrepareAsync(next.Channel, ct);
            var newest = await assigner.TakeOverAsync(next, node, ct);
            await catalog.RefreshAsync(ct);
            if (newest.NodeId == node)
            {
                Log.ChannelTaken(logger, next.Channel, next.NodeId, newest.Term);
                await opened(newest, ct);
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
                _damaged[next.Channel] = true;
            }

            await Task.Delay(s_retryDelay, time, ct).ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }
        finally
        {
            _prepared.TryRemove(next.Channel, out _);
        }
    }

    private TimeSpan HoldOffLeft()
    {
        lock (_gate)
        {
            return _holdOff.Time - time.GetElapsedTime(_holdOff.Since);
        }
    }

    private async Task<ChannelRecovery> PrepareAsync(PChannel channel, CancellationToken ct)
    {
        var recovery = new ChannelRecovery(channel, catalog.Current.Collections.Values, options, Checkpoints);
        for (var round = 0; round < RoundsMax; round++)
        {
            var began = time.GetTimestamp();
            await recovery.ReplayAsync(woodpecker, (await woodpecker.GetWatermarksAsync(channel.Name, ct)).Confirmed, ct);
            if (time.GetElapsedTime(began) < s_remainder)
            {
                break;
            }
        }

        return recovery;
    }
}
