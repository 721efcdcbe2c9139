namespace MiniMilvus.Core.Memory;

/// <summary>
/// A limit on the bytes reserved for one purpose, such as growing segments. It works as a weighted semaphore. A request for more than the
/// whole quota is granted when nothing else is reserved. Create it with <see cref="MemoryBudget.NewQuota"/> to count it in the total.
/// A quota outside the total may count other units, such as concurrent requests. Its waits stay on the simulated scheduler.
/// </summary>
public sealed class MemoryQuota(long bytesMax)
{
    private readonly LinkedList<(long Bytes, TaskCompletionSource<Reservation> Granted)> _waiters = [];
    private readonly Lock _lock = new();
    private long _used;
    private long _peak;
    private int _reservations;

    /// <summary>Raised when <see cref="IsFull"/> changes. Handlers must not block.</summary>
    public event Action? FullChanged;

    public long BytesMax => bytesMax;

    public long Used => Volatile.Read(ref _used);

    /// <summary>The highest value of <see cref="Used"/> so far.</summary>
    public long Peak => Volatile.Read(ref _peak);

    public bool IsFull => Used >= bytesMax;

    /// <summary>Whether a call of <see cref="ReserveAsync"/> is waiting.</summary>
    public bool IsWaitedFor => _waiters.Count > 0;

    internal long EqualShare => bytesMax / Math.Max(1, Volatile.Read(ref _reservations));

    internal void SetLimit(long bytes)
    {
        Volatile.Write(ref bytesMax, bytes);
        GrantWaiters();
    }

    /// <summary>Reserves the bytes even beyond the limit, for memory that is already allocated or cannot wait.</summary>
    public Reservation Charge(long bytes = 0)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(bytes);
        Add(bytes);
        return new Reservation(this, bytes);
    }

    /// <summary>Reserves the bytes if they fit now, even if larger requests are waiting. Returns null otherwise.</summary>
    public Reservation? TryReserve(long bytes) => TryAdd(bytes) ? new Reservation(this, bytes) : null;

    /// <summary>Waits until the bytes fit. Requests are granted in the order of their arrival.</summary>
    public async ValueTask<Reservation> ReserveAsync(long bytes, CancellationToken ct)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(bytes);
        ct.ThrowIfCancellationRequested();
        LinkedListNode<(long Bytes, TaskCompletionSource<Reservation> Granted)> waiter;
        lock (_lock)
        {
            if (_waiters.Count == 0 && TryReserve(bytes) is { } reservation)
            {
                return reservation;
            }

            waiter = _waiters.AddLast((bytes, new TaskCompletionSource<Reservation>(TaskCreationOptions.RunContinuationsAsynchronously)));
        }

        using var cancellation = ct.Register(() =>
        {
            lock (_lock)
            {
                if (waiter.Value.Granted.TrySetCanceled(ct))
                {
                    _waiters.Remove(waiter);
                    GrantWaiters(); // The next request may be smaller.
                }
            }
        });
        return await waiter.Value.Granted.Task;
    }

    internal void CountReservations(int change) => Interlocked.Add(ref _reservations, change);

    internal void Add(long bytes)
    {
        if (bytes != 0)
        {
            OnChanged(Interlocked.Add(ref _used, bytes), bytes);
        }
    }

    internal bool TryAdd(long bytes)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(bytes);
        while (Used is var used && (used <= 0 || bytes <= bytesMax - used))
        {
            if (Interlocked.CompareExchange(ref _used, used + bytes, used) == used)
            {
                OnChanged(used + bytes, bytes);
                return true;
            }
        }

        return false;
    }

    private void OnChanged(long used, long change)
    {
        while (Peak is var peak && used > peak)
        {
            Interlocked.CompareExchange(ref _peak, used, peak);
        }

        if ((used >= bytesMax) != (used - change >= bytesMax))
        {
            FullChanged?.Invoke();
        }

        if (change < 0)
        {
            GrantWaiters();
        }
    }

    private void GrantWaiters()
    {
        lock (_lock)
        {
            while (_waiters.First is { Value: var (bytes, granted) } && TryReserve(bytes) is { } reservation)
            {
                _waiters.RemoveFirst();
                granted.SetResult(reservation);
            }
        }
    }
}
