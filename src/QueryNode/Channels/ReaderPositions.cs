using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;

namespace MiniMilvus.QueryNode.Channels;

/// <summary>
/// Tells the coordinator the oldest log position that this node needs on each pchannel, so that the log is retained from there (S3). Each
/// shard needs its current read position or its checkpoint, whichever is older, because a reload starts at the checkpoint.
/// </summary>
internal sealed class ReaderPositions(ICoordinator coordinator, QueryNodeOptions options, TimeProvider time, ILogger logger)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<VChannel, (LogPosition Checkpoint, LogPosition Consumed)> _needed = [];
    private readonly Dictionary<PChannel, LogPosition> _reported = [];
    private readonly TaskCompletionSource<long> _node = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public void Registered(long node) => _node.TrySetResult(node);

    /// <summary>Sets a shard's start position and reports it before returning.</summary>
    public async ValueTask SetAsync(VChannel channel, LogPosition from, CancellationToken ct)
    {
        var node = await _node.Task.WaitAsync(ct);
        LogPosition lowest;
        lock (_gate)
        {
            _needed[channel] = (from, from);
            lowest = LowestPositionOf(channel.PChannel);
        }

        await coordinator.ReportReaderPositionAsync(node, channel.PChannel, lowest, ct);
        lock (_gate)
        {
            _reported[channel.PChannel] = lowest;
        }
    }

    public void Consumed(VChannel channel, LogPosition position)
    {
        lock (_gate)
        {
            if (_needed.TryGetValue(channel, out var known))
            {
                _needed[channel] = (known.Checkpoint, position);
            }
        }
    }

    public void Checkpointed(VChannel channel, LogPosition position)
    {
        lock (_gate)
        {
            if (_needed.TryGetValue(channel, out var known) && position > known.Checkpoint)
            {
                _needed[channel] = (position, known.Consumed);
            }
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
        var node = await _node.Task.WaitAsync(ct);
        while (true)
        {
            await Task.Delay(options.ReportInterval, time, ct);
            foreach (var (channel, position) in FindChangedPositions())
            {
                try
                {
                    await coordinator.ReportReaderPositionAsync(node, channel, position, ct);
                    lock (_gate)
                    {
                        _reported[channel] = position;
                    }
                }
                catch (Exception e) when (e is not OperationCanceledException)
                {
                    // The previous, lower position stays in effect, which is safe.
                    Log.ReportFailed(logger, e, channel, position);
                }
            }
        }
    }

    private List<(PChannel Channel, LogPosition Position)> FindChangedPositions()
    {
        lock (_gate)
        {
            return [.. _reported.Keys.Select(c => (Channel: c, Position: LowestPositionOf(c)))
                .Where(p => p.Position != _reported[p.Channel])];
        }
    }

    private LogPosition LowestPositionOf(PChannel channel)
    {
        var lowest = LogPosition.Max;
        foreach (var (shard, needed) in _needed)
        {
            if (shard.PChannel == channel)
            {
                lowest = LogPosition.Min(lowest, LogPosition.Min(needed.Checkpoint, needed.Consumed));
            }
        }

        return lowest;
    }
}
