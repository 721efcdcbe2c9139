using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.QueryNode.Channels;

/// <summary>
/// Tells the coordinator the oldest log position that this node needs on each pchannel, so that the log is retained from there (S3). An
/// open shard needs its read position. Every assigned shard needs its checkpoint, so a closed one opens without a report (Q18).
/// </summary>
internal sealed class ReaderPositions(
    ICoordinator coordinator, CatalogView catalog, QueryNodeOptions options, TimeProvider time, ILogger logger)
{
    private readonly Lock _gate = new();
    private readonly AsyncGate _reporting = new();
    private readonly AsyncSignal _logAdded = new();
    private readonly Dictionary<PChannel, LogHold> _logs = [];

    /// <summary>This node's id. It is set before any shard is assigned.</summary>
    public long Node { get; set; }

    public void Assign(IEnumerable<VChannel> before, IEnumerable<VChannel> now)
    {
        lock (_gate)
        {
            before.ToList().ForEach(shard => _logs[shard.PChannel].Assigned.Remove(shard));
            foreach (var shard in now)
            {
                var log = _logs.GetValueOrDefault(shard.PChannel) ?? (_logs[shard.PChannel] = new(shard.PChannel));
                log.Assigned.Add(shard);
                if (log.RetainedFrom == LogPosition.Max)
                {
                    _logAdded.Pulse();
                }
            }
        }
    }

    /// <summary>Sets how a shard's position is found. When this returns, the log is retained from there.</summary>
    /// <param name="isRetry">Reports even if an earlier report covers the position, because that may have ended with a session.</param>
    public ValueTask SetAsync(VChannel channel, Func<LogPosition> needed, bool isRetry, CancellationToken ct)
    {
        LogHold log;
        lock (_gate)
        {
            log = _logs[channel.PChannel];
            log.Open[channel] = needed;
            if (!IsDue())
            {
                return default; // Without waiting for a report in progress, which a full store may block.
            }
        }

        return ReportAsync(log, IsDue, ct);

        bool IsDue() => isRetry || needed() < log.RetainedFrom;
    }

    public void Remove(VChannel channel)
    {
        lock (_gate)
        {
            _logs[channel.PChannel].Open.Remove(channel);
        }
    }

    public async Task RunAsync(CancellationToken ct)
    {
        while (true)
        {
            var added = _logAdded.Next;
            List<LogHold> logs;
            lock (_gate)
            {
                logs = [.. _logs.Values];
            }

            foreach (var log in logs)
            {
                try
                {
                    await ReportAsync(log, () => !log.IsConfirmed || LowestPositionOf(log) != log.RetainedFrom, ct);
                }
                catch (Exception e) when (e is not OperationCanceledException)
                {
                    // The previous, lower position stays in effect, which is safe.
                    Log.ReportFailed(logger, e, log.Channel, log.RetainedFrom);
                }
            }

            await added.TryWaitAsync(options.ReportInterval, time, ct);
        }
    }

    private async ValueTask ReportAsync(LogHold log, Func<bool> isDue, CancellationToken ct)
    {
        using var turn = await _reporting.EnterAsync(ct);
        LogPosition position;
        lock (_gate)
        {
            if (!isDue())
            {
                return;
            }

            position = LowestPositionOf(log);
            (log.RetainedFrom, log.IsConfirmed) = (position > log.RetainedFrom ? position : log.RetainedFrom, false);
        }

        await coordinator.ReportReaderPositionAsync(Node, log.Channel, position, ct);
        lock (_gate)
        {
            (log.RetainedFrom, log.IsConfirmed) = (position, true);
        }
    }

    private LogPosition LowestPositionOf(LogHold log) => catalog.Current.HoldersOf(log.Channel)
        .Where(h => h.Shard is { } shard ? log.Assigned.Contains(shard) : log.Assigned.Count > 0).Select(h => h.Position)
        .Concat(log.Open.Values.Select(needed => needed())).Aggregate(LogPosition.Max, LogPosition.Min);

    private sealed record LogHold(PChannel Channel)
    {
        public HashSet<VChannel> Assigned { get; } = [];

        public Dictionary<VChannel, Func<LogPosition>> Open { get; } = [];

        /// <summary>The reported position. While the outcome of a report is unknown, the higher of the old and the new one.</summary>
        public LogPosition RetainedFrom { get; set; } = LogPosition.Max;

        public bool IsConfirmed { get; set; } = true;
    }
}
