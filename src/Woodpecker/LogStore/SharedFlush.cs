namespace MiniMilvus.Woodpecker.LogStore;

/// <summary>Coalesces flushes. A flush starts immediately if none is running; callers that arrive during one share the next.</summary>
internal sealed class SharedFlush(Func<Task> flush)
{
    private readonly Lock _lock = new();
    private TaskCompletionSource? _next;
    private bool _isRequested;
    private bool _isRunning;

    /// <summary>Requests and awaits a flush that starts after this call.</summary>
    public Task RunAsync()
    {
        TaskCompletionSource? joined;
        lock (_lock)
        {
            if (_isRunning)
            {
                _isRequested = true;
                return (_next ??= New()).Task;
            }

            (_isRunning, joined, _next) = (true, _next, null);
        }

        return RunFirstAsync(joined);
    }

    /// <summary>Awaits the next flush that starts after this call, without requesting one.</summary>
    public Task JoinAsync()
    {
        lock (_lock)
        {
            return (_next ??= New()).Task;
        }
    }

    private async Task RunFirstAsync(TaskCompletionSource? joined)
    {
        try
        {
            await flush();
            joined?.SetResult();
        }
        catch (Exception e)
        {
            Fail(joined, e);
            throw;
        }
        finally
        {
            _ = RunNextAsync();
        }
    }

    private async Task RunNextAsync()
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
            if (!_isRequested)
            {
                _isRunning = false;
                return null;
            }

            (_isRequested, var next, _next) = (false, _next, null);
            return next;
        }
    }

    private static void Fail(TaskCompletionSource? waiting, Exception why)
    {
        waiting?.SetException(why);
        _ = waiting?.Task.Exception; // The waiters may have been canceled.
    }

    private static TaskCompletionSource New() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
