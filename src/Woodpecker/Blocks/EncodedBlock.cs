using System.Buffers.Binary;
using MiniMilvus.Core;
using MiniMilvus.Storage.Checksums;

namespace MiniMilvus.Woodpecker.Blocks;

/// <summary>
/// A data block ready for a vectored write. Small entries are copied into a shared buffer; large ones stay in the caller's memory as
/// separate payload parts. Space for the header is reserved before the first part.
/// </summary>
internal sealed class EncodedBlock
{
    /// <summary>Below this size, copying an entry is cheaper than adding a buffer to the vectored write.</summary>
    private const int CopiedBytesMax = 4096;

    private readonly ArraySegment<byte> _bufferRange;
    private BlockBuffer? _buffer;

    private EncodedBlock(BlockHeader header, List<ReadOnlyMemory<byte>> payload, ArraySegment<byte> range, BlockBuffer buffer) =>
        (Header, Payload, _bufferRange, _buffer) = (header, payload, range, buffer);

    public BlockHeader Header { get; }

    public IReadOnlyList<ReadOnlyMemory<byte>> Payload { get; }

    public long Bytes => BlockHeader.Bytes + Header.PayloadBytes;

    /// <summary>Whether header and payload are contiguous.</summary>
    public bool IsContiguous => Payload.Count == 1;

    public static EncodedBlock Encode(
        IReadOnlyList<ReadOnlyMemory<byte>> entries, int from, int count, LogPosition first, long epoch, LogPosition confirmed)
    {
        BlockBuffer? unsharedBuffer = null;
        return Encode(entries, from, count, first, epoch, confirmed, ref unsharedBuffer, totalBytes: 0);
    }

    /// <param name="buffer">The previous block's buffer, or null for the first block.</param>
    /// <param name="totalBytes">The sum of <see cref="RequiredBufferBytes"/> over all blocks that will share buffers.</param>
    public static EncodedBlock Encode(
        IReadOnlyList<ReadOnlyMemory<byte>> entries, int from, int count, LogPosition first, long epoch, LogPosition confirmed,
        ref BlockBuffer? buffer, long totalBytes)
    {
        var range = BlockBuffer.Take(ref buffer, checked((int)RequiredBufferBytes(entries, from, count, blocks: 1)), totalBytes);
        var parts = new List<ReadOnlyMemory<byte>>();
        var (offset, partStart, bytes) = (BlockHeader.Bytes, BlockHeader.Bytes, 0L);
        for (var i = from; i < from + count; i++)
        {
            var entry = entries[i];
            bytes += BlockHeader.EntryPrefixBytes + entry.Length;
            BinaryPrimitives.WriteInt32LittleEndian(range.AsSpan(offset), entry.Length);
            offset += BlockHeader.EntryPrefixBytes;
            if (entry.Length < CopiedBytesMax)
            {
                entry.Span.CopyTo(range.AsSpan(offset));
                offset += entry.Length;
                continue;
            }

            parts.Add(range.AsMemory(partStart, offset - partStart));
            parts.Add(entry);
            partStart = offset;
        }

        if (offset > partStart)
        {
            parts.Add(range.AsMemory(partStart, offset - partStart));
        }

        var payloadBytes = checked((int)bytes);
        var header = new BlockHeader(BlockType.Data, payloadBytes, count, epoch, first.Segment, first.Entry, confirmed, Checksum(parts));
        return new EncodedBlock(header, parts, range, buffer!);
    }

    /// <summary>The buffer space needed for headers, length prefixes and copied entries.</summary>
    public static long RequiredBufferBytes(IReadOnlyList<ReadOnlyMemory<byte>> entries, int from, int count, int blocks)
    {
        var bytes = (long)blocks * BlockHeader.Bytes;
        for (var i = from; i < from + count; i++)
        {
            bytes += BlockHeader.EntryPrefixBytes + (entries[i].Length < CopiedBytesMax ? entries[i].Length : 0);
        }

        return bytes;
    }

    public static BlockHeader Footer(long segment, long endEntry, long epoch, LogPosition confirmed) =>
        new(BlockType.Footer, PayloadBytes: 0, EntryCount: 0, epoch, segment, endEntry, confirmed, Crc32C.Finish(Crc32C.Start));

    /// <summary>Encodes the header for a file offset and returns it together with the first payload part.</summary>
    public ArraySegment<byte> WriteHeader(string log, long offset)
    {
        Header.WriteTo(_bufferRange, log, offset);
        return _bufferRange.Slice(0, BlockHeader.Bytes + Payload[0].Length);
    }

    /// <summary>Adds references to the block's buffer, each of which must be released once.</summary>
    public BlockBuffer Hold(int count)
    {
        _buffer!.Hold(count);
        return _buffer;
    }

    /// <summary>Releases the buffer once the payload is no longer needed. Idempotent.</summary>
    public void Recycle() => Interlocked.Exchange(ref _buffer, null)?.Release();

    /// <summary>Transfers the payload to the caller, copying it only if it is not contiguous.</summary>
    public ReadOnlyMemory<byte> TakePayload()
    {
        if (IsContiguous)
        {
            _buffer = null; // Keep the buffer out of the pool: this reference is never released.
            return Payload[0];
        }

        var contiguous = new byte[Header.PayloadBytes];
        var offset = 0;
        foreach (var part in Payload)
        {
            part.Span.CopyTo(contiguous.AsSpan(offset));
            offset += part.Length;
        }

        return contiguous;
    }

    private static uint Checksum(List<ReadOnlyMemory<byte>> parts)
    {
        var crc = Crc32C.Start;
        foreach (var part in parts)
        {
            crc = Crc32C.Append(crc, part.Span);
        }

        return Crc32C.Finish(crc);
    }
}
