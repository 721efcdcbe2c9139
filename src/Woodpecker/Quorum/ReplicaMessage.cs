using MiniMilvus.Woodpecker.Blocks;

namespace MiniMilvus.Woodpecker.Quorum;

/// <summary>
/// A contiguous run of encoded blocks, shared by all replicas. Blocks of small entries are sent without copying. Large entries are copied,
/// because the caller may modify them after the ack, while a slow replica still needs them. The buffer is reused only if every send
/// succeeded on its first attempt: a failed attempt may still be reading it.
/// </summary>
internal sealed class ReplicaMessage
{
    private readonly BlockBuffer _buffer;
    private readonly ArraySegment<byte> _bytes;

    private ReplicaMessage(BlockBuffer buffer, ArraySegment<byte> bytes, long offset, bool hasMore) =>
        (_buffer, _bytes, Offset, HasMore) = (buffer, bytes, offset, hasMore);

    /// <summary>Whether another message of the same group follows.</summary>
    public bool HasMore { get; }

    public long Offset { get; }

    public long End => Offset + _bytes.Count;

    public ReadOnlyMemory<byte> Blocks => _bytes;

    /// <summary>Builds a message from as many blocks as are contiguous or fit in one buffer.</summary>
    /// <param name="next">The index of the first block; advanced past the blocks taken.</param>
    /// <param name="offset">The file offset of the first block.</param>
    /// <param name="replicas">The number of <see cref="Release"/> calls that free the buffer.</param>
    public static ReplicaMessage Take(IReadOnlyList<EncodedBlock> blocks, ref int next, string log, long offset, int replicas) =>
        blocks[next].IsOnePiece ? TakeInPlace(blocks, ref next, log, offset, replicas) : Copy(blocks, ref next, log, offset, replicas);

    /// <summary>Called when one replica has flushed the message and no send to it is in flight.</summary>
    public void Release() => _buffer.Release();

    private static ReplicaMessage TakeInPlace(IReadOnlyList<EncodedBlock> blocks, ref int next, string log, long offset, int replicas)
    {
        var buffer = blocks[next].Hold(replicas);
        var all = blocks[next++].WriteHeader(log, offset);
        while (next < blocks.Count && blocks[next].IsOnePiece)
        {
            var more = blocks[next].WriteHeader(log, offset + all.Count);
            if (more.Array != all.Array || more.Offset != all.Offset + all.Count)
            {
                break;
            }

            all = new ArraySegment<byte>(all.Array!, all.Offset, all.Count + more.Count);
            next++;
        }

        return new(buffer, all, offset, next < blocks.Count);
    }

    private static ReplicaMessage Copy(IReadOnlyList<EncodedBlock> blocks, ref int next, string log, long offset, int replicas)
    {
        var (first, length) = (next, 0L);
        do
        {
            length += blocks[next++].Bytes;
        }
        while (next < blocks.Count && !blocks[next].IsOnePiece && length + blocks[next].Bytes <= BlockBuffer.BytesMax);

        BlockBuffer? buffer = null;
        var bytes = BlockBuffer.Take(ref buffer, checked((int)length), 0);
        buffer!.Hold(replicas - 1);
        var at = 0;
        for (var i = first; i < next; i++)
        {
            Add(blocks[i].WriteHeader(log, offset + at));
            foreach (var part in blocks[i].Payload.Skip(1))
            {
                Add(part.Span);
            }
        }

        return new(buffer, bytes, offset, next < blocks.Count);

        void Add(ReadOnlySpan<byte> part)
        {
            part.CopyTo(bytes.AsSpan(at));
            at += part.Length;
        }
    }
}
