using System.Globalization;
using MiniMilvus.Core;
using MiniMilvus.Woodpecker.Backends;
using MiniMilvus.Woodpecker.Blocks;
using MiniMilvus.Woodpecker.Objects;

namespace MiniMilvus.Woodpecker.Compaction;

/// <summary>
/// Reads a sealed segment. The index gives the exact byte ranges, so they are fetched concurrently without wasted requests. The segment is
/// immutable, so missing or invalid data always means corruption, not a write still in progress (W10).
/// </summary>
internal sealed class SealedSegmentReader : ISegmentReader, IPrefetchSource
{
    private readonly BlockObjects _objects;
    private readonly string _log;
    private readonly string _copyName;
    private readonly SealedIndex _index;
    private readonly List<(int First, int Count, int Bytes)> _ranges = [];
    private readonly int[] _rangeOfBlock;
    private readonly BlockPrefetch _prefetch;
    private ReadOnlyMemory<byte> _rangeData;
    private int _loadedRange = -1;
    private int? _nextBlock;

    public SealedSegmentReader(BlockObjects objects, string log, string copy, SealedIndex index, int rangeBytes,
        Func<IPrefetchSource, long, BlockPrefetch> prefetch)
    {
        (_objects, _log, _copyName, _index) = (objects, log, copy, index);
        _rangeOfBlock = new int[index.Blocks.Count];
        for (var i = 0; i < index.Blocks.Count; i++)
        {
            var block = index.Blocks[i];
            // Adjacent blocks share a range request. A block at offset 0 starts a new object, and therefore a new range.
            if (_ranges.Count > 0 && block.Offset > 0 && _ranges[^1].Bytes + block.Bytes <= rangeBytes)
            {
                _ranges[^1] = (_ranges[^1].First, _ranges[^1].Count + 1, _ranges[^1].Bytes + block.Bytes);
            }
            else
            {
                _ranges.Add((i, 1, block.Bytes));
            }

            _rangeOfBlock[i] = _ranges.Count - 1;
        }

        _prefetch = prefetch(this, _ranges.Count);
    }

    public async ValueTask<BlockRead> NextAsync(long fromEntry, CancellationToken ct)
    {
        var number = Math.Max(_nextBlock ?? 0, _index.Find(fromEntry));
        _nextBlock = number;
        var where = DescribeLocation(number);
        if (number == _index.Blocks.Count)
        {
            return new(
                BlockReadKind.Footer, EncodedBlock.Footer(
                    _index.Segment, _index.Entries, _index.Epoch, new LogPosition(_index.Segment, _index.Entries)), null, where);
        }

        if (_rangeOfBlock[number] != _loadedRange)
        {
            _rangeData = await _prefetch.ReadAsync(_rangeOfBlock[number], ct) ?? default;
            _loadedRange = _rangeOfBlock[number];
        }

        if (TryDecode(_index, _log, number, _rangeData, _ranges[_loadedRange].First) is not { } block)
        {
            _loadedRange = -1; // Fetch the range again on the next read.
            return new(BlockReadKind.Bad, default, null, where);
        }

        _nextBlock = number + 1;
        return new(BlockReadKind.Block, block.Header, block, where);
    }

    public ValueTask<LogPosition> FindConfirmedAheadAsync(CancellationToken ct) => new(new LogPosition(_index.Segment, _index.Entries));

    public ValueTask DisposeAsync() => _prefetch.DisposeAsync();

    /// <summary>
    /// Decodes a block from a range that starts at block <paramref name="firstBlock"/>. Returns null if it does not match the index.
    /// </summary>
    public static DecodedBlock? TryDecode(SealedIndex index, string log, int number, ReadOnlyMemory<byte> bytes, int firstBlock)
    {
        var expected = index.Blocks[number];
        var offset = expected.Offset - index.Blocks[firstBlock].Offset;
        if (bytes.Length < offset + expected.Bytes)
        {
            return null;
        }

        bytes = bytes.Slice(offset, expected.Bytes);
        return BlockHeader.TryRead(bytes.Span, log, expected.LogicalOffset, out var header) && header.Type == BlockType.Data
            && header.Segment == index.Segment
            && header.FirstEntry == expected.FirstEntry && header.EndEntry == expected.EndEntry && header.PayloadCrc == expected.PayloadCrc
            ? DecodedBlock.TryDecode(header, bytes[BlockHeader.Bytes..])
            : null;
    }

    int IPrefetchSource.ReserveFor(long unit) => _ranges[(int)Math.Min(unit, _ranges.Count - 1)].Bytes;

    async ValueTask<PrefetchResult> IPrefetchSource.PrefetchAsync(long unit, int bytesMax, CancellationToken ct)
    {
        if (unit >= _ranges.Count)
        {
            return default; // The range is past the end of the segment, so report it as absent without a request.
        }

        var (key, offset, bytes) = RangeOf(unit);
        return await _objects.PrefetchRangeAsync(key, offset, bytes, ct);
    }

    ValueTask<ReadOnlyMemory<byte>?> IPrefetchSource.GetAsync(long unit, CancellationToken ct)
    {
        var (key, offset, bytes) = RangeOf(unit);
        return _objects.GetRangeAsync(key, offset, bytes, ct);
    }

    private (string Key, long Offset, int Bytes) RangeOf(long unit)
    {
        var range = _ranges[(int)unit];
        var first = _index.Blocks[range.First];
        return (LogObjectKeys.SealedPart(_log, _index.Segment, _copyName, first.Part), first.Offset, range.Bytes);
    }

    private string DescribeLocation(int number)
    {
        if (number == _index.Blocks.Count)
        {
            return string.Create(CultureInfo.InvariantCulture, $"log '{_log}', segment {_index.Segment}, its sealed copy '{_copyName}'");
        }

        var block = _index.Blocks[number];
        return string.Create(
            CultureInfo.InvariantCulture,
            $"log '{_log}', segment {_index.Segment}, block {number}, "
                + $"offset {block.Offset} of part {block.Part} of its sealed copy '{_copyName}'");
    }
}
