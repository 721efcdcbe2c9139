using System.Runtime.CompilerServices;
using MiniMilvus.Core;
using MiniMilvus.Woodpecker.Blocks;
using MiniMilvus.Woodpecker.Compaction;
using MiniMilvus.Woodpecker.Objects;

namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>
/// Scans the parts of a sealed copy, then reports its index as the footer. Blocks carry their own lengths and checksums, so a damaged index
/// loses no entry (D9). An intact one must agree with the blocks, and tells where the parts after a lost one begin.
/// </summary>
internal sealed class SealedSegmentScan(
    ObjectInspectionSource storage, string log, long segment, string copy, ScanRequest request, SegmentListing listing)
{
    private SealedIndex? _index;
    private long _number, _nextEntry;

    public async IAsyncEnumerable<BlockInspection> ReadAsync([EnumeratorCancellation] CancellationToken ct)
    {
        (_index, var indexBytes, var problem) = await listing.ReadIndexAsync(storage, copy, ct);
        var parts = _index?.Parts ?? listing.PartsOf(copy).Keys.DefaultIfEmpty(-1).Max() + 1;
        var start = 0L;
        for (var part = 0; part < parts; part++)
        {
            var key = LogObjectKeys.SealedPart(log, segment, copy, part);
            var bytes = await storage.GetAsync(key, payload: true, ct) ?? default;
            for (var offset = 0; offset < bytes.Length;)
            {
                var block = Classify(bytes[offset..], part, offset, start + offset);
                _nextEntry = Math.Max(_nextEntry, (block.Restored ?? block).End.Entry);
                yield return block with { Key = key };
                offset = block.Verdict == BlockVerdict.Intact
                    ? offset + BlockHeader.Bytes + block.PayloadBytes
                    : FindHeader(bytes.Span, offset + 1, start);
            }

            var length = _index?.Blocks.Where(block => block.Part == part).Sum(block => block.Bytes) ?? bytes.Length;
            if (bytes.IsEmpty || bytes.Length < length)
            {
                var found = bytes.IsEmpty ? "no object" : $"only {bytes.Length} of its {length} bytes";
                yield return Describe(bytes.Length, $"expected a part, found {found}", default, default) with { Key = key };
            }

            start += length;
        }

        var end = new LogPosition(segment, _index?.Entries ?? _nextEntry);
        if (request.Confirmed > end && request.Confirmed.Segment == segment)
        {
            problem ??= $"expected entries up to {request.Confirmed}, found an index that ends at {end}";
        }

        var footer = EncodedBlock.Footer(segment, end.Entry, _index?.Epoch ?? 0, end);
        yield return Describe(0, problem, footer, indexBytes) with { Key = LogObjectKeys.SealedIndex(log, segment, copy) };
    }

    /// <param name="location">The offset in the concatenation of all parts, which the header's checksum covers.</param>
    private BlockInspection Classify(ReadOnlyMemory<byte> bytes, int part, int offset, long location)
    {
        if (!BlockHeader.TryRead(bytes.Span, log, location, out var header)
            || header.Type != BlockType.Data || header.Segment != segment || header.FirstEntry < _nextEntry)
        {
            var problem = $"expected a valid header, found {Math.Min(bytes.Length, BlockHeader.Bytes)} invalid bytes";
            var invalid = Describe(offset, problem, default, bytes) with { Key = LogObjectKeys.SealedPart(log, segment, copy, part) };
            return request.ReadPayloads && BlockHeader.TryRestore(bytes.Span, log, location, out header)
                ? invalid.Restore(header, bytes[BlockHeader.Bytes..])
                : invalid;
        }

        var size = (int)Math.Min(BlockHeader.Bytes + (long)header.PayloadBytes, bytes.Length);
        var found = new SealedBlock(header.FirstEntry, header.EndEntry, part, offset, size, header.PayloadCrc, location);
        if (_index is not null && _index.Blocks.ElementAtOrDefault(_index.Find(header.FirstEntry)) != found)
        {
            return Describe(offset, $"the block of entries {header.First} to {header.EndEntry - 1} differs from the index", header, bytes);
        }

        if (DecodedBlock.TryDecode(header, bytes[BlockHeader.Bytes..size]) is not { } block)
        {
            return Describe(offset, $"the payload is corrupt (expected checksum {header.PayloadCrc:x8})", header, bytes);
        }

        var entries = Enumerable.Range(0, request.ReadPayloads ? header.EntryCount : 0).Select(i => block[i]);
        return Describe(offset, problem: null, header, bytes) with { Entries = [.. entries] };
    }

    /// <summary>Returns the offset of the next valid header, or the end of the part.</summary>
    private int FindHeader(ReadOnlySpan<byte> part, int from, long start)
    {
        while (from < part.Length && !BlockHeader.TryRead(part[from..], log, start + from, out _))
        {
            from++;
        }

        return from;
    }

    private BlockInspection Describe(int offset, string? problem, BlockHeader header, ReadOnlyMemory<byte> bytes) => new(
        log, segment, _number++, offset, problem is null ? BlockVerdict.Intact : BlockVerdict.Damaged, problem,
        IsFooter: header.Type == BlockType.Footer, header.PayloadBytes,
        First: header == default ? new LogPosition(segment, _nextEntry) : header.First, EntryCount: problem is null ? header.EntryCount : 0,
        header.Epoch, header.Confirmed, Header: bytes[..Math.Min(bytes.Length, BlockHeader.Bytes)], Entries: []);
}
