using System.Runtime.CompilerServices;
using MiniMilvus.Core;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Woodpecker.Blocks;
using BlockObjects = MiniMilvus.Woodpecker.Objects.BlockObjects;
using LogObjectKeys = MiniMilvus.Woodpecker.Objects.LogObjectKeys;

namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>
/// Inspects logs in an object store. A segment is stored as one object per block until compaction rewrites it as a sealed copy. There is no
/// epoch file: a new writer fences the old one by occupying its next block number or by taking a metadata lock.
/// </summary>
internal sealed class ObjectInspectionSource(IObjectStore store, WoodpeckerOptions options, TimeProvider time) : IInspectionSource
{
    private readonly ReadOnlyObjectStore _store = new(store);
    private readonly BlockObjects _objects = new(new ReadOnlyObjectStore(store), options, time);

    public string SegmentStorageName => "objects";

    public async ValueTask<IReadOnlyCollection<string>> ListAsync(CancellationToken ct)
    {
        var names = new SortedSet<string>(StringComparer.Ordinal);
        await foreach (var info in _store.ListAsync(LogObjectKeys.Root, ct))
        {
            if (LogObjectKeys.ParseBlock(info.Key)?.Log is { } log || (log = LogObjectKeys.ParseSealed(info.Key)?.Log) is not null)
            {
                names.Add(log);
            }
        }

        return names;
    }

    public async ValueTask<SortedDictionary<long, long>?> ListSegmentsAsync(string log, CancellationToken ct)
    {
        var segments = new SortedDictionary<long, long>();
        await foreach (var info in _store.ListAsync(LogObjectKeys.Log(log), ct))
        {
            if ((LogObjectKeys.ParseBlock(info.Key)?.Segment ?? LogObjectKeys.ParseSealed(info.Key)?.Segment) is { } segment)
            {
                segments[segment] = segments.GetValueOrDefault(segment) + info.Bytes;
            }
        }

        return segments.Count > 0 ? segments : null;
    }

    /// <summary>
    /// Scans the sealed copy that the metadata names, or else the original blocks. If the segment has no metadata, a complete sealed copy
    /// is preferred, because compaction may have deleted the original blocks.
    /// </summary>
    public async IAsyncEnumerable<BlockInspection> ScanAsync(
        string log, long segment, ScanRequest request, [EnumeratorCancellation] CancellationToken ct)
    {
        var listing = await ListObjectsAsync(log, segment, ct);
        var copy = request.Segment?.State is null ? (await listing.FindCompleteCopyAsync(this, ct))?.Name : request.Segment.SealedAs;
        if (copy is null && !listing.Blocks.Numbers.Any())
        {
            yield break;
        }

        var blocks = copy is null
            ? new ObjectSegmentScan(this, log, segment, request, listing.Blocks).ReadAsync(ct)
            : new SealedSegmentScan(this, log, segment, copy, request, listing).ReadAsync(ct);
        await foreach (var block in blocks)
        {
            yield return block;
        }
    }

    public async ValueTask<LogPosition> ReadConfirmedAsync(string log, long segment, CancellationToken ct)
    {
        var listing = await ListObjectsAsync(log, segment, ct);
        return await listing.FindCompleteCopyAsync(this, ct) is { } copy ? new LogPosition(segment, copy.Index.Entries)
            : await FindConfirmedAsync(listing.Blocks, listing.Blocks.NumbersNewestFirst, ct);
    }

    /// <summary>The confirmed position in the first valid block. Later blocks record higher positions, so pass those first.</summary>
    public async ValueTask<LogPosition> FindConfirmedAsync(SegmentObjects blocks, IEnumerable<long> numbers, CancellationToken ct)
    {
        foreach (var number in numbers)
        {
            if (await GetAsync(blocks.KeyOf(number), payload: false, ct) is { } bytes
                && BlockHeader.TryRead(bytes.Span, blocks.Log, number, out var header) && header.Segment == blocks.Segment)
            {
                return header.Type == BlockType.Footer ? header.First : header.Confirmed;
            }
        }

        return LogPosition.Beginning;
    }

    public ValueTask<string?> FindEpochFileProblemAsync(string log, CancellationToken ct) => default;

    /// <summary>Gets a block or only its header; null if it is absent. A store failure is never reported as absence (W11).</summary>
    public ValueTask<ReadOnlyMemory<byte>?> GetAsync(string key, bool payload, CancellationToken ct) =>
        payload ? _objects.GetAsync(key, ct) : _objects.GetRangeAsync(key, 0, BlockHeader.Bytes, ct);

    private async ValueTask<SegmentListing> ListObjectsAsync(string log, long segment, CancellationToken ct)
    {
        var listing = new SegmentListing(log, segment);
        await foreach (var info in _store.ListAsync(LogObjectKeys.Segment(log, segment), ct))
        {
            listing.Add(info.Key, info.Bytes);
        }

        return listing;
    }
}
