using System.Globalization;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Woodpecker.Backends;
using MiniMilvus.Woodpecker.Blocks;

namespace MiniMilvus.Woodpecker.Local;

/// <summary>Reads a segment's file block by block, through one buffer. Used by readers and by recovery alike.</summary>
internal sealed class LocalSegmentReader(IDiskFile file, string log, long segment, int readBytes, MemoryQuota budget) : ISegmentReader
{
    private readonly FileReadAhead _readAhead = new(file, budget, FileReadAhead.Sizes.Of(Math.Max(readBytes, 2 * BlockHeader.Bytes)));
    private readonly byte[] _header = new byte[BlockHeader.Bytes];
    private long? _epoch;
    private bool _isBlockNumberKnown = true;

    /// <summary>Whether I/O errors may be transient, as on a network file system. Otherwise they indicate damage.</summary>
    public bool IsRemote { get; init; } = true;

    /// <summary>Where the next block begins.</summary>
    public long Offset { get; private set; } = SegmentHeader.Bytes;

    /// <summary>The first entry of the next block.</summary>
    public long NextEntry { get; private set; }

    public long BlockNumber { get; private set; }

    /// <summary>The bytes that the last read found in place of a header; empty at the end of the file.</summary>
    public ReadOnlyMemory<byte> HeaderBytes { get; private set; }

    /// <summary>Moves to a known block boundary before the first read.</summary>
    public void Seek(long offset, long entry) => (Offset, NextEntry, _isBlockNumberKnown) = (offset, entry, false);

    /// <summary>Whether the segment header is valid. A crash during creation leaves a file with no header and no blocks.</summary>
    public async ValueTask<bool> HasHeaderAsync(CancellationToken ct)
    {
        HeaderBytes = _header.AsMemory(0, await file.ReadAtAsync(0, _header.AsMemory(0, SegmentHeader.Bytes), ct));
        return SegmentHeader.Verifies(HeaderBytes.Span, log, segment);
    }

    /// <summary>Whether the file was created in the given epoch, rather than by a newer log of the same name.</summary>
    public async ValueTask<bool> WasCreatedInEpochAsync(Term epoch, CancellationToken ct)
    {
        var bytes = new byte[SegmentHeader.Bytes];
        return await file.ReadAtAsync(0, bytes, ct) == bytes.Length
            && bytes.AsSpan().SequenceEqual(SegmentHeader.Encode(log, segment, epoch.Value));
    }

    /// <summary>Whether the file ends with a footer for the given position.</summary>
    public async ValueTask<bool> EndsWithFooterAsync(LogPosition end, CancellationToken ct)
    {
        var bytes = new byte[BlockHeader.Bytes];
        var at = file.Length - bytes.Length;
        return at >= SegmentHeader.Bytes && await file.ReadAtAsync(at, bytes, ct) == bytes.Length
            && BlockHeader.TryRead(bytes, log, at, out var header) && header.Type == BlockType.Footer && header.First == end;
    }

    /// <summary>Returns the format version of the file or current block if it is newer than ours, otherwise null.</summary>
    public async ValueTask<int?> FindLaterVersionAsync(CancellationToken ct)
    {
        var bytes = new byte[BlockHeader.Bytes];
        return SegmentHeader.LaterVersion(bytes.AsSpan(0, await file.ReadAtAsync(0, bytes, ct)), log)
            ?? BlockHeader.LaterVersion(bytes.AsSpan(0, await file.ReadAtAsync(Offset, bytes, ct)), log, Offset);
    }

    /// <summary>Whether a valid data block header exists at or after the current offset.</summary>
    public async ValueTask<bool> HasEntriesAheadAsync(CancellationToken ct) =>
        await FindHeaderAsync(Offset, static header => header.Type == BlockType.Data, ct) is not null;

    public async ValueTask<BlockRead> NextAsync(long fromEntry, CancellationToken ct)
    {
        try
        {
            return await ReadWithRefreshAsync(fromEntry, ct);
        }
        catch (IOException e)
        {
            throw DiskErrors.OfRead(e, Where(), IsRemote);
        }
    }

    private async ValueTask<BlockRead> ReadWithRefreshAsync(long fromEntry, CancellationToken ct)
    {
        var read = await ReadBlockAsync(fromEntry, ct);
        if (read.Kind is BlockReadKind.NotYet or BlockReadKind.Bad)
        {
            // The read-ahead buffer may be stale.
            await _readAhead.ForgetAsync();
            read = await ReadBlockAsync(fromEntry, ct);
            if (read.Kind is BlockReadKind.NotYet or BlockReadKind.Bad)
            {
                await _readAhead.ForgetAsync();
                if (NextEntry < fromEntry && fromEntry != long.MaxValue && await SkipDamageAsync(ct, untilEntry: fromEntry))
                {
                    return await ReadWithRefreshAsync(fromEntry, ct); // The damaged entries are not wanted.
                }
            }
        }

        return read;
    }

    public void ReleaseReadAhead() => _readAhead.ReleaseReadAhead();

    public async ValueTask<LogPosition> FindConfirmedAheadAsync(CancellationToken ct)
    {
        var highest = LogPosition.Beginning;
        await FindHeaderAsync(Offset, header =>
        {
            highest = header.Confirmed > highest ? header.Confirmed : highest;
            return false;
        }, ct);
        return highest;
    }

    /// <summary>Skips to the next valid header that does not repeat earlier entries. Returns false if there is none.</summary>
    /// <param name="untilEntry">Neither this entry nor a later one is skipped.</param>
    public async ValueTask<bool> SkipDamageAsync(CancellationToken ct, long untilEntry = long.MaxValue)
    {
        if (await FindHeaderAsync(Offset + 1, header => header.FirstEntry >= NextEntry, ct) is not { } next
            || next.Header.FirstEntry > untilEntry)
        {
            return false;
        }

        (Offset, NextEntry, _epoch) = (next.Offset, next.Header.FirstEntry, null);
        BlockNumber++;
        return true;
    }

    /// <summary>Finds this segment's first valid, matching header at or after an offset.</summary>
    private async ValueTask<(long Offset, BlockHeader Header)?> FindHeaderAsync(
        long from, Func<BlockHeader, bool> matches, CancellationToken ct)
    {
        byte[] chunk = [];
        // Chunks overlap, so that a header that spans a chunk boundary is found.
        for (var at = from; ; at += chunk.Length - BlockHeader.Bytes + 1)
        {
            // Each damaged region allocates a buffer, so limit it to the rest of the file, which a fenced writer may still extend.
            var chunkBytes = Math.Clamp(file.Length - at, BlockHeader.Bytes, Math.Max(readBytes, 1024 * 1024));
            chunk = chunk.Length < chunkBytes ? new byte[chunkBytes] : chunk;
            var read = await file.ReadAtAsync(at, chunk, ct);
            for (var i = 0; i <= read - BlockHeader.Bytes; i++)
            {
                var next = chunk.AsSpan(i, read - i).IndexOf(BlockHeader.Magic);
                if (next < 0)
                {
                    break;
                }

                i += next;
                if (BlockHeader.TryRead(chunk.AsSpan(i, read - i), log, at + i, out var header) && header.Segment == segment
                    && matches(header))
                {
                    return (at + i, header);
                }
            }

            if (read < chunk.Length)
            {
                return null;
            }
        }
    }

    /// <summary>Describes the current position for error messages.</summary>
    public string Where() => _isBlockNumberKnown
        ? string.Create(CultureInfo.InvariantCulture, $"log '{log}', segment {segment}, block {BlockNumber}, offset {Offset}")
        : string.Create(CultureInfo.InvariantCulture, $"log '{log}', segment {segment}, the block at offset {Offset}");

    public ValueTask DisposeAsync() => _readAhead.DisposeAsync();

    private async ValueTask<BlockRead> ReadBlockAsync(long fromEntry, CancellationToken ct)
    {
        var bytes = HeaderBytes = _header.AsMemory(0, await _readAhead.ReadAsync(Offset, _header, ct));
        if (!BlockHeader.TryRead(bytes.Span, log, Offset, out var header))
        {
            return new(bytes.Span.IndexOfAnyExcept((byte)0) < 0 ? BlockReadKind.NotYet : BlockReadKind.Bad, default, null, Where());
        }

        var where = Where();
        if (header.Segment != segment || header.FirstEntry != NextEntry
            || (header.Type == BlockType.Data && (_epoch ?? header.Epoch) != header.Epoch))
        {
            return new(BlockReadKind.Bad, header, null, where);
        }

        if (header.Type == BlockType.Footer)
        {
            return new(BlockReadKind.Footer, header, null, where);
        }

        if (header.EndEntry <= fromEntry)
        {
            Advance(header);
            return new(BlockReadKind.Skipped, header, null, where);
        }

        if (!_readAhead.IsBuffered(Offset + BlockHeader.Bytes, header.PayloadBytes)
            && header.PayloadBytes > file.Length - Offset - BlockHeader.Bytes)
        {
            return new(BlockReadKind.Bad, header, null, where);
        }

        var payload = PooledBytes.Rent(header.PayloadBytes, owners: header.EntryCount);
        if (await _readAhead.ReadAsync(Offset + BlockHeader.Bytes, payload, ct) < payload.Length)
        {
            throw MiniMilvusException.Unavailable($"{where}: the file became shorter while it was read");
        }

        if (DecodedBlock.TryDecode(header, payload) is not { } block)
        {
            return new(BlockReadKind.Bad, header, null, where);
        }

        Advance(header);
        return new(BlockReadKind.Block, header, block, where);
    }

    private void Advance(BlockHeader header)
    {
        Offset += BlockHeader.Bytes + header.PayloadBytes;
        NextEntry = header.EndEntry;
        BlockNumber++;
        _epoch = header.Epoch;
    }
}
