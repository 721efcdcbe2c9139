using MiniMilvus.Core;
using MiniMilvus.Woodpecker.Backends;
using MiniMilvus.Woodpecker.Blocks;

namespace MiniMilvus.Woodpecker.Objects;

/// <summary>
/// Uploads blocks concurrently and unconditionally under writer-specific keys, then confirms the groups in order through the lock. After a
/// failed upload, neither that group nor any later one is confirmed (W2).
/// </summary>
internal sealed class LockedSegmentWriter(BlockObjects objects, BlockKeys keys, LockGuard guard) : ISegmentWriter
{
    private long _next;
    private Task _confirmed = Task.CompletedTask;

    public ValueTask WriteAsync(IReadOnlyList<EncodedBlock> blocks, CancellationToken ct)
    {
        // Block numbers and confirmation order are fixed before the first await, so concurrent groups keep their order.
        var first = _next;
        _next += blocks.Count;
        var puts = new Task[blocks.Count];
        for (var i = 0; i < puts.Length; i++)
        {
            puts[i] = objects.PutAsync(keys[first + i], BlockObjects.Encode(blocks[i], keys.Log, first + i), ct).AsTask();
        }

        _confirmed = ConfirmAsync(Task.WhenAll(puts), _confirmed, blocks[^1].Header.End, first + puts.Length, ct);
        return new(_confirmed);
    }

    /// <summary>An object is durable when its put returns.</summary>
    public ValueTask FlushAsync(CancellationToken ct) => default;

    public ValueTask FinishAsync(BlockHeader footer, CancellationToken ct) =>
        objects.PutAsync(keys[_next], BlockObjects.Encode(footer, keys.Log, _next), ct);

    public ValueTask DisposeAsync() => default;

    private async Task ConfirmAsync(Task durable, Task before, LogPosition end, long blocks, CancellationToken ct)
    {
        await durable;
        await before;
        await guard.ConfirmAsync(end, blocks, ct);
    }
}
