using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Streaming;

namespace MiniMilvus.StreamingNode.Reading;

/// <summary>
/// Cancels a tail subscription when the local catalog view shows that the channel has a new owner. Normally the old owner closes the
/// subscription. If its process is paused, however, the reader would receive no more ticks, and searches with Strong consistency would
/// fail.
/// </summary>
internal sealed class OwnerWatch : IAsyncDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private readonly CancellationTokenSource _stop;
    private readonly Task _running;

    public OwnerWatch(
        IAssignmentResolver resolver, ChannelAssignment assignment, IStreamingHandler handler, TimeProvider time, CancellationToken ct)
    {
        Handler = handler;
        _stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        _running = RunAsync(resolver, assignment, time, _stop.Token);
    }

    public IStreamingHandler Handler { get; }

    /// <summary>Canceled when the owner changes or the read ends.</summary>
    public CancellationToken Token => _stop.Token;

    public async ValueTask DisposeAsync()
    {
        _stop.Cancel();
        await _running;
        _stop.Dispose();
    }

    private async Task RunAsync(IAssignmentResolver resolver, ChannelAssignment assignment, TimeProvider time, CancellationToken ct)
    {
        try
        {
            do
            {
                await Task.Delay(Interval, time, ct);
                await resolver.WaitForChangeAsync(assignment, ct);
            }
            while ((await resolver.ResolveAsync(assignment.Channel, ct)).Assignment.Term <= assignment.Term);

            _stop.Cancel();
        }
        catch (Exception e) when (e is OperationCanceledException or MiniMilvusException)
        {
            // Either the subscription has ended, or the channel is unassigned, in which case the old owner closes the subscription.
        }
    }
}
