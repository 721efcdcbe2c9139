using System.Buffers.Binary;
using MiniMilvus.Core;
using MiniMilvus.Storage.Checksums;

namespace MiniMilvus.Woodpecker.Blocks;

/// <summary>A data block whose checksum and entry lengths have been verified.</summary>
internal sealed class DecodedBlock
{
    private readonly ReadOnlyMemory<byte> _payload;
    private readonly int[] _entryOffsets;

    private DecodedBlock(BlockHeader header, ReadOnlyMemory<byte> payload, int[] entryOffsets)
    {
        Header = header;
        _payload = payload;
        _entryOffsets = entryOffsets;
    }

    public BlockHeader Header { get; }

    public LogPosition First => Header.First;

    public LogPosition End => Header.End;

    public int Bytes => _payload.Length;

    /// <summary>The length-prefixed entries.</summary>
    public ReadOnlyMemory<byte> Payload => _payload;

    public LogEntry this[int index]
    {
        get
        {
            var start = _entryOffsets[index];
            var length = BinaryPrimitives.ReadInt32LittleEndian(_payload.Span[start..]);
            return new LogEntry(
                new LogPosition(Header.Segment, Header.FirstEntry + index), _payload.Slice(start + BlockHeader.EntryPrefixBytes, length));
        }
    }

    /// <summary>Returns null if the payload does not match the header. The payload is not copied.</summary>
    public static DecodedBlock? TryDecode(BlockHeader header, ReadOnlyMemory<byte> payload) =>
        payload.Length == header.PayloadBytes && Crc32C.Of(payload.Span) == header.PayloadCrc ? TryDecodeTrusted(header, payload) : null;

    /// <summary>
    /// Decodes without verifying the checksum. Use it only for a payload that was encoded in memory, not read from storage.
    /// </summary>
    public static DecodedBlock? TryDecodeTrusted(BlockHeader header, ReadOnlyMemory<byte> payload)
    {
        // Validate the count before allocating.
        if ((long)header.EntryCount * BlockHeader.EntryPrefixBytes > payload.Length)
        {
            return null;
        }

        var entryOffsets = new int[header.EntryCount];
        var span = payload.Span;
        var offset = 0;
        for (var i = 0; i < entryOffsets.Length; i++)
        {
            if (span.Length - offset < BlockHeader.EntryPrefixBytes)
            {
                return null;
            }

            entryOffsets[i] = offset;
            var length = BinaryPrimitives.ReadInt32LittleEndian(span[offset..]);
            if (length < 0 || length > span.Length - offset - BlockHeader.EntryPrefixBytes)
            {
                return null;
            }

            offset += BlockHeader.EntryPrefixBytes + length;
        }

        return offset == span.Length ? new DecodedBlock(header, payload, entryOffsets) : null;
    }
}
