using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Woodpecker.Backends;
using MiniMilvus.Woodpecker.Objects;
using MiniMilvus.Woodpecker.Reading;

namespace MiniMilvus.Woodpecker.Writing;

/// <summary>
/// Applies backpressure based on two resources: the memory held by unacknowledged entries in this process, and disk space. When usage of
/// either passes its low watermark, appends are delayed in proportion. At its high watermark, appends are rejected with a retriable error,
/// and the writer remains usable.
/// </summary>
internal sealed class WriteAdmission : IDisposable
{
    /// <summary>
    /// All logs share a small pool of entry lists, because each large batch would otherwise allocate its list on the large object heap.
    /// </summary>
    private const int PooledListsMax = 8;

    private readonly Stack<List<ReadOnlyMemory<byte>>> _listPool = new();
    private readonly Watermarks _memoryWatermarks;
    private readonly TimeSpan _delayMax;
    private readonly ILogBackend _backend;
    private readonly SpaceWait _space;
    private readonly TimeProvider _time;
    private readonly AdmissionMetrics _metrics;

    public WriteAdmission(WoodpeckerOptions options, ILogBackend backend, SpaceWait space, LocalLogs logs, TimeProvider time)
    {
        (_memoryWatermarks, _delayMax) = (Watermarks.Of(options.UnackedBytesMax, options.UnackedSlowFrom), options.AppendDelayMax);
        (_backend, _space, _time) = (backend, space, time);
        Unacked = options.NewQuota(options.UnackedBytesMax);
        _metrics = new AdmissionMetrics(this, logs);
    }

    /// <summary>The memory quota for the entries of all logs that are waiting for queue space, queued or being written.</summary>
    public MemoryQuota Unacked { get; }

    public long UnackedBytes => Unacked.Used;

    public double MemoryPressure => _memoryWatermarks.PressureAt(UnackedBytes);

    public double DiskPressure => Headroom.Pressure;

    public bool IsWaitingForSpace => _space.Rejection is not null;

    private DiskHeadroom Headroom => _space.Rejection is { } reason ? new(1, reason) : _backend.Headroom;

    /// <summary>Returns the delay for an append, or throws Unavailable if it must be rejected.</summary>
    public TimeSpan Admit(string log)
    {
        var diskPressure = CheckDiskPressure(log);
        var unacked = UnackedBytes;
        return unacked >= _memoryWatermarks.High && unacked > 0 ? throw MemoryRejection(log, bytes: 0) : ThrottleDelay(diskPressure);
    }

    /// <summary>Returns the disk pressure, or throws Unavailable (DiskFull).</summary>
    public double CheckDiskPressure(string log)
    {
        var headroom = Headroom;
        if (headroom.Rejection is { } reason)
        {
            _metrics.RecordRejected("disk");
            throw MiniMilvusException.Unavailable(ErrorReason.DiskFull, $"log '{log}': {reason}");
        }

        return headroom.Pressure;
    }

    public TimeSpan ThrottleDelay(double diskPressure)
    {
        var pressure = Math.Max(diskPressure, MemoryPressure);
        return pressure > 0 ? _delayMax * pressure : TimeSpan.Zero;
    }

    public Task DelayAsync(TimeSpan delay, CancellationToken ct)
    {
        _metrics.RecordThrottled(delay);
        return Task.Delay(delay, _time, ct);
    }

    public List<ReadOnlyMemory<byte>> RentList()
    {
        lock (_listPool)
        {
            return _listPool.TryPop(out var list) ? list : [];
        }
    }

    /// <summary>Returns a list to the pool. The caller must not use it afterwards.</summary>
    public void ReturnList(List<ReadOnlyMemory<byte>> list)
    {
        list.Clear();
        lock (_listPool)
        {
            if (_listPool.Count < PooledListsMax)
            {
                _listPool.Push(list);
            }
        }
    }

    public MiniMilvusException MemoryRejection(string log, int bytes)
    {
        _metrics.RecordRejected("memory");
        return MiniMilvusException.Unavailable(ErrorReason.RateLimited,
            $"log '{log}': expected at most {_memoryWatermarks.High} bytes of unacknowledged entries in this process, "
            + $"found {UnackedBytes} and an entry of {bytes}; retry when the log's storage has caught up");
    }

    public void Dispose() => _metrics.Dispose();
}
