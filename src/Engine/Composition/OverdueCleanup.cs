using MiniMilvus.Core.Errors;
using MiniMilvus.DataNode;
using MiniMilvus.StreamingNode;
using MiniMilvus.Woodpecker;

namespace MiniMilvus.Engine.Composition;

/// <summary>
/// A process that runs for seconds never reaches its periodic cleanup, and its exit would interrupt the same flush or compaction every
/// time. Overdue work is therefore done shortly after the start, and again when a standalone process stops after a short run.
/// </summary>
internal sealed class OverdueCleanup(Node node, StreamingNodeRole? streamingNode, DataNodeRole? dataNode)
{
    /// <summary>Must be started last, so that it is stopped while the roles still run.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        var (time, startedAt) = (node.Time, node.Time.GetTimestamp());
        var hasOldFiles = node.Catalog.Current.AllSegments.Any();
        await TryAsync(async () =>
        {
            await Task.Delay(HostLimits.CleanupDelay, time, stop);
            await TruncateOverdueLogsAsync(draining: null, stop);
            await (dataNode?.CollectGarbageAsync(isFullScan: hasOldFiles, stop) ?? Task.CompletedTask);
            hasOldFiles = false;
        });
        await Task.WhenAny(Task.Delay(Timeout.InfiniteTimeSpan, time, stop));
        if (dataNode is null || !node.Process.Plan.IsStandalone || node.Process.Runner.Failed.IsCompleted
            || time.GetElapsedTime(startedAt) > HostLimits.ShortRun)
        {
            return;
        }

        using var limit = new CancellationTokenSource(HostLimits.CleanupTime, time);
        await TryAsync(async () =>
        {
            var wasOverdue = await TruncateOverdueLogsAsync(draining: dataNode, limit.Token);
            await dataNode.CollectGarbageAsync(isFullScan: hasOldFiles && wasOverdue, limit.Token);
            while (dataNode.IsReclaiming)
            {
                await Task.Delay(HostLimits.LoadPoll, time, limit.Token);
            }
        });
    }

    /// <returns>Whether any log was overdue.</returns>
    private async Task<bool> TruncateOverdueLogsAsync(DataNodeRole? draining, CancellationToken ct)
    {
        if (streamingNode is null)
        {
            return false;
        }

        var overdue = streamingNode.FindOverdueChannels();
        await Task.WhenAll(overdue.Select(async channel =>
        {
            if (draining is not null && streamingNode.RecentOf(channel, 1) is [var last])
            {
                await draining.DrainAsync(channel, last.Message.TimeTick, ct);
            }

            await streamingNode.TruncateAsync(channel, ct);
            await ((WoodpeckerEngine)node.Data.Log).CollectAsync(channel.Name, ct);
        }));
        return overdue.Count > 0;
    }

    private async Task TryAsync(Func<Task> step)
    {
        try
        {
            await step();
        }
        catch (Exception e) when (e is MiniMilvusException or OperationCanceledException)
        {
            Log.CleanupPostponed(node.Process.Logger, e.Message);
        }
    }
}
