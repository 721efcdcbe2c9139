using MiniMilvus.Core;
using MiniMilvus.Storage.Checksums;
using MiniMilvus.Woodpecker.Blocks;

namespace MiniMilvus.Woodpecker.Compaction;

/// <summary>One of the objects that store a sealed segment, ready for upload.</summary>
internal readonly record struct SealedPart(int Number, ReadOnlyMemory<byte> Bytes);

/// <summary>
/// Merges small blocks by concatenating their payloads, and packs the merged blocks into parts. The output depends only on the input blocks
/// and the two size limits.
/// </summary>
internal sealed class SealedParts(string log, LogPosition end, int blockBytes, int partBytes)
{
    private readonly List<SealedBlock> _blocks = [];
    private byte[] _part = [];
    private int _partNumber;
    private int _partLength;
    private long _segmentOffset;
    private (BlockHeader Header, int Offset)? _openBlock;

    public IReadOnlyList<SealedBlock> Blocks => _blocks;

    /// <summary>Adds a block. If it does not fit in the current part, starts a new part and returns the finished one.</summary>
    public SealedPart? Add(DecodedBlock block)
    {
        SealedPart? finishedPart = null;
        var payload = block.Payload.Span;
        if (_openBlock is { } open
            && (open.Header.Epoch != block.Header.Epoch || (long)_partLength - open.Offset + payload.Length > blockBytes
                || (long)_partLength + payload.Length > partBytes))
        {
            CloseBlock(open);
        }

        if (_openBlock is null && _partLength > 0 && (long)_partLength + BlockHeader.Bytes + payload.Length > partBytes)
        {
            finishedPart = TakePart();
        }

        if (_openBlock is null)
        {
            _openBlock = (block.Header, _partLength);
            EnsureFreeSpace(BlockHeader.Bytes);
            _partLength += BlockHeader.Bytes;
        }

        EnsureFreeSpace(payload.Length);
        payload.CopyTo(_part.AsSpan(_partLength));
        _partLength += payload.Length;
        _openBlock = (
            _openBlock.Value.Header with { EntryCount = (int)(block.Header.EndEntry - _openBlock.Value.Header.FirstEntry) },
            _openBlock.Value.Offset);
        return finishedPart;
    }

    /// <summary>The last part, which may be short; null when there is none.</summary>
    public SealedPart? Finish()
    {
        if (_openBlock is { } open)
        {
            CloseBlock(open);
        }

        return _partLength > 0 ? TakePart() : null;
    }

    private void CloseBlock((BlockHeader Header, int Offset) open)
    {
        var bytes = _part.AsSpan(open.Offset, _partLength - open.Offset);
        var payload = bytes[BlockHeader.Bytes..];
        var header = open.Header with { PayloadBytes = payload.Length, Confirmed = end, PayloadCrc = Crc32C.Of(payload) };
        header.WriteTo(bytes, log, _segmentOffset);
        _blocks.Add(
            new SealedBlock(header.FirstEntry, header.EndEntry, _partNumber, open.Offset, bytes.Length, header.PayloadCrc, _segmentOffset));
        _segmentOffset += bytes.Length;
        _openBlock = null;
    }

    private SealedPart TakePart()
    {
        var part = new SealedPart(_partNumber++, _part.AsMemory(0, _partLength));
        (_part, _partLength) = ([], 0);
        return part;
    }

    private void EnsureFreeSpace(int extraBytes)
    {
        if (_part.Length - _partLength < extraBytes)
        {
            Array.Resize(ref _part, Math.Max(_partLength + extraBytes, (int)Math.Min(2L * _part.Length, partBytes)));
        }
    }
}
