using MiniMilvus.Core.Memory;

namespace MiniMilvus.Woodpecker.LogStore;

/// <summary>
/// Limits the concurrent flushes of all logs of a store. The others wait in order, and a file's writes in the meantime share one flush.
/// </summary>
internal sealed class FlushScheduler(int atOnceMax)
{
    private readonly MemoryQuota _slots = new(atOnceMax);

    public async Task RunAsync(Func<CancellationToken, ValueTask> flush, CancellationToken ct)
    {
        using var slot = await _slots.ReserveAsync(1, ct);
        await flush(ct);
    }
}
