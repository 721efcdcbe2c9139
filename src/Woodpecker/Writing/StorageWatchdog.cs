using MiniMilvus.Core;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Woodpecker.Writing;

/// <summary>
/// Fails a writer whose storage hangs (W13), so that callers get an error and another node can take over. The hung write is abandoned, but
/// may still take effect later (W14).
/// </summary>
internal sealed class StorageWatchdog(string log, Term term, TimeSpan limit, TimeProvider time)
{
    private readonly Lock _gate = new();
    private bool _isBeginning;

    /// <summary>Whether an operation has timed out.</summary>
    public bool HasExpired { get; private set; }

    /// <summary>
    /// Called from a timer if an operation blocks its calling thread, as a short write to a frozen disk does. That thread cannot report the
    /// timeout; it sees <see cref="HasExpired"/> when it resumes.
    /// </summary>
    public Action<MiniMilvusException>? OnThreadBlocked { get; set; }

    public async Task WatchAsync(Func<Task> begin, string what, LogPosition at)
    {
        lock (_gate)
        {
            _isBeginning = true;
        }

        Task step;
        await using (time.CreateTimer(_ => ReportIfBlocked(what, at), null, limit, Timeout.InfiniteTimeSpan))
        {
            step = begin();
            lock (_gate)
            {
                _isBeginning = false;
            }
        }

        if (HasExpired)
        {
            Leave(step);
        }

        ThrowIfExpired(what, at);
        await WatchAsync(step, what, at);
    }

    public async Task WatchAsync(Task step, string what, LogPosition at)
    {
        try
        {
            await step.WaitAsync(limit, time);
        }
        catch (TimeoutException e) when (!step.IsCompleted)
        {
            HasExpired = true;
            Leave(step);
            throw TimedOut(what, at, e);
        }
    }

    /// <summary>Disposes a resource. After a timeout it does not wait, because the I/O may still hang.</summary>
    public async ValueTask CloseAsync(IAsyncDisposable closing, LogPosition at)
    {
        if (HasExpired)
        {
            Leave(closing.DisposeAsync().AsTask());
        }
        else
        {
            await WatchAsync(() => closing.DisposeAsync().AsTask(), "a segment to be closed after", at);
        }
    }

    /// <summary>Stops a commit loop whose groups were failed while its thread was blocked.</summary>
    public void ThrowIfExpired(string what, LogPosition at)
    {
        if (HasExpired)
        {
            throw TimedOut(what, at, null);
        }
    }

    private void ReportIfBlocked(string what, LogPosition at)
    {
        lock (_gate)
        {
            if (_isBeginning)
            {
                HasExpired = true;
                OnThreadBlocked?.Invoke(TimedOut(what, at, null));
            }
        }
    }

    private MiniMilvusException TimedOut(string what, LogPosition at, Exception? inner) => MiniMilvusException.Unavailable(
        $"log '{log}', writer of term {term}: expected {what} {at} within {limit}, but its disk or store does not answer; "
        + "unacknowledged entries may or may not be durable", inner);

    /// <summary>Observes the exception of a task that will not be awaited.</summary>
    public static void Leave(Task task) => _ = task.ContinueWith(
        static t => t.Exception, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
}
