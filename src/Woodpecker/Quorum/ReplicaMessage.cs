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

    /// <summary>Whether another message of the same group commit follows.</summary>
    public bool HasMore { get; }

    public long Offset { get; }

    public long End => Offset + _bytes.Count;

    public ReadOnlyMemory<byte> Blocks => _bytes;

    /// <summary>
    /// Builds a message from the next blocks: either those that are already adjacent in memory, or as many as can be copied into one
    /// buffer.
    /// </summary>
    /// <param name="next">The index of the first block; advanced past the blocks taken.</param>
    /// <param name="offset">The file offset of the first block.</param>
    /// <param name="replicas">The number of replicas. The buffer is reused after <see cref="Release"/> has been called for each.</param>
    public static ReplicaMessage Take(IReadOnlyList<EncodedBlock> blocks, ref int next, string log, long offset, int replicas) =>
        blocks[next].IsContiguous ? TakeInPlace(blocks, ref next, log, offset, replicas) : Copy(blocks, ref next, log, offset, replicas);

    /// <summary>
    /// Releases one replica's reference to the buffer. Call only after that replica has flushed the message and no attempt to send it is
    /// still running.
    /// </summary>
    public void Release() => _buffer.Release();

    private static ReplicaMessage TakeInPlace(IReadOnlyList<EncodedBlock> blocks, ref int next, string log, long offset, int replicas)
    {
        var buffer = blocks[next].Hold(replicas);
        var combined = blocks[next++].WriteHeader(log, offset);
        while (next < blocks.Count && blocks[next].IsContiguous)
        {
            var nextBytes = blocks[next].WriteHeader(log, offset + combined.Count);
            if (nextBytes.Array != combined.Array || nextBytes.Offset != combined.Offset + combined.Count)
            {
                break;
            }

            combined = new ArraySegment<byte>(combined.Array!, combined.Offset, combined.Count + nextBytes.Count);
            next++;
        }

        return new(buffer, combined, offset, next < blocks.Count);
    }

    private static ReplicaMessage Copy(IReadOnlyList<EncodedBlock> blocks, ref int next, string log, long offset, int replicas)
    {
        var (first, length) = (next, 0L);
        do
        {
            length += blocks[next++].Bytes;
        }
        while (next < blocks.Count && !blocks[next].IsContiguous && length + blocks[next].Bytes <= BlockBuffer.BytesMax);

        BlockBuffer? buffer = null;
        var bytes = BlockBuffer.Take(ref buffer, checked((int)length), totalBytes: 0);
        buffer!.Hold(replicas - 1); // One reference per replica; Take has added the first.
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
