using System.Buffers.Binary;
using System.Text;
using MiniMilvus.Core;
using MiniMilvus.Storage.Checksums;

namespace MiniMilvus.Woodpecker.Blocks;

internal enum BlockType : byte
{
    Data = 1,
    /// <summary>Ends the segment. Its <c>FirstEntry</c> field holds the number of entries in the segment.</summary>
    Footer = 2,
}

/// <summary>
/// The 64-byte block header (docs/formats/log-block.md): magic "WPBK", version, type, payload size, entry count, epoch, segment, first
/// entry, confirmed position at write time (W16), payload CRC32C and header CRC32C. The header checksum also covers the log name and the
/// file offset, which detects misdirected writes.
/// </summary>
internal readonly record struct BlockHeader(
    BlockType Type, int PayloadBytes, int EntryCount, long Epoch, long Segment, long FirstEntry, LogPosition Confirmed, uint PayloadCrc)
{
    public const int Bytes = 64;
    public const byte Version = 1;

    /// <summary>The size of the length prefix that precedes each entry.</summary>
    public const int EntryPrefixBytes = 4;

    public static ReadOnlySpan<byte> Magic => "WPBK"u8;

    public long EndEntry => FirstEntry + EntryCount;

    public LogPosition First => new(Segment, FirstEntry);

    public LogPosition End => new(Segment, EndEntry);

    public void WriteTo(Span<byte> to, string log, long offset)
    {
        Magic.CopyTo(to);
        to[4] = Version;
        to[5] = (byte)Type;
        to[6] = to[7] = 0;
        BinaryPrimitives.WriteInt32LittleEndian(to[8..], PayloadBytes);
        BinaryPrimitives.WriteInt32LittleEndian(to[12..], EntryCount);
        BinaryPrimitives.WriteInt64LittleEndian(to[16..], Epoch);
        BinaryPrimitives.WriteInt64LittleEndian(to[24..], Segment);
        BinaryPrimitives.WriteInt64LittleEndian(to[32..], FirstEntry);
        BinaryPrimitives.WriteInt64LittleEndian(to[40..], Confirmed.Segment);
        BinaryPrimitives.WriteInt64LittleEndian(to[48..], Confirmed.Entry);
        BinaryPrimitives.WriteUInt32LittleEndian(to[56..], PayloadCrc);
        BinaryPrimitives.WriteUInt32LittleEndian(to[60..], HeaderCrc(to, log, offset));
    }

    /// <summary>
    /// Returns the header's format version if it is newer than this release supports, otherwise null. The magic, version and checksum are
    /// at the same offsets in every version.
    /// </summary>
    public static int? LaterVersion(ReadOnlySpan<byte> bytes, string log, long offset) =>
        bytes.Length >= Bytes && bytes.StartsWith(Magic) && bytes[4] > Version
            && BinaryPrimitives.ReadUInt32LittleEndian(bytes[60..]) == HeaderCrc(bytes, log, offset)
            ? bytes[4]
            : null;

    /// <summary>Returns false unless the bytes are a valid header for this log and offset.</summary>
    public static bool TryRead(ReadOnlySpan<byte> from, string log, long offset, out BlockHeader header)
    {
        header = default;
        if (from.Length < Bytes || !from.StartsWith(Magic) || from[4] != Version
            || BinaryPrimitives.ReadUInt32LittleEndian(from[60..]) != HeaderCrc(from, log, offset))
        {
            return false;
        }

        header = new BlockHeader(
            (BlockType)from[5],
            BinaryPrimitives.ReadInt32LittleEndian(from[8..]),
            BinaryPrimitives.ReadInt32LittleEndian(from[12..]),
            BinaryPrimitives.ReadInt64LittleEndian(from[16..]),
            BinaryPrimitives.ReadInt64LittleEndian(from[24..]),
            BinaryPrimitives.ReadInt64LittleEndian(from[32..]),
            new LogPosition(BinaryPrimitives.ReadInt64LittleEndian(from[40..]), BinaryPrimitives.ReadInt64LittleEndian(from[48..])),
            BinaryPrimitives.ReadUInt32LittleEndian(from[56..]));
        return header.Type is BlockType.Data or BlockType.Footer && header is { PayloadBytes: >= 0, EntryCount: >= 0, FirstEntry: >= 0 };
    }

    /// <summary>
    /// Finds the valid header that differs from these bytes in only one, by trying all. Other damage passes once in 260,000 times,
    /// so the caller must still verify the payload and the position.
    /// </summary>
    public static bool TryRestore(ReadOnlySpan<byte> damaged, string log, long offset, out BlockHeader header)
    {
        header = default;
        var candidate = damaged[..Math.Min(damaged.Length, Bytes)].ToArray();
        for (var at = 0; at < candidate.Length; at++)
        {
            for (var value = 0; value <= byte.MaxValue; value++)
            {
                candidate[at] = (byte)value;
                if (value != damaged[at] && TryRead(candidate, log, offset, out header))
                {
                    return true;
                }
            }

            candidate[at] = damaged[at];
        }

        return false;
    }

    private static uint HeaderCrc(ReadOnlySpan<byte> header, string log, long offset)
    {
        Span<byte> offsetAndName = stackalloc byte[8 + 200]; // A log name has at most 200 ASCII characters.
        BinaryPrimitives.WriteInt64LittleEndian(offsetAndName, offset);
        var nameBytes = Encoding.ASCII.GetBytes(log, offsetAndName[8..]);
        return Crc32C.Finish(Crc32C.Append(Crc32C.Append(Crc32C.Start, offsetAndName[..(8 + nameBytes)]), header[..60]));
    }
}
