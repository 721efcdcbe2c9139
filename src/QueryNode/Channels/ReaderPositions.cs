using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;

namespace MiniMilvus.QueryNode.Channels;

/// <summary>
/// Tells the coordinator the oldest log position that this node needs on each pchannel, so that the log is retained from there (S3). Each
/// shard needs its current read position or its checkpoint, whichever is older, because a reload starts at the checkpoint.
/// </summary>
internal sealed class ReaderPositions(ICoordinator coordinator, QueryNodeOptions options, TimeProvider time, ILogger logger)
{
    private readonly Lock _gate = new();
    private readonly AsyncGate _reporting = new();
    private readonly Dictionary<VChannel, Func<LogPosition>> _needed = [];

    /// <summary>Null if the outcome of the last report is unknown. Guarded by <see cref="_reporting"/>.</summary>
    private readonly Dictionary<PChannel, LogPosition?> _reported = [];
    private readonly TaskCompletionSource<long> _node = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public void Registered(long node) => _node.TrySetResult(node);

    /// <summary>Sets how a shard's position is found. When this returns, the log is retained from there.</summary>
    /// <param name="isRetry">Reports even if an earlier report covers the position, because that may have ended with a session.</param>
    public async ValueTask SetAsync(VChannel channel, Func<LogPosition> needed, bool isRetry, CancellationToken ct)
    {
        lock (_gate)
        {
            _needed[channel] = needed;
        }

        using var turn = await _reporting.EnterAsync(ct);
        if (isRetry || !(_reported.GetValueOrDefault(channel.PChannel) <= needed()))
        {
            await ReportAsync(channel.PChannel, LowestPositionOf(channel.PChannel), ct);
        }
    }

    public void Remove(VChannel channel)
    {
        lock (_gate)
        {
            _needed.Remove(channel);
        }
    }

    public async Task RunAsync(CancellationToken ct)
    {
        while (true)
        {
            await Task.Delay(options.ReportInterval, time, ct);
            using var turn = await _reporting.EnterAsync(ct);
            foreach (var channel in _reported.Keys.ToList())
            {
                var position = LowestPositionOf(channel);
                try
                {
                    await (position == _reported[channel] ? default : ReportAsync(channel, position, ct));
                }
                catch (Exception e) when (e is not OperationCanceledException)
                {
                    // The previous, lower position stays in effect, which is safe.
                    Log.ReportFailed(logger, e, channel, position);
                }
            }
        }
    }

    private async ValueTask ReportAsync(PChannel channel, LogPosition position, CancellationToken ct)
    {
        _reported[channel] = null;
        await coordinator.ReportReaderPositionAsync(await _node.Task.WaitAsync(ct), channel, position, ct);
        _reported[channel] = position;
    }

    private LogPosition LowestPositionOf(PChannel channel)
    {
        List<Func<LogPosition>> shards;
        lock (_gate)
        {
            shards = [.. _needed.Where(shard => shard.Key.PChannel == channel).Select(shard => shard.Value)];
        }

        return shards.Select(needed => needed()).Aggregate(LogPosition.Max, LogPosition.Min);
    }
}
