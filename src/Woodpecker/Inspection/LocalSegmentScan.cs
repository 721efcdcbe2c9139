using System.Runtime.CompilerServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Memory;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Woodpecker.Backends;
using MiniMilvus.Woodpecker.Blocks;
using MiniMilvus.Woodpecker.Local;

namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>
/// Scans a segment file, continuing past damage. An invalid block is damaged, rather than torn, if the metadata or a later block shows that
/// it was confirmed (W16). The block is read again after that check, because an active writer may have completed it in the meantime.
/// </summary>
internal sealed class LocalSegmentScan(BadSectorFile file, string log, long segment, ScanRequest request) : IAsyncDisposable
{
    private const int ReadBytes = 1024 * 1024;
    private const int ReadAheadBytes = 8 * ReadBytes;
    private readonly LocalSegmentReader _reader = new(file, log, segment, ReadBytes, new MemoryQuota(ReadAheadBytes));
    private LogPosition _confirmed = request.Confirmed;

    /// <summary>Closes the file at the end.</summary>
    public async IAsyncEnumerable<BlockInspection> ReadAsync([EnumeratorCancellation] CancellationToken ct)
    {
        await using var closesFile = this;
        if (!await _reader.HasHeaderAsync(ct))
        {
            await AdvanceConfirmedAsync(ct);
            var isUnreadable = file.FindUnreadableOffset(0, SegmentHeader.Bytes) is not null;
            var isDamaged = isUnreadable || _confirmed > new LogPosition(segment, 0)
                || (await _reader.HasEntriesAheadAsync(ct) && !await _reader.HasHeaderAsync(ct));
            yield return Describe(default, isDamaged ? BlockVerdict.Damaged : BlockVerdict.TornTail,
                isUnreadable ? "the disk cannot read the header of the segment's file" : "the header of the segment's file is corrupt",
                offset: 0);
            if (!isDamaged)
            {
                yield break;
            }
        }

        while (true)
        {
            var (number, offset, read) = await NextAsync(ct);
            if (read.Kind is BlockReadKind.Block or BlockReadKind.Skipped or BlockReadKind.Footer)
            {
                yield return Describe(read, BlockVerdict.Intact, null, offset) with { Number = number };
                if (read.Kind == BlockReadKind.Footer)
                {
                    yield break;
                }

                continue;
            }

            var next = new LogPosition(segment, _reader.NextEntry);
            // Past the confirmed position, check the rest of the file: even in unwritten space, a bad sector prevents writers from
            // opening the log.
            var badOffset = file.FindUnreadableOffset(
                offset, _confirmed > next ? BlockHeader.Bytes + read.Header.PayloadBytes : file.Length - offset);
            var found = badOffset is not null ? $"bytes that the disk cannot read, starting at offset {badOffset}"
                : read.Kind == BlockReadKind.NotYet ? "zeros or the end of the file" : "corrupt bytes";
            var damage = _confirmed > next ? $"expected entry {next.Entry}, found {found}; entries below {_confirmed} had been confirmed"
                : request.IsFinished ? $"expected a block or the footer, found {found}; the segment was finished"
                : badOffset is not null ? $"expected entry {next.Entry} or nothing, found {found}" : null;
            if (damage is not null)
            {
                yield return await RestoreAsync(Describe(read, BlockVerdict.Damaged, damage, offset), ct);
            }
            else if (read.Kind == BlockReadKind.Bad)
            {
                yield return Describe(
                    read, BlockVerdict.TornTail, "the block is corrupt, and there is no evidence that it was confirmed", offset);
            }

            if (_confirmed <= next || !await _reader.SkipDamageAsync(ct))
            {
                yield break;
            }
        }
    }

    public ValueTask DisposeAsync() => _reader.DisposeAsync();

    private async ValueTask<BlockInspection> RestoreAsync(BlockInspection damaged, CancellationToken ct)
    {
        var payloadOffset = damaged.Offset + BlockHeader.Bytes;
        if (!request.ReadPayloads || !BlockHeader.TryRestore(damaged.Header.Span, log, damaged.Offset, out var header)
            || header.PayloadBytes > file.Length - payloadOffset)
        {
            return damaged;
        }

        var payload = new byte[header.PayloadBytes];
        return damaged.Restore(header, payload.AsMemory(0, await file.ReadAtAsync(payloadOffset, payload, ct)));
    }

    private async ValueTask<(long Number, long Offset, BlockRead Read)> NextAsync(CancellationToken ct)
    {
        var (number, offset) = (_reader.BlockNumber, _reader.Offset);
        var read = await ReadBlockAsync(ct);
        if (read.Kind is BlockReadKind.NotYet or BlockReadKind.Bad)
        {
            await AdvanceConfirmedAsync(ct);
            read = await ReadBlockAsync(ct);
        }

        return (number, offset, read);
    }

    /// <summary>The reader skips the payloads of blocks before <c>fromEntry</c>, so <c>long.MaxValue</c> reads only headers.</summary>
    private ValueTask<BlockRead> ReadBlockAsync(CancellationToken ct) =>
        _reader.NextAsync(fromEntry: request.ReadPayloads ? 0 : long.MaxValue, ct);

    private async ValueTask AdvanceConfirmedAsync(CancellationToken ct)
    {
        var confirmedAhead = await _reader.FindConfirmedAheadAsync(ct);
        _confirmed = confirmedAhead > _confirmed ? confirmedAhead : _confirmed;
    }

    private BlockInspection Describe(BlockRead read, BlockVerdict verdict, string? problem, long offset)
    {
        var header = read.Header;
        var hasHeader = header.Type is BlockType.Data or BlockType.Footer && header.Segment == segment;
        return new BlockInspection(
            log, segment, _reader.BlockNumber, offset, verdict, problem, IsFooter: header.Type == BlockType.Footer,
            PayloadBytes: hasHeader ? header.PayloadBytes : 0,
            First: hasHeader ? header.First : new LogPosition(segment, _reader.NextEntry),
            EntryCount: hasHeader ? header.EntryCount : 0,
            header.Epoch, header.Confirmed, Header: _reader.HeaderBytes.ToArray(),
            Entries: read.Block is { } block ? [.. Enumerable.Range(0, header.EntryCount).Select(i => block[i])] : []);
    }
}
