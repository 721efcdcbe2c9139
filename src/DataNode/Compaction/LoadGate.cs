using MiniMilvus.Core.Memory;

namespace MiniMilvus.DataNode.Compaction;

/// <summary>Pauses background work while the write buffers are under pressure, so that ingestion has priority.</summary>
internal sealed class LoadGate(MemoryQuota budget, DataNodeOptions options, TimeProvider time)
{
    public async ValueTask WaitAsync(CancellationToken ct)
    {
        while (budget.Used >= options.SealPressureBytes)
        {
            await Task.Delay(options.PressurePause, time, ct);
        }
    }
}
