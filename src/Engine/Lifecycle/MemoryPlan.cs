using MiniMilvus.Core.Memory;
using MiniMilvus.Engine.Configuration;
using MiniMilvus.Engine.Machine;
using MiniMilvus.Host;
using MiniMilvus.Transport;

namespace MiniMilvus.Engine.Lifecycle;

/// <summary>The memory of a server, and its settings with the limits of the roles fitted into that memory.</summary>
internal sealed record MemoryPlan(HostOptions Options, MemoryBudget Budget)
{
    /// <summary>A server answers for its whole process, including the requests that its ports are reading.</summary>
    public static MemoryPlan OfProcess(HostOptions options)
    {
        var available = ProcessMemory.AvailableBytes;
        var bytesMax = MemoryShares.BytesMax(options, available);
        var process = new ProcessMemory(ProcessMemory.Measure, TimeProvider.System);
        MemoryBudget? budget = null;
        budget = new MemoryBudget(MemoryShares.ProcessBytesMax(options, available), () => process.UsedBytes(budget!.ReservedBytes))
        {
            Messages = new MessageRoom(bytesMax, TimeProvider.System)
            {
                RequestBytesMax = (int)Math.Min(TransportLimits.RequestBytesMax, available / 3),
            },
        };
        return new(MemoryShares.Fit(options, bytesMax), budget);
    }

    /// <summary>A database inside another program counts only its own reservations.</summary>
    public static MemoryPlan OfLibrary(HostOptions options)
    {
        var bytesMax = MemoryShares.BytesMax(options, ProcessMemory.AvailableBytes);
        return new(MemoryShares.Fit(options, bytesMax), new MemoryBudget(bytesMax));
    }
}
