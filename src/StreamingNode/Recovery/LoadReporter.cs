using Microsoft.Extensions.Logging;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Streaming;
using MiniMilvus.StreamingNode.Append;

namespace MiniMilvus.StreamingNode.Recovery;

/// <summary>
/// Reports the write rate of each of this node's channels to the coordinator, in bytes per second, and takes over any channel that the
/// coordinator suggests in reply. Idle nodes report too, so that they can be offered channels from busy nodes.
/// </summary>
internal sealed class LoadReporter(
    AppendService service, IChannelAssigner assigner, ChannelRebalancer rebalancer, TimeProvider time, ILogger logger)
{
    /// <summary>Returns when cancelled.</summary>
    public async Task RunAsync(long node, CancellationToken ct)
    {
        var (previous, previousAt) = (new Dictionary<ChannelAssignment, long>(), time.GetTimestamp());
        while (true)
        {
            try
            {
                await Task.Delay(ChannelShares.LoadReportInterval, time, ct);
                var appended = service.Owners.ToDictionary(o => o.Assignment, o => o.Backlog.AddedBytes);
                var seconds = time.GetElapsedTime(previousAt).TotalSeconds;
                // A channel's first sample is only a baseline, because it includes the replayed log.
                var rates = appended.Where(a => previous.ContainsKey(a.Key))
                    .ToDictionary(a => a.Key.Channel, a => (long)((a.Value - previous[a.Key]) / seconds));
                (previous, previousAt) = (appended, time.GetTimestamp());
                // After a recent write failure, skip the report so that no channel is suggested.
                if (!rebalancer.IsSuspended && await assigner.ReportLoadAsync(node, rates, ct) is { } suggested)
                {
                    await rebalancer.TakeOverAsync(suggested, node, ct);
                }
            }
            catch (OperationCanceledException) when (ct.IsCancellationRequested)
            {
                return;
            }
            catch (MiniMilvusException e)
            {
                Log.LoadNotReported(logger, e.Message);
            }
        }
    }
}
