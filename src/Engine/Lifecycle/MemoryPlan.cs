using MiniMilvus.Core.Memory;
using MiniMilvus.Engine.Configuration;
using MiniMilvus.Engine.Machine;
using MiniMilvus.Host;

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
        var room = new MessageRoom(bytesMax, TimeProvider.System) { CallBytesMax = MemoryShares.CallBytesMax(options, available) };
        MemoryBudget? budget = null;
        budget = new MemoryBudget(MemoryShares.ProcessBytesMax(options, available), UsedBytes) { Messages = room };
        return new(MemoryShares.Fit(options, bytesMax), budget);

        // Rejecting the writes of others would not end a large call any sooner.
        long UsedBytes()
        {
            var beyondQuota = Math.Max(0, room.Messages.Used - room.Messages.BytesMax);
            return process.UsedBytes(budget!.ReservedBytes - beyondQuota);
        }
    }

    /// <summary>
    /// A database inside another program counts only its own reservations. Requests and results are the program's, so only its heap
    /// limits them, and no call waits for another.
    /// </summary>
    public static MemoryPlan OfLibrary(HostOptions options)
    {
        var available = ProcessMemory.AvailableBytes;
        var bytesMax = MemoryShares.BytesMax(options, available);
        var room = new MessageRoom(long.MaxValue, TimeProvider.System) { CallBytesMax = available / 3 };
        MemoryBudget? budget = null;
        budget = new MemoryBudget(bytesMax, () => budget!.ReservedBytes - room.ReservedBytes) { Messages = room };
        return new(MemoryShares.Fit(options, bytesMax), budget);
    }
}
