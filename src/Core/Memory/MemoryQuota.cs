namespace MiniMilvus.Core.Memory;

/// <summary>
/// A limit on the bytes reserved for one purpose, such as growing segments. It works as a weighted semaphore. A request for more than the
/// whole quota is granted when nothing else is reserved. Create it with <see cref="MemoryBudget.NewQuota"/> to count it in the total.
/// </summary>
public sealed class MemoryQuota(long bytesMax)
{
    private readonly LinkedList<(long Bytes, TaskCompletionSource<Reservation> Granted)> _waiters = [];
    private long _used;

    public long BytesMax => bytesMax;

    public long Used => Volatile.Read(ref _used);

    /// <summary>Whether a call of <see cref="ReserveAsync"/> is waiting.</summary>
    public bool IsWaitedFor
    {
        get
        {
            lock (Gate)
            {
                return _waiters.Count > 0;
            }
        }
    }

    internal MemoryBudget? Budget { get; init; }

    /// <summary>Guards the quota and its reservations.</summary>
    internal Lock Gate { get; } = new();

    /// <summary>Reserves the bytes even beyond the limit, for memory that is already allocated or cannot wait.</summary>
    public Reservation Charge(long bytes = 0)
    {
        var reservation = new Reservation(this);
        reservation.Resize(bytes);
        return reservation;
    }

    /// <summary>Reserves the bytes if they fit now, even if larger requests are waiting. Returns null otherwise.</summary>
    public Reservation? TryReserve(long bytes)
    {
        lock (Gate)
        {
            return Fits(bytes) ? Charge(bytes) : null;
        }
    }

    /// <summary>Waits until the bytes fit. Requests are granted in the order of their arrival.</summary>
    public async ValueTask<Reservation> ReserveAsync(long bytes, CancellationToken ct)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(bytes);
        ct.ThrowIfCancellationRequested();
        LinkedListNode<(long Bytes, TaskCompletionSource<Reservation> Granted)> waiter;
        lock (Gate)
        {
            if (_waiters.Count == 0 && Fits(bytes))
            {
                return Charge(bytes);
            }

            waiter = _waiters.AddLast((bytes, new TaskCompletionSource<Reservation>(TaskCreationOptions.RunContinuationsAsynchronously)));
        }

        using var cancellation = ct.Register(() =>
        {
            lock (Gate)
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

    internal void Add(long bytes)
    {
        Volatile.Write(ref _used, _used + bytes);
        Budget?.AddReserved(bytes);
        if (bytes < 0)
        {
            GrantWaiters();
        }
    }

    private bool Fits(long bytes) => _used == 0 || bytes <= bytesMax - _used;

    private void GrantWaiters()
    {
        while (_waiters.First is { Value: var (bytes, granted) } && Fits(bytes))
        {
            _waiters.RemoveFirst();
            granted.SetResult(Charge(bytes));
        }
    }
}
