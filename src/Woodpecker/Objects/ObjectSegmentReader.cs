using System.Collections.Concurrent;
using System.Globalization;
using MiniMilvus.Core;
using MiniMilvus.Woodpecker.Backends;
using MiniMilvus.Woodpecker.Blocks;

namespace MiniMilvus.Woodpecker.Objects;

/// <summary>Reads a segment's blocks by number. Puts are atomic, so an invalid object is corrupt, never torn.</summary>
internal sealed class ObjectSegmentReader : ISegmentReader, IPrefetchSource
{
    private const int ReserveBytesMin = 64 * 1024;
    private const int TailBlocksMin = 8;
    private readonly BlockObjects _objects;
    private readonly BlockKeys _keys;
    private readonly BlockPrefetch _prefetch;
    private int _recentBytesMax;
    private int _recentEntriesMax;
    private LogPosition _confirmed;
    private bool _isPositioned;

    /// <summary>In a recovery, the first number after the listed objects. The listing answers the first read of it.</summary>
    private long _listedEnd = -1;
    private bool _hasReadListedEnd;

    public ObjectSegmentReader(BlockObjects objects, BlockKeys keys, Func<IPrefetchSource, BlockPrefetch> prefetch)
    {
        (_objects, _keys) = (objects, keys);
        _prefetch = prefetch(this);
    }

    public long BlockNumber { get; private set; }

    public long NextEntry { get; private set; }

    /// <summary>
    /// The block that this process last read in each log. A search starts there, because a reader usually resumes where the last one
    /// stopped, and during a handover writers wait for each request of that search.
    /// </summary>
    public ConcurrentDictionary<string, (long Segment, long Block)>? LastRead { get; init; }

    public RecoveredBlocks? Recovered { get; init; }

    private long Near => LastRead?.GetValueOrDefault(_keys.Log) is var (segment, block) && segment == _keys.Segment ? block : 0;

    public void SetConfirmed(LogPosition confirmed) => _confirmed = confirmed;

    /// <summary>
    /// Before the first read, skips to the last few blocks, so that finding the end of a long segment is quick. Only blocks that a later
    /// header records as confirmed are skipped, so neither a gap nor a footer can be among them (W4).
    /// </summary>
    public async ValueTask SkipConfirmedAsync(CancellationToken ct)
    {
        var (last, _) = await BlockSearch.FindAsync(ReadDataHeaderAsync, long.MaxValue, Near, ct);
        await SkipConfirmedAsync(last, ct);
    }

    /// <summary>
    /// The same for a recovery, which has listed the segment. If the old writer has added a block since, the footer's put conflicts
    /// with it, and the next read asks the bucket.
    /// </summary>
    public async ValueTask SkipListedAsync(long listedEnd, CancellationToken ct)
    {
        _listedEnd = listedEnd;
        await SkipConfirmedAsync(listedEnd - 1, ct);
    }

    private async ValueTask SkipConfirmedAsync(long last, CancellationToken ct)
    {
        _isPositioned = true;
        BlockHeader? newest = null;
        while (last > TailBlocksMin && (newest = await ReadDataHeaderAsync(last, ct)) is null)
        {
            last--;
        }

        for (long distance = TailBlocksMin; distance < last; distance *= 2)
        {
            if (await ReadDataHeaderAsync(last - distance, ct) is { } header && header.First <= newest?.Confirmed)
            {
                (BlockNumber, NextEntry) = (last - distance, header.FirstEntry);
                return;
            }
        }
    }

    public async ValueTask<BlockRead> NextAsync(long fromEntry, CancellationToken ct)
    {
        if (!_isPositioned)
        {
            (BlockNumber, NextEntry) = await BlockSearch.FindAsync(ReadDataHeaderAsync, fromEntry, Near, ct);
            _isPositioned = true;
        }

        var read = await ReadBlockAsync(fromEntry, ct);
        while (read.Kind is BlockReadKind.NotYet or BlockReadKind.Bad && NextEntry < fromEntry && fromEntry != long.MaxValue
            && await SkipDamageAsync(fromEntry, ct))
        {
            read = await ReadBlockAsync(fromEntry, ct);
        }

        return read;
    }

    /// <summary>Moves to the next valid block, unless that would skip a wanted entry.</summary>
    private async ValueTask<bool> SkipDamageAsync(long fromEntry, CancellationToken ct)
    {
        foreach (var number in await ListLaterAsync(ct))
        {
            if (await ReadHeaderAsync(number, ct) is { } header)
            {
                (BlockNumber, NextEntry) = header.FirstEntry <= fromEntry ? (number, header.FirstEntry) : (BlockNumber, NextEntry);
                return BlockNumber == number;
            }
        }

        return false;
    }

    private async ValueTask<BlockRead> ReadBlockAsync(long fromEntry, CancellationToken ct)
    {
        var where = Where();
        _prefetch.Expect(BlockNumber + EstimateRemainingBlocks());
        var isListedAbsent = BlockNumber == _listedEnd && !_hasReadListedEnd;
        _hasReadListedEnd |= isListedAbsent;
        if (isListedAbsent || await _prefetch.ReadAsync(BlockNumber, ct) is not { } bytes)
        {
            _recentEntriesMax = 0; // Stop estimating the remaining blocks until another block arrives.
            return new(BlockReadKind.NotYet, default, null, where);
        }

        // A decaying maximum: it shrinks by an eighth per block, so that one large block is soon forgotten.
        _recentBytesMax = Math.Max(bytes.Length, _recentBytesMax - (_recentBytesMax / 8));
        if (!BlockHeader.TryRead(bytes.Span, _keys.Log, BlockNumber, out var header) || header.Segment != _keys.Segment
            || header.FirstEntry != NextEntry)
        {
            return new(BlockReadKind.Bad, header, null, where);
        }

        if (header.Type == BlockType.Footer)
        {
            return new(BlockReadKind.Footer, header, null, where);
        }

        var block = DecodedBlock.TryDecode(header, bytes[BlockHeader.Bytes..]);
        if (block is null && (header.EndEntry > fromEntry || fromEntry == long.MaxValue))
        {
            return new(BlockReadKind.Bad, header, null, where);
        }

        _recentEntriesMax = Math.Max(header.EntryCount, _recentEntriesMax - (_recentEntriesMax / 8));
        LastRead?[_keys.Log] = (_keys.Segment, BlockNumber);
        BlockNumber++;
        NextEntry = header.EndEntry;
        return header.EndEntry <= fromEntry
            ? new(BlockReadKind.Skipped, header, null, where)
            : new(BlockReadKind.Block, header, block, where);
    }

    /// <summary>
    /// Returns the maximum position if the current block's object exists. An object cannot be torn, so the caller must treat an invalid
    /// one as corrupt whether or not it was confirmed.
    /// </summary>
    public async ValueTask<LogPosition> FindConfirmedAheadAsync(CancellationToken ct) =>
        await _objects.ExistsAsync(_keys[BlockNumber], ct) ? LogPosition.Max : LogPosition.Beginning;

    /// <summary>
    /// Returns the highest confirmed position recorded in the blocks after the current one. Confirmed positions only increase, so it is
    /// enough to read the last valid header.
    /// </summary>
    public async ValueTask<LogPosition?> FindConfirmedAfterGapAsync(CancellationToken ct)
    {
        foreach (var number in (await ListLaterAsync(ct)).Reverse())
        {
            if (await ReadHeaderAsync(number, ct) is { } header)
            {
                return header.Type == BlockType.Footer ? header.First : header.Confirmed;
            }
        }

        return LogPosition.Beginning;
    }

    public ValueTask DisposeAsync() => _prefetch.DisposeAsync();

    public string Where() => string.Create(
        CultureInfo.InvariantCulture, $"log '{_keys.Log}', segment {_keys.Segment}, block {BlockNumber}, offset 0 of its object");

    private async ValueTask<IEnumerable<long>> ListLaterAsync(CancellationToken ct) => BlockNumber == _listedEnd
        ? []
        : (await _objects.ListAsync(_keys.Log, _keys.Segment, ct)).Select(block => block.Number).Where(n => n > BlockNumber);

    private async ValueTask<BlockHeader?> ReadHeaderAsync(long number, CancellationToken ct) =>
        (await FindRecoveredAsync(number, ct) ?? await _objects.GetHeaderAsync(_keys[number], ct)) is { } bytes
        && BlockHeader.TryRead(bytes.Span, _keys.Log, number, out var header) && header.Segment == _keys.Segment
            ? header
            : null;

    private async ValueTask<BlockHeader?> ReadDataHeaderAsync(long number, CancellationToken ct) =>
        await ReadHeaderAsync(number, ct) is { Type: BlockType.Data } header ? header : null;

    private ValueTask<ReadOnlyMemory<byte>?> FindRecoveredAsync(long number, CancellationToken ct) =>
        Recovered?.FindAsync(number, ct) ?? default;

    /// <summary>Estimates the number of confirmed blocks that remain to be read.</summary>
    private long EstimateRemainingBlocks() =>
        _recentEntriesMax == 0 || _confirmed.Segment != _keys.Segment ? 0 : Math.Max(0, _confirmed.Entry - NextEntry) / _recentEntriesMax;

    /// <summary>Reserves twice the size of the largest recent block, since a log's blocks tend to have similar sizes.</summary>
    int IPrefetchSource.ReserveFor(long unit) =>
        Math.Max(ReserveBytesMin, _recentBytesMax > int.MaxValue / 2 ? int.MaxValue : 2 * _recentBytesMax);

    async ValueTask<PrefetchResult> IPrefetchSource.PrefetchAsync(long unit, int bytesMax, CancellationToken ct) =>
        await FindRecoveredAsync(unit, ct) is { } bytes ? new(Exists: true, bytes)
        : unit >= _listedEnd && _listedEnd >= 0 && !_hasReadListedEnd ? default
        : await _objects.PrefetchAsync(_keys[unit], bytesMax, ct);

    async ValueTask<ReadOnlyMemory<byte>?> IPrefetchSource.GetAsync(long unit, CancellationToken ct) =>
        await FindRecoveredAsync(unit, ct) ?? await _objects.GetAsync(_keys[unit], ct);
}
