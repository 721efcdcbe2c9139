using MiniMilvus.Core.Concurrency;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker.Writing;

// A token bucket: each flush takes one token from the budget, and each interval adds one. With an interval of 200 ms, PUTs of 10 ms and a
// budget of 3, a caller that awaits each append sees:
//
//   flush starts at (ms)   0   10      20      30      230   430
//                              early   early   early
//
// A flush is early if it starts within one interval of the previous one. It needs a token, and no other flush may be in flight, so
// concurrent callers share flushes and spend the budget no faster than a single caller.

/// <summary>Limits the flush rate of one log on storage that bills each request. The caller must hold the entry queue's lock.</summary>
/// <param name="interval">The time in which the budget gains one flush; zero disables the limit.</param>
/// <param name="onSpent">Called when the budget runs out, and not again until half of it has been refilled.</param>
internal sealed class FlushRateLimiter(TimeSpan interval, WoodpeckerOptions options, TimeProvider time, Action onSpent) : IDisposable
{
    /// <summary>
    /// A segment rolls over after this many blocks, and compaction then merges them. Until then, each costs a reader one request, so this
    /// bounds the requests of a catch-up.
    /// </summary>
    public const int BlocksPerSegment = 128;

    private readonly TimeSpan _capacity = interval * Math.Max(0, options.FlushBudget);
    private (TimeSpan Amount, long At) _debt = (TimeSpan.Zero, time.GetTimestamp());
    private ITimer? _timer;
    private long? _lastStart;
    private bool _isSpentReported;
    private bool _isDisposed;

    public bool IsEnabled => interval > TimeSpan.Zero;

    /// <summary>The flushes left in the budget; null if there is no budget.</summary>
    public long? Remaining => HasBudget ? Math.Max(0, (_capacity - Debt).Ticks / interval.Ticks) : null;

    /// <summary>The value for <see cref="LogSegmentRecord.BudgetFullAt"/>.</summary>
    public DateTimeOffset? FullAt => HasBudget && Debt is { Ticks: > 0 } debt ? time.GetUtcNow() + debt : null;

    private bool HasBudget => _capacity > TimeSpan.Zero;

    /// <summary>The time until the budget is full. The flush that starts a burst is not early, hence the extra interval.</summary>
    private TimeSpan Debt
    {
        get => new(Math.Max(0, (_debt.Amount - time.GetElapsedTime(_debt.At)).Ticks));
        set => _debt = (new(Math.Clamp(value.Ticks, 0, (_capacity + interval).Ticks)), time.GetTimestamp());
    }

    /// <summary>
    /// Continues with the previous writer's budget, so that restarts do not raise the bill. The number of flushes in its last segment is
    /// not recorded, so an upper bound is charged.
    /// </summary>
    public void Resume(LogSegmentRecord? last)
    {
        if (HasBudget && last is not null)
        {
            Debt = (last.BudgetFullAt - time.GetUtcNow()) ?? TimeSpan.Zero;
            Debt += interval * Math.Min(last.End.Entry, BlocksPerSegment);
        }
    }

    /// <summary>Returns true and charges the budget if a flush may start now. Otherwise schedules a pulse of the signal.</summary>
    public bool TryStart(bool mustFlushNow, bool isIdle, AsyncSignal due)
    {
        if (!IsEnabled)
        {
            return true;
        }

        var debt = Debt;
        _isSpentReported &= debt > _capacity / 2;
        if (!mustFlushNow && _lastStart is { } last && interval - time.GetElapsedTime(last) is { Ticks: > 0 } wait)
        {
            var isSpent = debt > _capacity;
            if (isSpent && HasBudget && !_isSpentReported)
            {
                _isSpentReported = true;
                onSpent();
            }

            if (isSpent || !isIdle)
            {
                ScheduleTimer(wait, due);
                return false;
            }
        }

        _lastStart = time.GetTimestamp();
        Debt = debt + interval;
        return true;
    }

    public void Dispose()
    {
        _isDisposed = true;
        _timer?.Dispose();
    }

    private void ScheduleTimer(TimeSpan wait, AsyncSignal due)
    {
        if (_isDisposed)
        {
            return;
        }

        // Round up: timers truncate to milliseconds, and firing early would cause a busy loop.
        var roundedUp = TimeSpan.FromMilliseconds(Math.Ceiling(wait.TotalMilliseconds));
        _timer ??= time.CreateTimer(static d => ((AsyncSignal)d!).Pulse(), due, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _timer.Change(roundedUp, Timeout.InfiniteTimeSpan);
    }
}
