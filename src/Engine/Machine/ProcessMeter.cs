using MiniMilvus.Proxy;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Engine.Machine;

/// <summary>Measures the CPU, memory and disk use of this process.</summary>
/// <param name="disk">The data folder; null if there is none.</param>
internal sealed class ProcessMeter(string address, string sessionAddress, bool hasCoordinator, IDisk? disk, TimeProvider time)
{
    private readonly Lock _gate = new();
    private readonly DateTimeOffset _startedAt = time.GetUtcNow();
    private (long At, TimeSpan Cpu) _previous = (time.GetTimestamp(), Environment.CpuUsage.TotalTime);

    public ProcessStatus Measure()
    {
        var (free, total) = disk?.Space() ?? default;
        return new ProcessStatus
        {
            Address = address,
            SessionAddress = sessionAddress,
            HasCoordinator = hasCoordinator,
            StartedAt = _startedAt,
            MeasuredAt = time.GetUtcNow(),
            CpuCores = Environment.ProcessorCount,
            CpuPercent = CpuPercent(),
            Memory = (Environment.WorkingSet, ProcessMemory.AvailableBytes),
            Disk = (total - free, total),
        };
    }

    private double CpuPercent()
    {
        lock (_gate)
        {
            var (at, cpu) = _previous;
            _previous = (time.GetTimestamp(), Environment.CpuUsage.TotalTime);
            var available = time.GetElapsedTime(at, _previous.At) * Environment.ProcessorCount;
            return available > TimeSpan.Zero ? Math.Min(100, 100 * ((_previous.Cpu - cpu) / available)) : 0;
        }
    }
}
