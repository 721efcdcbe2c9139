using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.DataNode.Channels;

/// <summary>
/// Runs the pchannels assigned to this data node, acquiring and releasing them as nodes join and leave
/// (<see cref="CatalogSnapshot.DataNodeOf"/>). Each channel starts and stops independently of the others.
/// </summary>
internal sealed class ChannelSupervisor(long node, LeaseSet leases, ICoordinator coordinator, NodeContext context)
{
    private readonly Dictionary<PChannel, RunningChannel> _running = [];

    private sealed record RunningChannel(CancellationTokenSource Stop, Task Completion);

    /// <summary>Runs until cancelled. Throws the first failure of any channel.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        try
        {
            var view = await context.Retry.RunAsync("reading the catalog", context.Catalog.RefreshAsync, ct);
            while (true)
            {
                await ApplyAssignmentsAsync(view, ct);
                var changed = context.Catalog.ChangedAsync(view.Revision, ct).AsTask();
                // The second await rethrows the exception of a channel that has failed.
                await await Task.WhenAny([changed, .. _running.Values.Select(k => k.Completion)]);
                view = await changed;
            }
        }
        finally
        {
            foreach (var running in _running.Values)
            {
                await StopChannelAsync(running);
            }
        }
    }

    private async Task ApplyAssignmentsAsync(CatalogSnapshot view, CancellationToken ct)
    {
        foreach (var channel in context.Options.PChannels.IsEmpty ? view.Assignments.Keys : context.Options.PChannels)
        {
            // A newly started coordinator may list no sessions. In that case there is no owner and nothing is handed over.
            var owner = view.DataNodeOf(channel)?.NodeId;
            if (owner == node && !_running.ContainsKey(channel))
            {
                var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
                _running.Add(channel, new RunningChannel(stop, RunChannelAsync(channel, stop.Token)));
            }
            else if (owner is { } other && other != node && _running.Remove(channel, out var running))
            {
                Log.ChannelHandedOver(context.Log, channel, other);
                await StopChannelAsync(running);
            }
        }

        // An idle channel makes no commits that could be rejected, so detect a lost lease from the catalog.
        foreach (var lease in leases.Where(l => view.DataTerms.TryGetValue(l.Channel, out var term) && term > l.Term))
        {
            lease.MarkLost();
        }
    }

    /// <summary>Runs the channel, and reacquires it if a node with a stale catalog view takes it.</summary>
    private async Task RunChannelAsync(PChannel channel, CancellationToken ct)
    {
        var backoff = new Backoff(context.Time, context.Options.RetryDelayMin, context.Options.RetryDelayMax);
        while (true)
        {
            try
            {
                var term = await context.Retry.RunAsync(
                    $"acquiring {channel}", token => coordinator.AcquireDataChannelAsync(node, channel, token), ct);
                var lease = new ChannelLease(channel, term, coordinator, context.Retry);
                leases.Add(lease);
                try
                {
                    await ChannelWorker.RunAsync(context, lease, ct);
                }
                finally
                {
                    lease.MarkLost(); // Stops the index builds and compactions that use this lease.
                }
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Fenced)
            {
                // The coordinator rejects the acquisition while this node's session is being resumed.
                Log.WillRetry(context.Log, $"acquiring {channel}", backoff.Next, e.Message);
            }

            await backoff.WaitAsync(ct);
        }
    }

    /// <summary>
    /// Cancels the channel's worker and waits for it to exit, ignoring any exception. This is safe for both callers: either the channel is
    /// moving to another data node, which will hit any persistent error itself, or this data node is already shutting down.
    /// </summary>
    private static async Task StopChannelAsync(RunningChannel running)
    {
        running.Stop.Cancel();
        await running.Completion.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        running.Stop.Dispose();
    }
}
