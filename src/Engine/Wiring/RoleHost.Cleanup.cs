using MiniMilvus.Core.Errors;
using MiniMilvus.DataNode;
using MiniMilvus.Woodpecker;

namespace MiniMilvus.Engine.Wiring;

// A process that runs for seconds never reaches its periodic cleanup, and its exit would interrupt the same flush or compaction every
// time. Overdue work is therefore done shortly after the start, and again when a standalone process stops after a short run.
internal sealed partial class RoleHost
{
    private DataNodeRole? _dataNode;

    /// <summary>Must be started last, so that it is stopped while the roles still run.</summary>
    private void StartCleanup(RoleRunner runner, bool isAlone) => runner.Start("cleanup", async stop =>
    {
        var startedAt = _time.GetTimestamp();
        var hasOldFiles = _catalog.Current.AllSegments.Any();
        await TryCleanUpAsync(async () =>
        {
            await Task.Delay(HostLimits.CleanupDelay, _time, stop);
            await TruncateOverdueLogsAsync(drains: false, stop);
            await (_dataNode?.CollectGarbageAsync(isFullScan: hasOldFiles, stop) ?? Task.CompletedTask);
            hasOldFiles = false;
        });
        await Task.WhenAny(Task.Delay(Timeout.InfiniteTimeSpan, _time, stop));
        if (!isAlone || Failed.IsCompleted || _time.GetElapsedTime(startedAt) > HostLimits.ShortRun)
        {
            return;
        }

        using var limit = new CancellationTokenSource(HostLimits.CleanupTime, _time);
        await TryCleanUpAsync(async () =>
        {
            var wasOverdue = await TruncateOverdueLogsAsync(drains: true, limit.Token);
            await _dataNode!.CollectGarbageAsync(isFullScan: hasOldFiles && wasOverdue, limit.Token);
            while (_dataNode.IsReclaiming)
            {
                await Task.Delay(HostLimits.LoadPoll, _time, limit.Token);
            }
        });
    });

    /// <returns>Whether any log was overdue.</returns>
    private async Task<bool> TruncateOverdueLogsAsync(bool drains, CancellationToken ct)
    {
        var overdue = _streamingNode?.FindOverdueChannels() ?? [];
        await Task.WhenAll(overdue.Select(async channel =>
        {
            if (drains && _streamingNode!.RecentOf(channel, 1) is [var last])
            {
                await _dataNode!.DrainAsync(channel, last.Message.TimeTick, ct);
            }

            await _streamingNode!.TruncateAsync(channel, ct);
            await ((WoodpeckerEngine)_woodpecker).CollectAsync(channel.Name, ct);
        }));
        return overdue.Count > 0;
    }

    private async Task TryCleanUpAsync(Func<Task> step)
    {
        try
        {
            await step();
        }
        catch (Exception e) when (e is MiniMilvusException or OperationCanceledException)
        {
            Log.CleanupPostponed(_logs.CreateLogger("MiniMilvus.Host"), e.Message);
        }
    }
}
