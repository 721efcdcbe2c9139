using System.Buffers;
using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using Microsoft.AspNetCore.Connections;

namespace MiniMilvus.Host.Http;

/// <summary>
/// The buffers of all connections. Kestrel's own pool keeps the blocks of a burst for minutes, pinned and beyond any reservation, so a call
/// that fits the quotas could find the heap full. This pool has a fixed size, and leaves further blocks to the garbage collector.
/// </summary>
internal sealed class TransportBlocks(long pooledBytesMax) : MemoryPool<byte>, IMemoryPoolFactory<byte>
{
    private const int BlockBytes = 4 << 10;

    private readonly ConcurrentQueue<Block> _free = new();
    private long _allocatedBytes;

    public override int MaxBufferSize => BlockBytes;

    public MemoryPool<byte> Create(MemoryPoolOptions? options = null) => this;

    public override IMemoryOwner<byte> Rent(int minBufferSize = -1)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(minBufferSize, BlockBytes);
        if (_free.TryDequeue(out var block))
        {
            return block;
        }

        if (Interlocked.Add(ref _allocatedBytes, BlockBytes) > pooledBytesMax)
        {
            return new Block(GC.AllocateUninitializedArray<byte>(BlockBytes), free: null);
        }

        var pinned = GC.AllocateUninitializedArray<byte>(BlockBytes, pinned: true);
        return new Block(MemoryMarshal.CreateFromPinnedArray(pinned, 0, BlockBytes), _free);
    }

    /// <summary>Each listener disposes its pool, but they share this one.</summary>
    protected override void Dispose(bool disposing)
    {
    }

    private sealed class Block(Memory<byte> memory, ConcurrentQueue<Block>? free) : IMemoryOwner<byte>
    {
        public Memory<byte> Memory => memory;

        public void Dispose() => free?.Enqueue(this);
    }
}
