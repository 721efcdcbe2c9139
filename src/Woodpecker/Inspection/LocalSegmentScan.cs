using System.Runtime.CompilerServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Memory;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Woodpecker.Backends;
using MiniMilvus.Woodpecker.Blocks;
using MiniMilvus.Woodpecker.Local;

namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>
/// Scans a segment file, continuing past damage. Invalid blocks are classified by the confirmed position in later blocks and the metadata
/// (W16). A writer may be active, so an invalid block is read again after that position is known.
/// </summary>
internal sealed class LocalSegmentScan(BadSectorFile file, string log, long segment, ScanRequest request) : ISegmentScan
{
    private const int ReadBytes = 1024 * 1024;
    private const int ReadAheadBytes = 8 * ReadBytes;
    private readonly LocalSegmentReader _reader = new(file, log, segment, ReadBytes, new MemoryQuota(ReadAheadBytes));
    private LogPosition _known = request.Known;

    public async IAsyncEnumerable<BlockInspection> ReadAsync([EnumeratorCancellation] CancellationToken ct)
    {
        if (!await _reader.HasHeaderAsync(ct))
        {
            await AdvanceConfirmedAsync(ct);
            var isUnreadable = file.FindBad(0, SegmentHeader.Bytes) is not null;
            var lost = isUnreadable || _known > new LogPosition(segment, 0);
            yield return await DescribeAsync(default, lost ? BlockVerdict.Damaged : BlockVerdict.TornTail,
                isUnreadable ? "the disk cannot read the header of the segment's file" : "the header of the segment's file is corrupt",
                0, ct);
            if (!lost)
            {
                yield break;
            }
        }

        while (true)
        {
            var (number, offset, read) = await NextAsync(ct);
            if (read.Kind is BlockReadKind.Block or BlockReadKind.Skipped or BlockReadKind.Footer)
            {
                yield return await DescribeAsync(read, BlockVerdict.Intact, null, offset, ct) with { Number = number };
                if (read.Kind == BlockReadKind.Footer)
                {
                    yield break;
                }

                continue;
            }

            var next = new LogPosition(segment, _reader.NextEntry);
            // A bad sector prevents writers from opening the log, even in unwritten space.
            var bad = file.FindBad(offset, _known > next ? BlockHeader.Bytes + read.Header.PayloadBytes : file.Length - offset);
            var found = bad is not null ? $"bytes that the disk cannot read, starting at offset {bad}"
                : read.Kind == BlockReadKind.NotYet ? "zeros or the end of the file" : "corrupt bytes";
            if (_known > next)
            {
                yield return await DescribeAsync(read, BlockVerdict.Damaged,
                    $"expected entry {next.Entry}, found {found}; entries below {_known} had been confirmed", offset, ct);
            }
            else if (request.IsFinished)
            {
                yield return await DescribeAsync(
                    read, BlockVerdict.Damaged, $"expected a block or the footer, found {found}; the segment was finished", offset, ct);
            }
            else if (bad is not null)
            {
                yield return await DescribeAsync(
                    read, BlockVerdict.Damaged, $"expected entry {next.Entry} or nothing, found {found}", offset, ct);
            }
            else if (read.Kind == BlockReadKind.Bad)
            {
                yield return await DescribeAsync(
                    read, BlockVerdict.TornTail, "is corrupt, and there is no evidence that it was confirmed", offset, ct);
            }

            if (_known <= next || !await _reader.SkipDamageAsync(ct))
            {
                yield break;
            }
        }
    }

    /// <summary>Closes the file.</summary>
    public ValueTask DisposeAsync() => _reader.DisposeAsync();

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

    private ValueTask<BlockRead> ReadBlockAsync(CancellationToken ct) => _reader.NextAsync(request.Payloads ? 0 : long.MaxValue, ct);

    private async ValueTask AdvanceConfirmedAsync(CancellationToken ct)
    {
        var ahead = await _reader.FindConfirmedAheadAsync(ct);
        _known = ahead > _known ? ahead : _known;
    }

    private async ValueTask<BlockInspection> DescribeAsync(
        BlockRead read, BlockVerdict verdict, string? problem, long offset, CancellationToken ct)
    {
        var bytes = new byte[BlockHeader.Bytes];
        var count = await file.ReadAtAsync(offset, bytes, ct);
        var header = read.Header;
        var isKnown = header.Type is BlockType.Data or BlockType.Footer && header.Segment == segment;
        return new BlockInspection(
            log, segment, _reader.BlockNumber, offset, verdict, problem, header.Type == BlockType.Footer, isKnown ? header.PayloadBytes : 0,
            isKnown
                ? header.First
                : new LogPosition(segment, _reader.NextEntry), isKnown
                ? header.EntryCount
                : 0, header.Epoch, header.Confirmed,
            bytes.AsMemory(0, count), read.Block is { } block ? [.. Enumerable.Range(0, header.EntryCount).Select(i => block[i])] : []);
    }
}
