using System.Runtime.CompilerServices;
using MiniMilvus.Core;
using MiniMilvus.Woodpecker.Blocks;
using MiniMilvus.Woodpecker.Compaction;
using MiniMilvus.Woodpecker.Objects;

namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>
/// Scans the blocks of a sealed segment, then reports the index as its footer. The segment is immutable, so any mismatch with the index is
/// damage.
/// </summary>
internal sealed class SealedSegmentScan(
    ObjectInspectionSource storage, string log, SealedIndex index, string copyName, ReadOnlyMemory<byte> indexBytes,
    ScanRequest request, IReadOnlyDictionary<int, long> partSizes)
{
    public async IAsyncEnumerable<BlockInspection> ReadAsync([EnumeratorCancellation] CancellationToken ct)
    {
        await using var ahead = new ReadAhead(index.Blocks.Select((_, number) => (long)number), number =>
        {
            var block = index.Blocks[(int)number];
            return storage.GetRangeAsync(KeyOf(block), block.Offset, request.ReadPayloads ? block.Bytes : BlockHeader.Bytes, ct);
        });
        for (var number = 0; number < index.Blocks.Count; number++)
        {
            yield return Classify(number, await ahead.GetAsync(number));
        }

        var end = new LogPosition(index.Segment, index.Entries);
        var endsEarly = request.Confirmed > end && request.Confirmed.Segment == index.Segment;
        yield return new BlockInspection(
            log, index.Segment, Number: index.Blocks.Count, Offset: 0,
            Verdict: endsEarly ? BlockVerdict.Damaged : BlockVerdict.Intact,
            Problem: endsEarly ? $"expected entries up to {request.Confirmed}, found an index that ends at {end}" : null,
            IsFooter: true, PayloadBytes: 0, First: end, EntryCount: 0, index.Epoch, Confirmed: end,
            Header: indexBytes[..BlockHeader.Bytes], Entries: []) { Key = LogObjectKeys.SealedIndex(log, index.Segment, copyName) };
    }

    private BlockInspection Classify(int number, ReadOnlyMemory<byte>? bytes)
    {
        var expected = index.Blocks[number];
        if (bytes is not { } found)
        {
            return Describe(number, "expected a part, found no object", default, default, null);
        }

        var isLastInPart = number + 1 == index.Blocks.Count || index.Blocks[number + 1].Part > expected.Part;
        if (isLastInPart && partSizes.TryGetValue(expected.Part, out var size) && size != expected.Offset + expected.Bytes)
        {
            return Describe(number, $"expected a part of {expected.Offset + expected.Bytes} bytes, found {size}", default, found, null);
        }

        if (!BlockHeader.TryRead(found.Span, log, expected.LogicalOffset, out var header))
        {
            return Describe(number, $"expected a valid header, found {Math.Min(found.Length, BlockHeader.Bytes)} invalid bytes",
                default, found, null);
        }

        if (header.Segment != index.Segment
            || (header.FirstEntry, header.EndEntry, header.PayloadCrc) != (expected.FirstEntry, expected.EndEntry, expected.PayloadCrc))
        {
            return Describe(number, $"expected entries {expected.FirstEntry} to {expected.EndEntry - 1} with checksum "
                + $"{expected.PayloadCrc:x8}, found {header.First} to {header.EndEntry - 1} with "
                + $"{header.PayloadCrc:x8}", header, found, null);
        }

        if (!request.ReadPayloads)
        {
            return Describe(number, null, header, found, null);
        }

        var block = SealedSegmentReader.TryDecode(index, log, number, found, firstBlock: number);
        return Describe(number, block is null ? $"the payload is corrupt (expected checksum {header.PayloadCrc:x8})" : null,
            header, found, block);
    }

    private BlockInspection Describe(int number, string? problem, BlockHeader header, ReadOnlyMemory<byte> bytes, DecodedBlock? block)
    {
        var expected = index.Blocks[number];
        return new BlockInspection(
            log, index.Segment, number, expected.Offset, problem is null ? BlockVerdict.Intact : BlockVerdict.Damaged, problem,
            IsFooter: false, header.PayloadBytes, First: new LogPosition(index.Segment, expected.FirstEntry),
            EntryCount: problem is null ? header.EntryCount : 0,
            header.Epoch, header.Confirmed, Header: bytes[..Math.Min(bytes.Length, BlockHeader.Bytes)],
            block is null ? [] : [.. Enumerable.Range(0, header.EntryCount).Select(i => block[i])]) { Key = KeyOf(expected) };
    }

    private string KeyOf(SealedBlock block) => LogObjectKeys.SealedPart(log, index.Segment, copyName, block.Part);
}
