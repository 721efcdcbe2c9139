using MiniMilvus.Core;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Woodpecker.Writing;

/// <summary>
/// Fails a writer whose storage hangs (W13), so that callers get an error and another node can take over. The hung write is abandoned, but
/// may still take effect later (W14).
/// </summary>
internal sealed class StorageWatchdog(string log, Term term, TimeSpan timeout, TimeProvider time)
{
    private readonly Lock _lock = new();
    private bool _isInSynchronousPart;

    /// <summary>While this holds, the storage is answering, so the timeout starts again.</summary>
    public Func<bool> IsWaitingForSpace { get; init; } = () => false;

    /// <summary>Whether an operation has timed out.</summary>
    public bool HasExpired { get; private set; }

    /// <summary>
    /// Called from a timer if an operation blocks its calling thread beyond the timeout, as a synchronous write to a hung disk does. The
    /// blocked thread cannot report the timeout itself; it sees <see cref="HasExpired"/> when it resumes.
    /// </summary>
    public Action<MiniMilvusException>? OnThreadBlocked { get; set; }

    /// <summary>
    /// Runs an operation and applies the timeout twice: to its synchronous part, and to the task that it returns.
    /// <paramref name="expectation"/> and <paramref name="at"/> describe the operation in the error message.
    /// </summary>
    public async Task WatchAsync(Func<Task> startOperation, string expectation, LogPosition at)
    {
        lock (_lock)
        {
            _isInSynchronousPart = true;
        }

        Task operation;
        await using (time.CreateTimer(_ => ReportIfBlocked(expectation, at), null, timeout, Timeout.InfiniteTimeSpan))
        {
            operation = startOperation();
            lock (_lock)
            {
                _isInSynchronousPart = false;
            }
        }

        if (HasExpired)
        {
            ObserveException(operation);
        }

        ThrowIfExpired(expectation, at);
        await WatchAsync(operation, expectation, at);
    }

    public async Task WatchAsync(Task operation, string expectation, LogPosition at)
    {
        while (true)
        {
            try
            {
                await operation.WaitAsync(timeout, time);
                return;
            }
            catch (TimeoutException e) when (!operation.IsCompleted)
            {
                if (!IsWaitingForSpace())
                {
                    HasExpired = true;
                    ObserveException(operation);
                    throw TimedOut(expectation, at, e);
                }
            }
        }
    }

    /// <summary>Disposes a resource. After a timeout it does not wait, because the I/O may still hang.</summary>
    public async ValueTask CloseAsync(IAsyncDisposable resource, LogPosition at)
    {
        if (HasExpired)
        {
            ObserveException(resource.DisposeAsync().AsTask());
        }
        else
        {
            await WatchAsync(() => resource.DisposeAsync().AsTask(), "a segment to be closed after", at);
        }
    }

    /// <summary>
    /// Throws if an operation has timed out. This stops a commit loop that resumes after its appends were reported as failed.
    /// </summary>
    public void ThrowIfExpired(string expectation, LogPosition at)
    {
        if (HasExpired)
        {
            throw TimedOut(expectation, at, null);
        }
    }

    private void ReportIfBlocked(string expectation, LogPosition at)
    {
        lock (_lock)
        {
            if (_isInSynchronousPart)
            {
                HasExpired = true;
                OnThreadBlocked?.Invoke(TimedOut(expectation, at, null));
            }
        }
    }

    private MiniMilvusException TimedOut(string expectation, LogPosition at, Exception? inner) => MiniMilvusException.Unavailable(
        $"log '{log}', writer of term {term}: expected {expectation} {at} within {timeout}, but its disk or store does not answer; "
        + "unacknowledged entries may or may not be durable", inner);

    /// <summary>Observes the exception of a task that will not be awaited.</summary>
    public static void ObserveException(Task task) => _ = task.ContinueWith(
        static t => t.Exception, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
}
