using System.Globalization;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Woodpecker.Blocks;
using MiniMilvus.Woodpecker.Compaction;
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
    /// Opens the sealed copy that the metadata names, or else the original blocks. If the segment has no metadata, a complete sealed copy
    /// is preferred, because compaction may have deleted the original blocks.
    /// </summary>
    public async ValueTask<ISegmentScan?> OpenAsync(string log, long segment, ScanRequest request, CancellationToken ct)
    {
        var listing = await ListObjectsAsync(log, segment, ct);
        if (request.SealedAs is { } name)
        {
            var key = LogObjectKeys.SealedIndex(log, segment, name);
            var bytes = await TryGetAsync(key, ct);
            var problem = "expected an index, found no object";
            return bytes is not null && TryDecode(bytes.Value, log, segment, key, out problem) is { } index
                ? new SealedSegmentScan(this, log, index, name, bytes.Value, request, listing.PartsOf(name))
                : new LostIndex(BlockInspection.Missing(log, new(segment, 0), problem!) with
                {
                    Key = key,
                    IsFooter = true,
                    Header = bytes is { } found ? found[..Math.Min(found.Length, BlockHeader.Bytes)] : default,
                });
        }

        if (!request.HasMetadata && await listing.FindCompleteCopyAsync(this, ct) is { } copy)
        {
            return new SealedSegmentScan(this, log, copy.Index, copy.Name, copy.Bytes, request, listing.PartsOf(copy.Name));
        }

        return listing.Blocks.Count > 0 ? new ObjectSegmentScan(this, log, segment, request, listing.Blocks) : null;
    }

    public async ValueTask<LogPosition> ReadConfirmedAsync(string log, long segment, CancellationToken ct)
    {
        var listing = await ListObjectsAsync(log, segment, ct);
        if (await listing.FindCompleteCopyAsync(this, ct) is { } copy)
        {
            return new LogPosition(segment, copy.Index.Entries);
        }

        foreach (var number in listing.Blocks.NumbersNewestFirst)
        {
            if (await GetAsync(listing.Blocks.KeyOf(number), payload: false, ct) is { } bytes
                && BlockHeader.TryRead(bytes.Span, log, number, out var header) && header.Segment == segment)
            {
                return header.Type == BlockType.Footer ? header.First : header.Confirmed;
            }
        }

        return LogPosition.Beginning;
    }

    public ValueTask<string?> FindEpochFileProblemAsync(string log, CancellationToken ct) => default;

    /// <summary>Gets a block or only its header; null if it is absent. A store failure is never reported as absence (W11).</summary>
    public ValueTask<ReadOnlyMemory<byte>?> GetAsync(string key, bool payload, CancellationToken ct) =>
        payload ? TryGetAsync(key, ct) : GetRangeAsync(key, 0, BlockHeader.Bytes, ct);

    /// <summary>Reads an object; null if it does not exist.</summary>
    public ValueTask<ReadOnlyMemory<byte>?> TryGetAsync(string key, CancellationToken ct) => _objects.GetAsync(key, ct);

    /// <summary>Reads a byte range of an object; null if the object does not exist.</summary>
    public ValueTask<ReadOnlyMemory<byte>?> GetRangeAsync(string key, long offset, int bytes, CancellationToken ct) =>
        _objects.GetRangeAsync(key, offset, bytes, ct);

    private async ValueTask<SegmentListing> ListObjectsAsync(string log, long segment, CancellationToken ct)
    {
        var listing = new SegmentListing(log, segment);
        await foreach (var info in _store.ListAsync(LogObjectKeys.Segment(log, segment), ct))
        {
            listing.Add(info.Key, info.Bytes);
        }

        return listing;
    }

    private static SealedIndex? TryDecode(ReadOnlyMemory<byte> bytes, string log, long segment, string key, out string? problem)
    {
        try
        {
            problem = null;
            return SealedIndex.Decode(bytes.Span, log, segment, key);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
        {
            problem = e.Message;
            return null;
        }
    }

    /// <summary>Without its index, the blocks of a sealed segment cannot be located.</summary>
    private sealed class LostIndex(BlockInspection index) : ISegmentScan
    {
        public IAsyncEnumerable<BlockInspection> ReadAsync(CancellationToken ct) => AsyncEnumerable.Repeat(index, 1);

        public ValueTask DisposeAsync() => default;
    }
}
