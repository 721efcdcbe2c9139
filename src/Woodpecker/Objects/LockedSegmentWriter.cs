using MiniMilvus.Core;
using MiniMilvus.Woodpecker.Backends;
using MiniMilvus.Woodpecker.Blocks;

namespace MiniMilvus.Woodpecker.Objects;

/// <summary>
/// Uploads blocks concurrently, with unconditional puts to keys that only this writer uses. Each group of blocks is then confirmed, in log
/// order, by storing its end position in the log's lock record. After a failed upload, neither that group nor any later one is confirmed
/// (W2).
/// </summary>
internal sealed class LockedSegmentWriter(BlockObjects objects, BlockKeys keys, LockGuard guard) : ISegmentWriter
{
    private long _nextBlock;
    private Task _lastConfirmation = Task.CompletedTask;

    public ValueTask WriteAsync(IReadOnlyList<EncodedBlock> blocks, CancellationToken ct)
    {
        // Block numbers and confirmation order are fixed before the first await, so concurrent groups keep their order.
        var first = _nextBlock;
        _nextBlock += blocks.Count;
        var puts = new Task[blocks.Count];
        for (var i = 0; i < puts.Length; i++)
        {
            puts[i] = objects.PutAsync(keys[first + i], BlockObjects.Encode(blocks[i], keys.Log, first + i), ct).AsTask();
        }

        _lastConfirmation = ConfirmAsync(Task.WhenAll(puts), _lastConfirmation, blocks[^1].Header.End, first + puts.Length, ct);
        return new(_lastConfirmation);
    }

    /// <summary>An object is durable when its put returns.</summary>
    public ValueTask FlushAsync(CancellationToken ct) => default;

    public ValueTask FinishAsync(BlockHeader footer, CancellationToken ct) =>
        objects.PutAsync(keys[_nextBlock], BlockObjects.Encode(footer, keys.Log, _nextBlock), ct);

    public void WaitForSpaceWhile(Func<bool> isOpen) => objects.IsOpen = isOpen;

    public ValueTask DisposeAsync() => default;

    private async Task ConfirmAsync(Task uploads, Task previousConfirmation, LogPosition end, long blocks, CancellationToken ct)
    {
        await uploads;
        await previousConfirmation;
        await guard.ConfirmAsync(end, blocks, ct);
    }
}
