namespace MiniMilvus.Woodpecker.Writing;

/// <summary>
/// Limits the flush rate on storage that bills each request. A flush starts no sooner than one interval after the previous one started,
/// unless it is urgent, for example because the queue is full. The first append after an idle period is therefore flushed immediately,
/// while a stream of small appends is batched. The caller must hold the entry queue's lock.
/// </summary>
/// <param name="interval">The minimum time between the starts of two flushes; zero disables the limit.</param>
/// <param name="onDue">Called by a timer when a delayed flush may start. Spurious calls are possible.</param>
internal sealed class FlushRateLimiter(TimeSpan interval, TimeProvider time, Action onDue) : IDisposable
{
    private ITimer? _timer;
    private long? _lastStart;
    private bool _isDisposed;

    public bool IsEnabled => interval > TimeSpan.Zero;

    /// <summary>Returns true if a flush may start now, and records its start time. Otherwise schedules a call to <c>onDue</c>.</summary>
    public bool TryStart(bool mustFlushNow)
    {
        if (!IsEnabled)
        {
            return true;
        }

        if (!mustFlushNow && _lastStart is { } last && interval - time.GetElapsedTime(last) is var remaining
            && remaining > TimeSpan.Zero)
        {
            ScheduleTimer(remaining);
            return false;
        }

        _lastStart = time.GetTimestamp();
        return true;
    }

    public void Dispose()
    {
        _isDisposed = true;
        _timer?.Dispose();
    }

    private void ScheduleTimer(TimeSpan remaining)
    {
        if (_isDisposed)
        {
            return;
        }

        // Round up: timers truncate to milliseconds, and firing early would cause a busy loop.
        var roundedUp = TimeSpan.FromMilliseconds(Math.Ceiling(remaining.TotalMilliseconds));
        _timer ??= time.CreateTimer(static d => ((Action)d!)(), onDue, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _timer.Change(roundedUp, Timeout.InfiniteTimeSpan);
    }
}
