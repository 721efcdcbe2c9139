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
internal sealed class ObjectSegmentScan(
    ObjectInspectionSource storage, string log, long segment, ScanRequest request, SegmentObjects blocks) : ISegmentScan
{
    /// <summary>The maximum number of concurrent requests.</summary>
    private const int PrefetchesMax = 8;
    private readonly Dictionary<long, Task<ReadOnlyMemory<byte>?>> _prefetches = [];
    private readonly Queue<long> _numbersToPrefetch = new(blocks.Numbers);
    private LogPosition _confirmed = request.Confirmed;
    private long _nextEntry;
    private bool _hasScannedAhead;
    // The previous object was invalid or missing, so its last entry is unknown. It may have been the footer.
    private bool _isPreviousLost;

    public async IAsyncEnumerable<BlockInspection> ReadAsync([EnumeratorCancellation] CancellationToken ct)
    {
        for (var number = 0L; ; number++)
        {
            var bytes = await GetAsync(number, ct);
            if (bytes is null)
            {
                // Read the block again: it may have been written and confirmed since the first read.
                await AdvanceConfirmedAsync(number, ct);
                bytes = IsNextConfirmed ? await storage.GetAsync(blocks.KeyOf(number), request.ReadPayloads, ct) : null;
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
            if (found is { IsFooter: true, Verdict: BlockVerdict.Intact })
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

    public async ValueTask DisposeAsync()
    {
        foreach (var get in _prefetches.Values)
        {
            await get.ContinueWith(
                static t => _ = t.Exception, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        }
    }

    private bool IsNextConfirmed => _confirmed > new LogPosition(segment, _nextEntry);

    private IEnumerable<BlockInspection> DescribeGap(long number)
    {
        if (IsNextConfirmed)
        {
            return [
                Describe(number, BlockVerdict.Damaged,
                    $"expected entry {_nextEntry}, found no object; entries below {_confirmed} had been confirmed", default, default)];
        }

        if (!request.IsFinished)
        {
            return blocks.Numbers.Where(k => k > number).Select(unacked =>
                Describe(unacked, BlockVerdict.TornTail,
                    $"follows the missing block {number}; there is no evidence that either was confirmed", default, default));
        }

        if (_isPreviousLost)
        {
            return []; // The lost object, which is already reported, may have been the footer.
        }

        return [
            Describe(number, BlockVerdict.Damaged, "expected a block or the footer, found no object; the segment was finished",
                default, default)];
    }

    private BlockInspection Classify(long number, ReadOnlyMemory<byte> bytes)
    {
        if (!BlockHeader.TryRead(bytes.Span, log, number, out var header))
        {
            _isPreviousLost = true;
            return Describe(number, BlockVerdict.Damaged,
                $"expected a valid header, found {Math.Min(bytes.Length, BlockHeader.Bytes)} invalid bytes", default, bytes);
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

    /// <summary>
    /// Advances the confirmed position using the blocks after a gap. Only the last valid block is needed, because it records the highest
    /// position.
    /// </summary>
    private async ValueTask AdvanceConfirmedAsync(long gap, CancellationToken ct)
    {
        foreach (var number in blocks.Numbers.Where(k => k > gap && !_hasScannedAhead).Reverse().ToList())
        {
            if (await storage.GetAsync(blocks.KeyOf(number), payload: false, ct) is { } bytes
                && BlockHeader.TryRead(bytes.Span, log, number, out var header) && header.Segment == segment)
            {
                var reported = header.Type == BlockType.Footer ? header.First : header.Confirmed;
                _confirmed = reported > _confirmed ? reported : _confirmed;
                break;
            }
        }

        _hasScannedAhead = true;
    }

    private async ValueTask<ReadOnlyMemory<byte>?> GetAsync(long number, CancellationToken ct)
    {
        while (_prefetches.Count < PrefetchesMax && _numbersToPrefetch.TryDequeue(out var next))
        {
            _prefetches[next] = storage.GetAsync(blocks.KeyOf(next), request.ReadPayloads, ct).AsTask();
        }

        // An unlisted block may have been written since the listing.
        return _prefetches.Remove(number, out var get) ? await get : await storage.GetAsync(blocks.KeyOf(number), request.ReadPayloads, ct);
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
