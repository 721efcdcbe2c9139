using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Woodpecker.Backends;
using MiniMilvus.Woodpecker.Blocks;

namespace MiniMilvus.Woodpecker.Objects;

/// <summary>Uploads blocks concurrently under consecutive numbers. If a number is already taken, this writer has been fenced.</summary>
internal sealed class ObjectSegmentWriter(BlockObjects objects, string log, long segment, Term epoch) : ISegmentWriter
{
    private long _nextBlock;

    public async ValueTask WriteAsync(IReadOnlyList<EncodedBlock> blocks, CancellationToken ct)
    {
        // Numbers are assigned before the first await, so concurrent groups keep their order.
        var first = _nextBlock;
        _nextBlock += blocks.Count;
        var puts = new Task[blocks.Count];
        for (var i = 0; i < puts.Length; i++)
        {
            puts[i] = PutAsync(first + i, blocks[i], ct);
        }

        await Task.WhenAll(puts);
    }

    /// <summary>An object is durable when its put returns.</summary>
    public ValueTask FlushAsync(CancellationToken ct) => default;

    public async ValueTask FinishAsync(BlockHeader footer, CancellationToken ct)
    {
        if (!await objects.TryPutAsync(LogObjectKeys.Block(log, segment, _nextBlock), BlockObjects.Encode(footer, log, _nextBlock), ct))
        {
            throw Fenced(_nextBlock);
        }
    }

    public void WaitForSpaceWhile(Func<bool> isOpen) => objects.IsOpen = isOpen;

    public ValueTask DisposeAsync() => default;

    private async Task PutAsync(long number, EncodedBlock block, CancellationToken ct)
    {
        if (!await objects.TryPutAsync(LogObjectKeys.Block(log, segment, number), BlockObjects.Encode(block, log, number), ct))
        {
            throw Fenced(number);
        }
    }

    private MiniMilvusException Fenced(long number) => MiniMilvusException.Fenced(
        $"log '{log}', segment {segment}, block {number}: the writer of epoch {epoch} is fenced: "
        + "found an object from another writer");
}
