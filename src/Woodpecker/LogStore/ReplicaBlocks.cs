using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Checksums;
using MiniMilvus.Woodpecker.Blocks;

namespace MiniMilvus.Woodpecker.LogStore;

/// <summary>Validates blocks on arrival, so that a store never acks data that was corrupted in transit.</summary>
internal static class ReplicaBlocks
{
    /// <summary>Returns the blocks' entry range. Throws Invalid unless they are complete, consecutive and valid at this offset.</summary>
    public static (long First, long End) Verify(ReplicaId replica, long offset, ReadOnlySpan<byte> bytes)
    {
        var (firstEntry, endEntry, at) = (-1L, -1L, 0);
        while (at < bytes.Length)
        {
            if (!BlockHeader.TryRead(bytes[at..], replica.Log, offset + at, out var header)
                || header.Type != BlockType.Data || header.Segment != replica.Segment
                || (endEntry >= 0 && header.FirstEntry != endEntry) || header.PayloadBytes > bytes.Length - at - BlockHeader.Bytes
                || Crc32C.Of(bytes.Slice(at + BlockHeader.Bytes, header.PayloadBytes)) != header.PayloadCrc)
            {
                throw MiniMilvusException.Invalid($"log segment {replica}, offset {offset + at}: "
                    + $"expected a whole block of the segment, found {bytes.Length - at} invalid bytes");
            }

            firstEntry = firstEntry < 0 ? header.FirstEntry : firstEntry;
            endEntry = header.EndEntry;
            at += BlockHeader.Bytes + header.PayloadBytes;
        }

        return (firstEntry, endEntry);
    }

    /// <summary>
    /// Returns the total size of the complete blocks at the start of the buffer. If the buffer ends within the payload of the next block,
    /// also returns the full size of that block; otherwise 0.
    /// </summary>
    public static (int CompleteBytes, int NextBlockBytes) Measure(ReplicaId replica, long offset, ReadOnlySpan<byte> bytes)
    {
        var at = 0;
        while (BlockHeader.TryRead(bytes[at..], replica.Log, offset + at, out var header) && header.Type == BlockType.Data)
        {
            var length = BlockHeader.Bytes + header.PayloadBytes;
            if (length > bytes.Length - at)
            {
                return (at, length);
            }

            at += length;
        }

        return (at, 0);
    }
}
