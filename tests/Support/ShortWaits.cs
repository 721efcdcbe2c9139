namespace MiniMilvus.Tests;

/// <summary>
/// A clock on which nothing takes time but the short waits that the code under test asks for, and those pass at once. So a pause between
/// two attempts counts, a limit on a call never strikes, and no verdict depends on how fast the machine is.
/// </summary>
public sealed class ShortWaits(TimeSpan longest) : TimeProvider
{
    private long _passed;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => Interlocked.Read(ref _passed);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new Timer(this, callback, state);
        timer.Change(dueTime, period);
        return timer;
    }

    private sealed class Timer(ShortWaits time, TimerCallback callback, object? state) : ITimer
    {
        private int _set;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            var set = Interlocked.Increment(ref _set);
            if (dueTime >= TimeSpan.Zero && dueTime <= time.Longest)
            {
                ThreadPool.UnsafeQueueUserWorkItem(_ => Fire(set, dueTime), null);
            }

            return true;
        }

        public void Dispose() => Interlocked.Increment(ref _set);

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }

        private void Fire(int set, TimeSpan waited)
        {
            if (Volatile.Read(ref _set) == set)
            {
                Interlocked.Add(ref time._passed, waited.Ticks);
                callback(state);
            }
        }
    }

    private TimeSpan Longest => longest;
}
