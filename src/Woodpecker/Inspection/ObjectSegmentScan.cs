using System.Runtime.CompilerServices;
using MiniMilvus.Core;
using MiniMilvus.Woodpecker.Blocks;
using MiniMilvus.Woodpecker.Objects;

namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>
/// Scans a segment's block objects in order. Puts are atomic, so an invalid object is corrupt, never torn. A missing block is damage if its
/// entries are known to be confirmed; otherwise the blocks after it were never acked. Blocks after a footer come from a fenced writer and
/// were never acked either.
/// </summary>
internal sealed class ObjectSegmentScan(
    ObjectPlace place, string log, long segment, ScanRequest request, SegmentObjects blocks) : ISegmentScan
{
    /// <summary>The maximum number of concurrent requests.</summary>
    private const int PrefetchesMax = 8;
    private readonly Dictionary<long, Task<ReadOnlyMemory<byte>?>> _prefetches = [];
    private readonly Queue<long> _wanted = new(blocks.Numbers);
    private LogPosition _known = request.Known;
    private long _entry;
    private bool _hasScannedAhead;
    // The previous object was invalid or missing, so its last entry is unknown. It may have been the footer.
    private bool _isLost;

    public async IAsyncEnumerable<BlockInspection> ReadAsync([EnumeratorCancellation] CancellationToken ct)
    {
        for (var number = 0L; ; number++)
        {
            var bytes = await GetAsync(number, ct);
            if (bytes is null)
            {
                // Read the block again: it may have been written and confirmed since the first read.
                await AdvanceConfirmedAsync(number, ct);
                bytes = IsNextConfirmed ? await place.GetAsync(blocks.KeyOf(number), request.Payloads, ct) : null;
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

                (_isLost, number) = (true, next - 1);
                continue;
            }

            var found = Classify(number, bytes.Value);
            yield return found;
            if (found is { IsFooter: true, Verdict: BlockVerdict.Intact })
            {
                foreach (var (late, key) in blocks.ShutOut.Where(b => b.Number == number)
                    .Concat(blocks.Numbers.Where(k => k > number).Select(k => (k, blocks.KeyOf(k)))))
                {
                    yield return Describe(late, BlockVerdict.TornTail,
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

    private bool IsNextConfirmed => _known > new LogPosition(segment, _entry);

    private IEnumerable<BlockInspection> DescribeGap(long number)
    {
        if (IsNextConfirmed)
        {
            return [
                Describe(number, BlockVerdict.Damaged,
                    $"expected entry {_entry}, found no object; entries below {_known} had been confirmed", default, default)];
        }

        return request.IsFinished
            ? _isLost
                ? []
                : [
                    Describe(number, BlockVerdict.Damaged, "expected a block or the footer, found no object; the segment was finished",
                        default, default)]
            : blocks.Numbers.Where(k => k > number).Select(late =>
                Describe(late, BlockVerdict.TornTail,
                    $"follows the missing block {number}; there is no evidence that either was confirmed", default, default));
    }

    private BlockInspection Classify(long number, ReadOnlyMemory<byte> bytes)
    {
        if (!BlockHeader.TryRead(bytes.Span, log, number, out var header))
        {
            _isLost = true;
            return Describe(number, BlockVerdict.Damaged,
                $"expected a valid header, found {Math.Min(bytes.Length, BlockHeader.Bytes)} invalid bytes", default, bytes);
        }

        _known = header.Confirmed > _known ? header.Confirmed : _known;
        var expected = _isLost ? Math.Max(_entry, header.FirstEntry) : _entry;
        (_isLost, _entry) = (false, Math.Max(expected, header.EndEntry));
        if (header.Segment != segment || header.FirstEntry != expected)
        {
            return Describe(number, BlockVerdict.Damaged, $"expected entry {segment}/{expected}, found {header.First}", header, bytes);
        }

        var bytesExpected = BlockHeader.Bytes + header.PayloadBytes;
        var bytesFound = request.Payloads ? bytes.Length : blocks.BytesOf(number, bytesExpected);
        if (bytesFound != bytesExpected)
        {
            return Describe(number, BlockVerdict.Damaged, $"expected {bytesExpected} bytes, found {bytesFound}", header, bytes);
        }

        if (!request.Payloads || header.Type == BlockType.Footer)
        {
            return Describe(number, BlockVerdict.Intact, null, header, bytes);
        }

        return DecodedBlock.TryDecode(header, bytes[BlockHeader.Bytes..]) is { } block
            ? Describe(number, BlockVerdict.Intact, null, header,
                bytes) with { Entries = [.. Enumerable.Range(0, header.EntryCount).Select(i => block[i])] }
            : Describe(
                number, BlockVerdict.Damaged, $"expected a payload with checksum {header.PayloadCrc:x8}, found other bytes", header, bytes);
    }

    /// <summary>Advances the confirmed position from the last valid block after a gap, which records the highest one.</summary>
    private async ValueTask AdvanceConfirmedAsync(long gap, CancellationToken ct)
    {
        foreach (var number in blocks.Numbers.Where(k => k > gap && !_hasScannedAhead).Reverse().ToList())
        {
            if (await place.GetAsync(blocks.KeyOf(number), payload: false, ct) is { } bytes
                && BlockHeader.TryRead(bytes.Span, log, number, out var header) && header.Segment == segment)
            {
                var reported = header.Type == BlockType.Footer ? header.First : header.Confirmed;
                _known = reported > _known ? reported : _known;
                break;
            }
        }

        _hasScannedAhead = true;
    }

    private async ValueTask<ReadOnlyMemory<byte>?> GetAsync(long number, CancellationToken ct)
    {
        while (_prefetches.Count < PrefetchesMax && _wanted.TryDequeue(out var next))
        {
            _prefetches[next] = place.GetAsync(blocks.KeyOf(next), request.Payloads, ct).AsTask();
        }

        // An unlisted block may have been written since the listing.
        return _prefetches.Remove(number, out var get) ? await get : await place.GetAsync(blocks.KeyOf(number), request.Payloads, ct);
    }

    private BlockInspection Describe(long number, BlockVerdict verdict, string? problem, BlockHeader header, ReadOnlyMemory<byte> bytes)
    {
        var isKnown = header.Type is BlockType.Data or BlockType.Footer && header.Segment == segment;
        return new BlockInspection(
            log, segment, number, 0, verdict, problem, header.Type == BlockType.Footer, isKnown ? header.PayloadBytes : 0,
            isKnown ? header.First : new LogPosition(segment, _entry), isKnown ? header.EntryCount : 0, header.Epoch, header.Confirmed,
            bytes[..Math.Min(bytes.Length, BlockHeader.Bytes)], []) { Key = blocks.KeyOf(number) };
    }
}
