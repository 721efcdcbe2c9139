using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Woodpecker.Backends;

namespace MiniMilvus.Woodpecker.Writing;

/// <summary>
/// Admits appends by the memory that entries take until they are durable, over all writers of a process, and by free disk space. Above the
/// low mark of either, appends are delayed in proportion. At the high mark they are refused with a retriable error, and no writer fails.
/// Appends resume when space is free again.
/// </summary>
internal sealed class WriteAdmission : IDisposable
{
    /// <summary>The lists of large groups are large objects; a few go round between all logs.</summary>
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

    /// <summary>Throws Unavailable where an append would be refused; else tells how much it is to be slowed.</summary>
    public TimeSpan Admit(string log)
    {
        var disk = ThrowIfDiskFull(log);
        var unacked = UnackedBytes;
        return unacked >= _memory.High && unacked > 0 ? throw Refusal(log, 0) : DelayAt(disk);
    }

    /// <summary>Throws Unavailable (DiskFull) while the disk is too full; else its pressure.</summary>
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

    /// <summary>Completes after the delay, or when <paramref name="ct"/> ends it: then canceled.</summary>
    public Task DelayAsync(TimeSpan delay, CancellationToken ct)
    {
        _metrics.Slowed(delay);
        return Task.Delay(delay, _time, ct);
    }

    /// <summary>An empty list for the entries of a group.</summary>
    public List<ReadOnlyMemory<byte>> RentList()
    {
        lock (_spare)
        {
            return _spare.TryPop(out var list) ? list : [];
        }
    }

    /// <summary>Takes a list that nobody reads any more.</summary>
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
