namespace MiniMilvus.Tests;

/// <summary>A clock that only moves when told to; timers fire inside <see cref="Advance"/>, in the order of their deadlines.</summary>
public sealed class ManualTime : TimeProvider
{
    private static readonly TimeSpan s_patience = TimeSpan.FromSeconds(30);
    private readonly Lock _lock = new();
    private readonly List<ManualTimer> _timers = [];
    private readonly List<(Predicate<ManualTimer> IsAwaited, TaskCompletionSource Armed)> _waiting = [];
    private TimeSpan _now = TimeSpan.FromDays(20_000);

    /// <summary>How far the wall clock has been set, ahead or back; no timer notices.</summary>
    public TimeSpan WallStep { get; set; }

    /// <summary>If set, <see cref="Advance"/> moves the whole way before any timer fires, as if the process had been paused.</summary>
    public bool Jumps { get; init; }

    /// <summary>If set, timers run in real time, so that retries need no help from the test.</summary>
    public bool HasRealTimers { get; init; }

    /// <summary>Called with the delay of each real timer. If it returns true, the timer fires immediately.</summary>
    public Func<TimeSpan, bool> Skips { get; set; } = _ => false;

    /// <summary>How many timers are set and would fire.</summary>
    public int Armed
    {
        get
        {
            lock (_lock)
            {
                return _timers.Count(t => t.Due is not null);
            }
        }
    }

    /// <summary>Waits for a pending timer that was set with exactly this delay. Fails after half a minute of real time.</summary>
    public Task ArmedAsync(TimeSpan delay) =>
        WaitForTimerAsync(t => t.Due is not null && t.Delay == delay, $"with a delay of {delay}", s_patience);

    /// <summary>Waits for any timer that is due within the given time. By default, fails after half a minute of real time.</summary>
    public Task DueWithinAsync(TimeSpan within, TimeSpan? patience = null) =>
        WaitForTimerAsync(t => t.Due - _now <= within, $"that is due within {within}", patience ?? s_patience);

    private async Task WaitForTimerAsync(Predicate<ManualTimer> isAwaited, string description, TimeSpan patience)
    {
        var armed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_lock)
        {
            if (_timers.Exists(isAwaited))
            {
                return;
            }

            _waiting.Add((isAwaited, armed));
        }

        try
        {
            await armed.Task.WaitAsync(patience);
        }
        catch (TimeoutException)
        {
            throw new TimeoutException($"expected a timer {description}, found none in {patience}; set are: {Set()}");
        }
    }

    private string Set()
    {
        lock (_lock)
        {
            return string.Join(", ", _timers.Where(t => t.Due is not null).Select(t => t.Due - _now).Order()) is { Length: > 0 } set
                ? set
                : "none";
        }
    }

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp()
    {
        lock (_lock)
        {
            return _now.Ticks;
        }
    }

    public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch + TimeSpan.FromTicks(GetTimestamp()) + WallStep;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        if (HasRealTimers)
        {
            return base.CreateTimer(callback, state, dueTime > TimeSpan.Zero && Skips(dueTime) ? TimeSpan.Zero : dueTime, period);
        }

        var timer = new ManualTimer(this, callback, state);
        lock (_lock)
        {
            _timers.Add(timer);
        }

        timer.Change(dueTime, period);
        return timer;
    }

    public void Advance(TimeSpan by)
    {
        var end = TimeSpan.FromTicks(GetTimestamp()) + by;
        while (true)
        {
            ManualTimer? next;
            lock (_lock)
            {
                next = _timers.Where(t => t.Due <= end).MinBy(t => t.Due);
                if (next is null)
                {
                    _now = end;
                    return;
                }

                _now = Jumps ? end : next.Due > _now ? next.Due!.Value : _now;
                next.Due = next.Period > TimeSpan.Zero ? _now + next.Period : null;
            }

            next.Fire();
        }
    }

    private sealed class ManualTimer(ManualTime time, TimerCallback callback, object? state) : ITimer
    {
        public TimeSpan? Due { get; set; }
        public TimeSpan Delay { get; private set; }
        public TimeSpan Period { get; private set; }

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            lock (time._lock)
            {
                Due = dueTime < TimeSpan.Zero ? null : time._now + dueTime;
                (Delay, Period) = (dueTime, period);
                foreach (var waiting in time._waiting.Where(w => w.IsAwaited(this)).ToList())
                {
                    time._waiting.Remove(waiting);
                    waiting.Armed.SetResult();
                }
            }

            return true;
        }

        public void Fire() => callback(state);

        public void Dispose()
        {
            lock (time._lock)
            {
                time._timers.Remove(this);
            }
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }
    }
}
