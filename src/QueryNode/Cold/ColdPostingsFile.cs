using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Memory;
using MiniMilvus.Index;
using MiniMilvus.Index.Postings;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.QueryNode.Cold;

/// <summary>Fetches parts of a segment's <see cref="ColdPostings"/> in two round trips: the head, and then the pages.</summary>
internal sealed class ColdPostingsFile(ColdRead read, ColdPart part, SegmentIndexRecord file)
{
    /// <summary>The memory for decoded lengths, scores and candidates.</summary>
    private const int ScratchBytesPerRow = 24;

    /// <returns>Null if the column must be scanned.</returns>
    public static ColdPostingsFile? Find(ColdRead read, ColdPart part, long? indexId) => read.Services.Options.SearchPath != SearchPath.Scan
        && part.Stored.Record.Indexes.FirstOrDefault(i => part.Stored.Record.IndexServedBy(i) == indexId && i.ColdHeadBytes > 0) is { } file
            ? new ColdPostingsFile(read, part, file)
            : null;

    /// <param name="quota">Holds the pages until <paramref name="use"/> ends.</param>
    /// <param name="use">Runs again if it finds damage in a cached copy.</param>
    /// <returns>False if the file is damaged.</returns>
    public Task<bool> TryReadAsync(SegmentReader reader, Func<ColdPostings, List<ColdPostings.PageRange>> plan, MemoryQuota quota,
        Func<ColdPostings, Task> use, CancellationToken ct) => read.Files.TryReadIndexAsync(part.Stored, file, async () =>
    {
        var (objects, path) = (read.Files.Store.Objects, ObjectPaths.ColdIndexOf(file.Path));
        var head = await objects.GetRangeAsync(path, 0, file.ColdHeadBytes, ct);
        var postings = new ColdPostings(head.Span, reader.Manifest.Rows, reader.Indexed(file.Field).Checksum);
        var ranges = plan(postings);
        var pageBytes = ranges.Sum(r => (long)r.Bytes);
        var positionBytes = postings.HasPositions ? sizeof(int) * pageBytes : 0; // A position may be stored in a single byte.
        using var reservation = await quota.ReserveAsync(pageBytes + positionBytes + ((long)ScratchBytesPerRow * postings.Rows), ct);
        var fetched = await Task.WhenAll(ranges.Select(r => objects.GetRangeAsync(path, r.Offset, r.Bytes, ct).AsTask()));
        foreach (var (range, bytes) in ranges.Zip(fetched))
        {
            postings.Add(range, bytes);
        }

        await use(postings);
    });
}
