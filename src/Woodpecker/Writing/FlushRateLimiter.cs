namespace MiniMilvus.Woodpecker.Writing;

/// <summary>
/// Limits the flushes to a store whose requests cost money: a group that is not full starts at most once per interval, counted from the
/// last start. So the first append after an idle time is flushed immediately, and a stream of small ones costs a bounded number of puts. A
/// group that must be flushed now (it is full, or others wait for it) is not delayed. Guarded by the queue's lock.
/// </summary>
/// <param name="interval">Zero: no limit.</param>
/// <param name="due">Called by a timer when a delayed group may start. Spurious calls are possible.</param>
internal sealed class FlushRateLimiter(TimeSpan interval, TimeProvider time, Action due) : IDisposable
{
    private ITimer? _timer;
    private long? _lastStart;
    private bool _isDisposed;

    public bool IsOn => interval > TimeSpan.Zero;

    /// <summary>Records a start and returns true, or returns false and schedules a call to <c>due</c>.</summary>
    public bool TryStart(bool mustFlushNow)
    {
        if (!IsOn)
        {
            return true;
        }

        if (!mustFlushNow && _lastStart is { } last && interval - time.GetElapsedTime(last) is var rest && rest > TimeSpan.Zero)
        {
            Arm(rest);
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

    private void Arm(TimeSpan rest)
    {
        if (_isDisposed)
        {
            return;
        }

        // Round up: timers truncate to milliseconds, and firing early would cause a busy loop.
        var roundedUp = TimeSpan.FromMilliseconds(Math.Ceiling(rest.TotalMilliseconds));
        _timer ??= time.CreateTimer(static d => ((Action)d!)(), due, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _timer.Change(roundedUp, Timeout.InfiniteTimeSpan);
    }
}
