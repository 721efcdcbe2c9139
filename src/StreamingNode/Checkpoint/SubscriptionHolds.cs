using MiniMilvus.Core;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.StreamingNode.Append;
using MiniMilvus.Woodpecker;

namespace MiniMilvus.StreamingNode.Checkpoint;

/// <summary>
/// Retains the log entries of one pchannel that subscribers have not yet read, up to a size limit (C5). These bytes do not count toward the
/// backlog, so they never cause backpressure.
/// </summary>
internal sealed class SubscriptionHolds(PChannel channel, IWoodpecker woodpecker, long bytesMax, TimeProvider time)
{
    /// <summary>The size of the entries retained only for subscribers. Null until <see cref="LimitAsync"/> is first called.</summary>
    private BacklogGauge? _held;

    /// <summary>Releases the backlog below <paramref name="consumed"/>, and returns how far the log may be truncated.</summary>
    /// <param name="consumed">The position up to which the log could be truncated if there were no subscribers.</param>
    public async ValueTask<LogPosition> LimitAsync(
        CatalogSnapshot catalog, BacklogGauge backlog, LogPosition consumed, CancellationToken ct)
    {
        var slowest = catalog.SlowestSubscriptionOf(channel, time.GetUtcNow());
        var until = LogPosition.Min(slowest?.Positions[channel.Name] ?? consumed, consumed);
        // Consumed entries move from the backlog to _held. On the first call, _held is null and is measured from the log instead.
        backlog.Release(consumed, transferTo: _held);
        _held ??= await MeasureHeldBytesAsync(until, consumed, ct);
        var bytes = 0L;
        // Sum the retained bytes from newest to oldest. Entries beyond the size limit are released even if a subscriber needs them.
        // A step is a run of consecutive entries, the last of which is at End. The newest step may be empty, with an outdated End, so an
        // empty step must not stop the loop.
        foreach (var step in _held.Steps().Reverse().TakeWhile(step => step.Bytes == 0 || step.End >= until))
        {
            if ((bytes += step.Bytes) > bytesMax)
            {
                until = LogPosition.Min(step.End.Next, consumed);
                break;
            }
        }

        _held.Release(until);
        return until;
    }

    /// <summary>
    /// The share of the size limit that the slowest named subscription uses. Unnamed subscribers do not count, because even one that keeps
    /// up holds the log for its resume window.
    /// </summary>
    public double ShareUsed(CatalogSnapshot catalog)
    {
        var needed = catalog.Subscriptions.Values
            .Where(s => s.IsNamed && catalog.Collections.ContainsKey(s.Collection) && s.Positions.ContainsKey(channel.Name))
            .Select(s => s.Positions[channel.Name]).ToList();
        if (_held is null || needed.Count == 0)
        {
            return 0;
        }

        var oldest = needed.Aggregate(LogPosition.Min);
        return (double)_held.Steps().Where(step => step.End >= oldest).Sum(step => step.Bytes) / Math.Max(1, bytesMax);
    }

    /// <summary>Reads the entries that the previous owner retained for subscribers, to compute their size. Called once per term.</summary>
    private async ValueTask<BacklogGauge> MeasureHeldBytesAsync(LogPosition neededFrom, LogPosition consumed, CancellationToken ct)
    {
        var held = new BacklogGauge(bytesMax);
        if (neededFrom < consumed)
        {
            await foreach (var entry in woodpecker.ReadAsync(channel.Name, LogPosition.Beginning, consumed, ct))
            {
                held.Add(entry.Position, entry.Bytes.Length);
            }
        }

        return held;
    }
}
