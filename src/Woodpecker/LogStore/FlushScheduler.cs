using MiniMilvus.Core.Memory;

namespace MiniMilvus.Woodpecker.LogStore;

/// <summary>
/// Limits the number of concurrent flushes across all logs of a store. Flushes over the limit wait in FIFO order. A delayed flush also
/// covers the writes made to its file while it waited.
/// </summary>
internal sealed class FlushScheduler(int concurrentFlushesMax)
{
    private readonly MemoryQuota _slots = new(concurrentFlushesMax); // Used as a FIFO semaphore.

    public async Task RunAsync(Func<CancellationToken, ValueTask> flush, CancellationToken ct)
    {
        using var slot = await _slots.ReserveAsync(1, ct);
        await flush(ct);
    }
}
