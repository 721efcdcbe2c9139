using System.Buffers.Binary;
using System.Text;
using MiniMilvus.Storage.Checksums;

namespace MiniMilvus.Woodpecker.Blocks;

/// <summary>
/// The first 64 bytes of a segment file: magic "WPSEG", version, segment number, epoch, zero padding and a CRC32C. The checksum covers the
/// log's name and the first 60 bytes of the header.
/// </summary>
internal static class SegmentHeader
{
    public const int Bytes = 64;

    /// <summary>The last byte is the format version.</summary>
    private static ReadOnlySpan<byte> Magic => "WPSEG\0\0\u0001"u8;

    public static byte[] Encode(string log, long segment, long epoch)
    {
        var bytes = new byte[Bytes];
        Magic.CopyTo(bytes);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(8), segment);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(16), epoch);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(60), Crc(bytes, log));
        return bytes;
    }

    /// <summary>
    /// Returns the header's format version if it is newer than this release supports, otherwise null. The magic, version and checksum are
    /// at the same offsets in every version.
    /// </summary>
    public static int? LaterVersion(ReadOnlySpan<byte> bytes, string log) =>
        bytes.Length >= Bytes && bytes.StartsWith(Magic[..^1]) && bytes[7] > Magic[^1]
            && BinaryPrimitives.ReadUInt32LittleEndian(bytes[60..]) == Crc(bytes, log)
            ? bytes[7]
            : null;

    public static bool Verifies(ReadOnlySpan<byte> bytes, string log, long segment) =>
        bytes.Length >= Bytes
        && bytes.StartsWith(Magic)
        && BinaryPrimitives.ReadInt64LittleEndian(bytes[8..]) == segment
        && BinaryPrimitives.ReadUInt32LittleEndian(bytes[60..]) == Crc(bytes, log);

    private static uint Crc(ReadOnlySpan<byte> bytes, string log) =>
        Crc32C.Finish(Crc32C.Append(Crc32C.Append(Crc32C.Start, Encoding.ASCII.GetBytes(log)), bytes[..60]));
}
