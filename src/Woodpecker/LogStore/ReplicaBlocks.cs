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
        var (first, end, at) = (-1L, -1L, 0);
        while (at < bytes.Length)
        {
            if (!BlockHeader.TryRead(bytes[at..], replica.Log, offset + at, out var header)
                || header.Type != BlockType.Data || header.Segment != replica.Segment
                || (end >= 0 && header.FirstEntry != end) || header.PayloadBytes > bytes.Length - at - BlockHeader.Bytes
                || Crc32C.Of(bytes.Slice(at + BlockHeader.Bytes, header.PayloadBytes)) != header.PayloadCrc)
            {
                throw MiniMilvusException.Invalid($"log segment {replica}, offset {offset + at}: "
                    + $"expected a whole block of the segment, found {bytes.Length - at} invalid bytes");
            }

            (first, end, at) = (first < 0 ? header.FirstEntry : first, header.EndEntry, at + BlockHeader.Bytes + header.PayloadBytes);
        }

        return (first, end);
    }

    /// <summary>Returns the length of the leading complete blocks, and the full size of a partial block that follows them.</summary>
    public static (int Whole, int Needed) Measure(ReplicaId replica, long offset, ReadOnlySpan<byte> bytes)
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
