using System.Runtime.CompilerServices;
using MiniMilvus.Core;
using MiniMilvus.Woodpecker.Blocks;
using MiniMilvus.Woodpecker.Objects;

namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>
/// Scans a segment's block objects in order. Objects are written atomically, so an invalid one is corrupt, never torn. A missing block
/// counts as damage if its entries are known to be confirmed; otherwise the blocks after it are reported as a torn tail. Blocks after the
/// footer were written by a fenced writer and were never acknowledged.
/// </summary>
internal sealed class ObjectSegmentScan(ObjectInspectionSource source, string log, long segment, ScanRequest request, SegmentObjects blocks)
{
    private LogPosition _confirmed = request.Confirmed;
    private long _nextEntry;
    private bool _hasScannedAhead;
    // The previous object was invalid or missing, so its last entry is unknown. It may have been the footer.
    private bool _isPreviousLost;

    public async IAsyncEnumerable<BlockInspection> ReadAsync([EnumeratorCancellation] CancellationToken ct)
    {
        await using var ahead = new ReadAhead(blocks.Numbers, number => source.GetAsync(blocks.KeyOf(number), request.ReadPayloads, ct));
        for (var number = 0L; ; number++)
        {
            var bytes = await ahead.GetAsync(number);
            if (bytes is null)
            {
                // Read the block again: it may have been written and confirmed since the first read.
                var later = blocks.Numbers.Where(k => k > number && !_hasScannedAhead).Reverse().ToList();
                (_confirmed, _hasScannedAhead) = (new[] { _confirmed, await source.FindConfirmedAsync(blocks, later, ct) }.Max(), true);
                bytes = IsNextConfirmed ? await source.GetAsync(blocks.KeyOf(number), request.ReadPayloads, ct) : null;
            }

            if (bytes is null)
            {
                foreach (var gap in DescribeGap(number))
                {
                    yield return gap;
                }

                var next = blocks.Numbers.FirstOrDefault(k => k > number, -1);
                if (next < 0 || !IsNextConfirmed)
                {
                    yield break;
                }

                _isPreviousLost = true;
                number = next - 1; // The loop's increment moves on to the first block after the gap.
                continue;
            }

            var found = Classify(number, bytes.Value);
            yield return found;
            if (found.IsFooter && (found.Verdict == BlockVerdict.Intact || !IsNextConfirmed))
            {
                foreach (var (unacked, key) in blocks.Superseded.Where(b => b.Number == number)
                    .Concat(blocks.Numbers.Where(k => k > number).Select(k => (k, blocks.KeyOf(k)))))
                {
                    yield return Describe(unacked, BlockVerdict.TornTail,
                        "follows the footer: written by a fenced writer and never acknowledged", default, default) with { Key = key };
                }

                yield break;
            }
        }
    }

    private bool IsNextConfirmed => _confirmed > new LogPosition(segment, _nextEntry);

    /// <summary>A lost object, which is already reported, may have been the footer.</summary>
    private IEnumerable<BlockInspection> DescribeGap(long number)
    {
        var damage = IsNextConfirmed ? $"expected entry {_nextEntry}, found no object; entries below {_confirmed} had been confirmed"
            : request.IsFinished && !_isPreviousLost ? "expected a block or the footer, found no object; the segment was finished" : null;
        return damage is not null ? [Describe(number, BlockVerdict.Damaged, damage, default, default)]
            : blocks.Numbers.Where(k => k > number && !request.IsFinished).Select(unacked => Describe(unacked, BlockVerdict.TornTail,
                $"follows the missing block {number}; there is no evidence that either was confirmed", default, default));
    }

    private BlockInspection Classify(long number, ReadOnlyMemory<byte> bytes)
    {
        if (!BlockHeader.TryRead(bytes.Span, log, number, out var header))
        {
            _isPreviousLost = true;
            var invalid = Describe(number, BlockVerdict.Damaged,
                $"expected a valid header, found {Math.Min(bytes.Length, BlockHeader.Bytes)} invalid bytes", default, bytes);
            if (request.ReadPayloads && BlockHeader.TryRestore(bytes.Span, log, number, out header))
            {
                invalid = invalid.Restore(header, bytes[BlockHeader.Bytes..]);
                _nextEntry = invalid.Restored?.End.Entry ?? _nextEntry;
            }

            // Only a footer has no payload, so no entry is lost with it.
            return invalid with { IsFooter = blocks.BytesOf(number, defaultBytes: 0) == BlockHeader.Bytes };
        }

        _confirmed = header.Confirmed > _confirmed ? header.Confirmed : _confirmed;
        var expected = _isPreviousLost ? Math.Max(_nextEntry, header.FirstEntry) : _nextEntry;
        (_isPreviousLost, _nextEntry) = (false, Math.Max(expected, header.EndEntry));
        if (header.Segment != segment || header.FirstEntry != expected)
        {
            return Describe(number, BlockVerdict.Damaged, $"expected entry {segment}/{expected}, found {header.First}", header, bytes);
        }

        var bytesExpected = BlockHeader.Bytes + header.PayloadBytes;
        var bytesFound = request.ReadPayloads ? bytes.Length : blocks.BytesOf(number, bytesExpected);
        if (bytesFound != bytesExpected)
        {
            return Describe(number, BlockVerdict.Damaged, $"expected {bytesExpected} bytes, found {bytesFound}", header, bytes);
        }

        if (!request.ReadPayloads || header.Type == BlockType.Footer)
        {
            return Describe(number, BlockVerdict.Intact, null, header, bytes);
        }

        return DecodedBlock.TryDecode(header, bytes[BlockHeader.Bytes..]) is { } block
            ? Describe(number, BlockVerdict.Intact, null, header,
                bytes) with { Entries = [.. Enumerable.Range(0, header.EntryCount).Select(i => block[i])] }
            : Describe(
                number, BlockVerdict.Damaged, $"the payload is corrupt (expected checksum {header.PayloadCrc:x8})", header, bytes);
    }

    private BlockInspection Describe(long number, BlockVerdict verdict, string? problem, BlockHeader header, ReadOnlyMemory<byte> bytes)
    {
        var hasHeader = header.Type is BlockType.Data or BlockType.Footer && header.Segment == segment;
        return new BlockInspection(
            log, segment, number, 0, verdict, problem, header.Type == BlockType.Footer, hasHeader ? header.PayloadBytes : 0,
            hasHeader ? header.First : new LogPosition(segment, _nextEntry), hasHeader ? header.EntryCount : 0,
            header.Epoch, header.Confirmed,
            bytes[..Math.Min(bytes.Length, BlockHeader.Bytes)], []) { Key = blocks.KeyOf(number) };
    }
}
