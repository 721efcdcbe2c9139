namespace MiniMilvus.Woodpecker.LogStore;

/// <summary>
/// Coalesces flushes. A flush starts immediately if none is running; all callers that arrive while one is running share the next flush.
/// </summary>
internal sealed class SharedFlush(Func<Task> flush)
{
    private readonly Lock _lock = new();
    private TaskCompletionSource? _nextFlush;
    private bool _isNextRequested;
    private bool _isRunning;

    /// <summary>Requests and awaits a flush that starts after this call.</summary>
    public Task RunAsync()
    {
        TaskCompletionSource? waiters;
        lock (_lock)
        {
            if (_isRunning)
            {
                _isNextRequested = true;
                return (_nextFlush ??= NewCompletion()).Task;
            }

            _isRunning = true;
            waiters = _nextFlush; // The callers of JoinAsync share this flush.
            _nextFlush = null;
        }

        return RunFirstAsync(waiters);
    }

    /// <summary>Awaits the next flush that starts after this call, without requesting one.</summary>
    public Task JoinAsync()
    {
        lock (_lock)
        {
            return (_nextFlush ??= NewCompletion()).Task;
        }
    }

    private async Task RunFirstAsync(TaskCompletionSource? waiters)
    {
        try
        {
            await flush();
            waiters?.SetResult();
        }
        catch (Exception e)
        {
            Fail(waiters, e);
            throw;
        }
        finally
        {
            _ = RunRequestedFlushesAsync();
        }
    }

    private async Task RunRequestedFlushesAsync()
    {
        while (TakeNext() is { } next)
        {
            try
            {
                await flush();
                next.SetResult();
            }
            catch (Exception e)
            {
                Fail(next, e);
            }
        }
    }

    private TaskCompletionSource? TakeNext()
    {
        lock (_lock)
        {
            if (!_isNextRequested)
            {
                _isRunning = false;
                return null;
            }

            _isNextRequested = false;
            var next = _nextFlush;
            _nextFlush = null;
            return next;
        }
    }

    private static void Fail(TaskCompletionSource? waiters, Exception error)
    {
        waiters?.SetException(error);
        _ = waiters?.Task.Exception; // Mark the exception as observed, because all waiters may have been canceled.
    }

    private static TaskCompletionSource NewCompletion() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
