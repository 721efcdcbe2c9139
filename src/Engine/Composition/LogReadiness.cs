using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Engine.Composition;

/// <summary>
/// Keeps a starting proxy from reporting ready until every log can be written. It requests a timetick from each owner, which answers only
/// after it has written the first entry of its term.
/// </summary>
/// <remarks>
/// The proxy serves requests in the meantime. The wait is bounded, because one failing log must not make the others unreachable, and
/// because a deployment may start its streaming nodes only after this process is ready.
/// </remarks>
internal sealed class LogReadiness(CatalogView catalog, IStreamingClient streaming, TimeProvider time, ILogger logger)
{
    private static readonly TimeSpan s_retryPause = TimeSpan.FromMilliseconds(100);

    public bool IsWaiting { get; private set; } = true;

    public async Task RunAsync(CancellationToken ct)
    {
        using var limit = new CancellationTokenSource(HostLimits.LoadTime, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, limit.Token);
        try
        {
            // A new cluster may assign its channels in several commits.
            for (var answered = 0; answered == 0 || answered < catalog.Current.Assignments.Count;)
            {
                var view = catalog.Current;
                await (view.Assignments.IsEmpty
                    ? catalog.ChangedAsync(view.Revision, either.Token).AsTask()
                    : Task.WhenAll(view.Assignments.Values.Select(a => WaitForOwnerAsync(a.Channel, either.Token))));
                answered = view.Assignments.Count;
            }
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            Log.SlowRecovery(logger, HostLimits.LoadTime);
        }

        IsWaiting = false;
    }

    private async Task WaitForOwnerAsync(PChannel channel, CancellationToken ct)
    {
        while (true)
        {
            try
            {
                await streaming.SignalAsync(channel, Timestamp.Zero, ct);
                return;
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
            {
                return; // Waiting would not repair it. The owner reports the damage.
            }
            catch (MiniMilvusException)
            {
                await Task.Delay(s_retryPause, time, ct);
            }
        }
    }
}
