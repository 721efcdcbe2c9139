using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Woodpecker.Backends;

namespace MiniMilvus.Woodpecker.Writing;

/// <summary>
/// Applies backpressure based on the unacked bytes of all writers in the process and on free disk space. Above either low watermark,
/// appends are delayed in proportion. At the high watermark, they are rejected with a retriable error until space is free; no writer fails.
/// </summary>
internal sealed class WriteAdmission : IDisposable
{
    /// <summary>The entry lists of large groups are on the large object heap, so all logs share a small pool.</summary>
    private const int SpareListsMax = 8;

    private readonly Stack<List<ReadOnlyMemory<byte>>> _spare = new();
    private readonly Watermarks _memory;
    private readonly TimeSpan _delayMax;
    private readonly ILogBackend _backend;
    private readonly TimeProvider _time;
    private readonly AdmissionMetrics _metrics;

    public WriteAdmission(WoodpeckerOptions options, ILogBackend backend, TimeProvider time)
    {
        (_memory, _delayMax) = (Watermarks.Of(options.UnackedBytesMax, options.UnackedSlowFrom), options.AppendDelayMax);
        (_backend, _time) = (backend, time);
        Unacked = options.NewQuota(options.UnackedBytesMax);
        _metrics = new AdmissionMetrics(this);
    }

    /// <summary>The entries of all logs that are queued, being written, or waiting for a full queue.</summary>
    public MemoryQuota Unacked { get; }

    public long UnackedBytes => Unacked.Used;

    public double MemoryPressure => _memory.PressureAt(UnackedBytes);

    public double DiskPressure => _backend.Headroom.Pressure;

    /// <summary>Returns the delay for an append, or throws Unavailable if it must be rejected.</summary>
    public TimeSpan Admit(string log)
    {
        var disk = ThrowIfDiskFull(log);
        var unacked = UnackedBytes;
        return unacked >= _memory.High && unacked > 0 ? throw Refusal(log, 0) : DelayAt(disk);
    }

    /// <summary>Returns the disk pressure, or throws Unavailable (DiskFull).</summary>
    public double ThrowIfDiskFull(string log)
    {
        var headroom = _backend.Headroom;
        if (headroom.Refusal is { } refusal)
        {
            _metrics.Refused("disk");
            throw MiniMilvusException.Unavailable(ErrorReason.DiskFull, $"log '{log}': {refusal}");
        }

        return headroom.Pressure;
    }

    public TimeSpan DelayAt(double diskPressure)
    {
        var pressure = Math.Max(diskPressure, MemoryPressure);
        return pressure > 0 ? _delayMax * pressure : TimeSpan.Zero;
    }

    public Task DelayAsync(TimeSpan delay, CancellationToken ct)
    {
        _metrics.Slowed(delay);
        return Task.Delay(delay, _time, ct);
    }

    public List<ReadOnlyMemory<byte>> RentList()
    {
        lock (_spare)
        {
            return _spare.TryPop(out var list) ? list : [];
        }
    }

    /// <summary>Returns a list to the pool. The caller must not use it afterwards.</summary>
    public void ReturnList(List<ReadOnlyMemory<byte>> list)
    {
        list.Clear();
        lock (_spare)
        {
            if (_spare.Count < SpareListsMax)
            {
                _spare.Push(list);
            }
        }
    }

    public MiniMilvusException Refusal(string log, int bytes)
    {
        _metrics.Refused("memory");
        return MiniMilvusException.Unavailable(ErrorReason.RateLimited,
            $"log '{log}': expected at most {_memory.High} bytes in all logs of this process that are not durable yet, "
            + $"found {UnackedBytes} and an entry of {bytes}; retry when the log's storage has caught up");
    }

    public void Dispose() => _metrics.Dispose();
}
