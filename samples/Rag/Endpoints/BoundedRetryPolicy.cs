using System.ClientModel.Primitives;

namespace MiniMilvus.Rag.Endpoints;

/// <summary>
/// The client library's retry policy, which backs off exponentially and honors Retry-After, with a limit on each wait. Neither a timeout
/// nor an input that is too long is retried.
/// </summary>
internal sealed class BoundedRetryPolicy(Uri address, Action<string> warn, TimeProvider clock) : ClientRetryPolicy(RetriesMax)
{
    public const int RetriesMax = 4;

    /// <summary>An endpoint that asks for more has usually run out of its daily quota, so its error is reported at once.</summary>
    private static readonly TimeSpan WaitMax = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan SilentWaitMax = TimeSpan.FromSeconds(10);

    protected override bool ShouldRetry(PipelineMessage message, Exception? exception) =>
        exception is not OperationCanceledException && base.ShouldRetry(message, exception) && GetNextDelay(message, 1) <= WaitMax
        && !ModelEndpoints.SaysTooLong(message.Response);

    protected override Task WaitAsync(TimeSpan time, CancellationToken cancellationToken)
    {
        if (time > SilentWaitMax)
        {
            warn($"{address.Host} is busy; retrying in {time.TotalSeconds:F0} s.");
        }
        return Task.Delay(time, clock, cancellationToken);
    }
}
