using System.Buffers.Binary;
using System.Text;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Checksums;
using MiniMilvus.Woodpecker.Blocks;

namespace MiniMilvus.Woodpecker.Compaction;

/// <summary>
/// The location of a merged block. A sealed segment is stored as several objects, called parts. <paramref name="Offset"/> is relative to
/// the block's part. <paramref name="LogicalOffset"/> is the offset from the start of the first part, as if all parts were concatenated;
/// it is an input to the checksum of the block's header.
/// </summary>
internal readonly record struct SealedBlock(
    long FirstEntry, long EndEntry, int Part, int Offset, int Bytes, uint PayloadCrc, long LogicalOffset);

/// <summary>
/// The block index and footer of a sealed segment (docs/formats/log-sealed.md), stored as a separate object and written last (W7). An empty
/// segment has an index but no parts.
/// </summary>
internal sealed class SealedIndex
{
    public const byte Version = 1;
    private const int HeaderBytes = 64;
    private const int IndexEntryBytes = 24;
    private const int ChecksumBytes = 4;

    public SealedIndex(long segment, long epoch, IReadOnlyList<SealedBlock> blocks)
    {
        (Segment, Epoch, Blocks) = (segment, epoch, blocks);
        Entries = blocks.Count == 0 ? 0 : blocks[^1].EndEntry;
        Parts = blocks.Count == 0 ? 0 : blocks[^1].Part + 1;
        Bytes = blocks.Sum(b => (long)b.Bytes);
    }

    private static ReadOnlySpan<byte> Magic => "WPSEAL\0"u8;

    public long Segment { get; }

    /// <summary>The epoch in which the segment was sealed.</summary>
    public long Epoch { get; }

    public long Entries { get; }

    public int Parts { get; }

    /// <summary>The total size of all parts.</summary>
    public long Bytes { get; }

    public IReadOnlyList<SealedBlock> Blocks { get; }

    /// <summary>Returns the number of the block that holds the entry, or the block count if the entry is past the end.</summary>
    public int Find(long entry)
    {
        var (low, high) = (0, Blocks.Count);
        while (low < high)
        {
            var middle = (low + high) / 2;
            (low, high) = Blocks[middle].EndEntry <= entry ? (middle + 1, high) : (low, middle);
        }

        return low;
    }

    public byte[] Encode(string log)
    {
        var bytes = new byte[HeaderBytes + (IndexEntryBytes * Blocks.Count) + ChecksumBytes];
        Magic.CopyTo(bytes);
        bytes[7] = Version;
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(8), Segment);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(16), Epoch);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(24), Entries);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(32), Bytes);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(40), Parts);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(44), Blocks.Count);
        for (var i = 0; i < Blocks.Count; i++)
        {
            var to = bytes.AsSpan(HeaderBytes + (i * IndexEntryBytes));
            BinaryPrimitives.WriteInt64LittleEndian(to, Blocks[i].FirstEntry);
            BinaryPrimitives.WriteInt32LittleEndian(to[8..], Blocks[i].Part);
            BinaryPrimitives.WriteInt32LittleEndian(to[12..], Blocks[i].Offset);
            BinaryPrimitives.WriteInt32LittleEndian(to[16..], Blocks[i].Bytes);
            BinaryPrimitives.WriteUInt32LittleEndian(to[20..], Blocks[i].PayloadCrc);
        }

        BinaryPrimitives.WriteUInt32LittleEndian(
            bytes.AsSpan(bytes.Length - ChecksumBytes), Crc(bytes.AsSpan(0, bytes.Length - ChecksumBytes), log));
        return bytes;
    }

    /// <summary>Throws Corrupted if the index is invalid. The error message starts with <paramref name="where"/>.</summary>
    public static SealedIndex Decode(ReadOnlySpan<byte> bytes, string log, long segment, string where)
    {
        Require(bytes.Length >= HeaderBytes + ChecksumBytes && bytes.StartsWith(Magic), where, "a sealed segment index",
            $"{bytes.Length} invalid bytes");
        Require(bytes[7] == Version, where, $"version {Version}", $"version {bytes[7]}");
        var crc = BinaryPrimitives.ReadUInt32LittleEndian(bytes[^ChecksumBytes..]);
        Require(crc == Crc(bytes[..^ChecksumBytes], log), where, $"checksum {crc:x8}", "a different checksum");
        var count = BinaryPrimitives.ReadInt32LittleEndian(bytes[44..]);
        Require(count >= 0 && HeaderBytes + ((long)count * IndexEntryBytes) + ChecksumBytes == bytes.Length, where, $"{count} blocks",
            $"{bytes.Length} bytes");
        var entries = BinaryPrimitives.ReadInt64LittleEndian(bytes[24..]);
        var blocks = new SealedBlock[count];
        var (logicalOffset, part, offset) = (0L, 0, 0);
        for (var i = 0; i < count; i++)
        {
            var from = bytes[(HeaderBytes + (i * IndexEntryBytes))..];
            var first = BinaryPrimitives.ReadInt64LittleEndian(from);
            var end = i + 1 < count ? BinaryPrimitives.ReadInt64LittleEndian(from[IndexEntryBytes..]) : entries;
            var next =
                (Part: BinaryPrimitives.ReadInt32LittleEndian(from[8..]), Offset: BinaryPrimitives.ReadInt32LittleEndian(from[12..]));
            var size = BinaryPrimitives.ReadInt32LittleEndian(from[16..]);
            var isContiguous = next == (part, offset) || (i > 0 && next == (part + 1, 0));
            Require(
                isContiguous && size > BlockHeader.Bytes && size <= int.MaxValue - next.Offset && first < end && (i > 0 || first == 0),
                where, $"block {i} to follow the one before it", $"entries {first} to {end} in {size} bytes at {next}");
            blocks[i] = new SealedBlock(
                first, end, next.Part, next.Offset, size, BinaryPrimitives.ReadUInt32LittleEndian(from[20..]), logicalOffset);
            (logicalOffset, part, offset) = (logicalOffset + size, next.Part, next.Offset + size);
        }

        var index = new SealedIndex(
            BinaryPrimitives.ReadInt64LittleEndian(bytes[8..]), BinaryPrimitives.ReadInt64LittleEndian(bytes[16..]), blocks);
        Require(index.Segment == segment, where, $"segment {segment}", $"segment {index.Segment}");
        Require(
            index.Entries == entries && index.Bytes == BinaryPrimitives.ReadInt64LittleEndian(bytes[32..])
                && index.Parts == BinaryPrimitives.ReadInt32LittleEndian(bytes[40..]),
            where, "totals that match its blocks", $"{index.Entries} entries, {index.Bytes} bytes, {index.Parts} parts in blocks");
        return index;
    }

    private static void Require(bool condition, string where, string expected, string found)
    {
        if (!condition)
        {
            throw MiniMilvusException.Corrupted($"{where}: expected {expected}, found {found}");
        }
    }

    private static uint Crc(ReadOnlySpan<byte> bytes, string log) =>
        Crc32C.Finish(Crc32C.Append(Crc32C.Append(Crc32C.Start, Encoding.ASCII.GetBytes(log)), bytes));
}
